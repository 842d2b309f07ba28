# Replaces the URL of the API in the kubelet's kubeconfig.
# Uses: kubelet
# Inputs: server
config=$R/etc/kubernetes/kubelet.conf
(umask 077 && sed "s#^\( *server:\).*#\1 $server#" "$config" >"$config.new") && sync "$config.new" && mv "$config.new" "$config" ||
	fail "writing $config: the disk may be full: $(disk_usage "$R/etc")"
restart_kubelet
