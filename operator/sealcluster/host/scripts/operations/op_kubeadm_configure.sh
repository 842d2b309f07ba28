# Applies changed documents of kubeadm to the host's static pods and its kubelet.
# Uses: kubeadm kubelet
# Inputs: root node hardened patches in/config
kubeadm=$R$root/bin/kubeadm
[ -x "$kubeadm" ] || fail "changing settings: $kubeadm is missing"
require_patches
if [ -s in/config ]; then
	as_node "$kubeadm" init phase upload-config all --config in/config || exit
	as_node "$kubeadm" init phase addon kube-proxy --config in/config || exit
fi
# Reads the documents that are stored in the cluster, and changes only what differs.
kubeadm_upgrade node || exit
if [ -s in/config ]; then
	rm -rf "$S/manifests/healthy" && keep_manifests || fail "changing settings: copying the static pod manifests failed"
fi
[ -z "$hardened" ] || protect_node_files
restart_kubelet
