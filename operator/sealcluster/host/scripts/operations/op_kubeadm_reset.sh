# Undoes `kubeadm init` or `kubeadm join`, and fails if anything of it is left.
# Uses: kubeadm
# Inputs: none
reset_kubeadm
for path in "$R/etc/kubernetes/manifests" "$R/etc/kubernetes/pki" "$R/etc/kubernetes/kubelet.conf" "$R/var/lib/etcd" "$R/var/lib/kubelet"; do
	removed "$path" || fail "resetting: $path is still there"
done
