# Applies changed documents of kubeadm to the host's static pods and its kubelet.
# Uses: kubeadm kubelet leave staging upgrade
# Inputs: root node hardened patches in/config

# A phase that is run by its name ignores skipPhases.
without_kube_proxy() {
	grep -q -E '^ *- addon(/kube-proxy)?$' in/config || grep -A 1 '^proxy:' in/config | grep -q 'disabled: true' || lacks daemonset kube-proxy
}
kubeadm=$R$root/bin/kubeadm
[ -x "$kubeadm" ] || fail "changing settings: $kubeadm is missing"
require_patches
await_restart
if [ -s in/config ]; then
	as_node "$kubeadm" init phase upload-config all --config in/config || exit
	without_kube_proxy || as_node "$kubeadm" init phase addon kube-proxy --config in/config || exit
fi
# Reads the documents that are stored in the cluster, and changes only what differs.
upgrade_by_stages node || exit
if [ -s in/config ]; then
	rm -rf "$S/manifests/healthy" && keep_manifests || fail "changing settings: copying the static pod manifests failed"
fi
[ -z "$hardened" ] || protect_node_files
restart_kubelet
