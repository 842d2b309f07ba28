# Lets a host of another tool use the cluster's registry and the control plane's name, and pulls the images that it needs before its own update.
# Uses: images hosts kubeadm
# Inputs: server images hosts_names keep in/flags in/mirror in/block in/files
doing='preparing the conversion'
[ -z "$keep" ] || { rm -rf "$S/manifests/healthy" && keep_manifests; } || fail "$doing: copying the static pod manifests failed: $(disk_usage "$S")"
if [ -s in/flags ]; then
	flags=$R/var/lib/kubelet/kubeadm-flags.env
	kept=$(sed -n 's/^KUBELET_KUBEADM_ARGS="\{0,1\}\([^"]*\).*/\1 /p' "$flags" 2>/dev/null | tail -n 1)
	{ grep -s -v '^KUBELET_KUBEADM_ARGS=' "$flags"; printf 'KUBELET_KUBEADM_ARGS="%s%s"\n' "$kept" "$(cat in/flags)"; } >"$flags.new" &&
		sync "$flags.new" && mv "$flags.new" "$flags" || fail "$doing: writing $flags failed: $(disk_usage "$R/var/lib")"
fi
[ -e "$R/etc/kubernetes/audit-policy.yml" ] || put_all "$R" || fail "$doing: writing the audit policy failed: $(disk_usage "$R/etc")"
write_hosts "$hosts_names" || fail "$doing: writing /etc/hosts failed"

# sealos' image service finds the registry by itself.
if [ ! -e "$R/etc/image-cri-shim.yaml" ]; then
	for image in $images; do
		mkdir -p "$S/mirror/${image%%/*}" && cp in/mirror "$S/mirror/${image%%/*}/hosts.toml" || fail "$doing: the disk may be full: $(disk_usage "$S")"
	done
fi
for image in $images; do
	pull_again "$image" || fail "$doing: pulling $image failed"
done

# Controller manager and scheduler use their own host's API server, and so may kubelet.
remember_kubeconfig
for config in admin.conf super-admin.conf kubelet.conf; do
	file=$R/etc/kubernetes/$config
	[ -f "$file" ] && ! grep -q -F -e "server: $server" "$file" || continue
	[ "$config" != kubelet.conf ] || touch "$S/kubelet-moved"
	(umask 077 && sed "s#^\( *server:\).*#\1 $server#" "$file" >"$file.new") && sync "$file.new" && mv "$file.new" "$file" ||
		fail "$doing: writing $file failed: $(disk_usage "$R/etc")"
done
follow_admin_kubeconfig
[ ! -e "$S/kubelet-moved" ] || { restart_kubelet && rm "$S/kubelet-moved"; }

# `kubeadm join` takes the address of the API from there.
if [ -e "$R/etc/kubernetes/manifests/kube-apiserver.yaml" ]; then
	set -- kubectl --kubeconfig "$R/etc/kubernetes/admin.conf" --cache-dir /dev/null --request-timeout 20s -n kube-public
	"$@" get configmap cluster-info --ignore-not-found -o yaml >in/cluster-info || fail "$doing: reading the ConfigMap cluster-info failed"
	[ ! -s in/cluster-info ] || grep -q -F -e "server: $server" in/cluster-info ||
		sed "s#server: https://[^ \\]*#server: $server#; /^  resourceVersion:/d" in/cluster-info | "$@" replace -f - ||
		fail "$doing: writing the ConfigMap cluster-info failed"
fi
