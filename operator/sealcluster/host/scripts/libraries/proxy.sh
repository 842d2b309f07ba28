# With a proxy for the whole host, kubeadm and kubectl must still reach the cluster directly. Built-in images write this file.
bypass_proxy() {
	# shellcheck source=/dev/null
	[ ! -r "$1/etc/profile.d/zz-kubernetes-no-proxy.sh" ] || . "$1/etc/profile.d/zz-kubernetes-no-proxy.sh"
}
