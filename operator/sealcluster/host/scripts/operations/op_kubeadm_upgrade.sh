# Runs `kubeadm upgrade`, and keeps what a return to the version before needs.
# Uses: store images kubeadm kubelet_settings leave staging
# Inputs: root version node role first parts patches images settings_follow

# Keeps the static pods of the version before, and the etcdutl of its etcd. The copies are those that kubeadm wrote last, and an upgrade changes
# them at its end: an interrupted one finds them as they were.
keep_previous() {
	before=$(sed -n 's/^ *image: .*:\(v[0-9]*\.[0-9]*\.[0-9]*\).*$/\1/p' "$S/manifests/kube-apiserver.yaml" 2>/dev/null | head -n 1)
	[ -n "$before" ] && [ "$before" != "$version" ] || return 0
	new=$S/manifests/.previous
	rm -rf "$new" && mkdir "$new" && cp -p "$S"/manifests/*.yaml "$new/" || return 1
	# After a failed upgrade, the one beside the snapshots may be that of the new etcd.
	tool=$S/snapshots/etcdutl
	[ -e "$S/manifests/$before/etcdutl" ] && cmp -s "$S/manifests/$before/etcd.yaml" "$new/etcd.yaml" && tool=$S/manifests/$before/etcdutl
	[ ! -e "$tool" ] || ln "$tool" "$new/etcdutl" || return 1
	flush_tree "$new" && rm -rf "$S/manifests/$before" && mv "$new" "$S/manifests/$before" && sync "$S/manifests" || return 1
	# The snapshots of etcd that belong to old ones are gone.
	find "$S/manifests" -maxdepth 1 -name 'v*' -mtime +90 -exec rm -rf {} +
}
require_patches
[ -z "$settings_follow" ] || undo_interrupted_kubelet_change
combine_patches
# kubeadm writes the settings that the cluster stores, which may be new to this host.
if [ -n "$settings_follow" ]; then keep_kubelet_settings; else forget_former_kubelet_settings; fi
await_restart
[ "$role" != control-plane ] || keep_previous || fail "upgrading: copying the static pod manifests failed: $(disk_usage "$S")"

# The new kubeadm runs before the image's init script has installed it. On the way to that image, kubelet stays as it is.
kubeadm=$R$root/bin/kubeadm next_kubelet=$R$root/bin/kubelet
tools=$S/kubeadm
if [ -n "$parts" ]; then
	unpack_ahead "$tools"
	kubeadm=$tools/bin/kubeadm next_kubelet=''
fi
[ -x "$kubeadm" ] || fail "upgrading: $kubeadm is missing"
[ -z "$parts" ] || pull_images "$kubeadm"

# drop_flag <minor> <flag>: kubelet does not start with this flag from that minor version on. Only one version of kubeadm removes it, and the host
# may have skipped that one.
drop_flag() {
	flags=$R/var/lib/kubelet/kubeadm-flags.env
	minor=${version#v*.}
	[ "${minor%%.*}" -ge "$1" ] && grep -q -e "$2=" "$flags" 2>/dev/null || return 0
	sed -i "s/ *$2=[^ \"]*//" "$flags" && sync "$flags" || fail "upgrading: writing $flags failed"
}
drop_flag 27 --container-runtime
drop_flag 35 --pod-infra-container-image

if [ -n "$first" ]; then
	upgrade_by_stages apply "$version" --yes || exit
else
	upgrade_by_stages node || exit
fi

if [ "$role" = control-plane ]; then
	rm -rf "$S/manifests/healthy" && keep_manifests || fail "upgrading: copying the static pod manifests failed"
fi
if [ -n "$parts" ]; then
	rm -rf "$tools" "$tools.parts"
	delete_parts
fi
