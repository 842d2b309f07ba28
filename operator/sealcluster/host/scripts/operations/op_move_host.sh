# Replaces the host's address in its static pods, their copies, its kubeconfigs and the kubelet's flags, and restarts them.
# Uses: hosts kubelet leave restore
# Inputs: former node_ips api_name copy_data
address=${node_ips%%,*}
doing="moving the host to $address"
flags=$R/var/lib/kubelet/kubeadm-flags.env
umask 077

# rewrite <file> <program of sed>: the new file is hidden, because kubelet reads every other one in its directory of static pods.
rewrite() {
	new=${1%/*}/.sealcluster.moved
	[ -f "$1" ] || return 0
	cp -p "$1" "$new" && sed -E "$2" "$1" >"$new" && sync "$new" && mv "$new" "$1" && sync "${1%/*}" && return
	rm -f "$new"
	fail "$doing: writing $1 failed: $(disk_usage "${1%/*}")"
}

# Copies the data of the stopped etcd, once for each move. The copy of an earlier move is replaced.
copy_etcd_data() {
	manifest=$(manifest_of etcd) && ! grep -q -x copied "$S/moving" || return 0
	read_manifest "$manifest"
	for old in "$data/member" "$wal"; do
		[ -n "$old" ] && [ -e "$old" ] || continue
		rm -rf "$old.before-move" && cp -a "$old" "$old.before-move" && flush_tree "$old.before-move" && continue
		rm -rf "$old.before-move"
		systemctl start kubelet.service
		fail "$doing: keeping a copy of $old failed: $(disk_usage "$old")" 73
	done
	echo copied >>"$S/moving"
}

grep -q -s '^KUBELET_KUBEADM_ARGS=' "$flags" || fail "$doing: $flags is missing, or does not have kubeadm's format" 66
# An interrupted move to yet another address may have changed some of the files.
printf '%s\n' "$former" "$address" >>"$S/moving" && sync "$S/moving" || fail "$doing: the disk may be full: $(disk_usage "$S")"
earlier=$(grep -x '[0-9.]*' "$S/moving" | sort -u | sed 's/\./\\./g' | tr '\n' '|')
moved="s/(^|[^0-9.])(${earlier%|})([^0-9.]|\$)/\\1$address\\3/g"

leave_control_plane etcd
[ -z "$copy_data" ] || copy_etcd_data
for pod in $pods; do
	# The copies tell whether somebody edited a manifest, and serve restores of etcd.
	for file in "$S/manifests/$pod.yaml" "$S"/manifests/*/"$pod.yaml" "$aside/$pod.yaml" "$R/etc/kubernetes/manifests/$pod.yaml"; do
		rewrite "$file" "$moved"
	done
done
if [ -n "$api_name" ]; then
	for config in controller-manager scheduler kubelet; do
		rewrite "$R/etc/kubernetes/$config.conf" "/^ *server: /$moved"
	done
	[ ! -e "$S/hosts/in/block" ] || point_api_at "$api_name" "$address" || fail "$doing: writing /etc/hosts failed"
fi
# The administrator's own flags come later in the kubelet's command line, so an address among them would win.
for file in "$R/etc/default/kubelet" "$R/etc/sysconfig/kubelet" "$R"/etc/systemd/system/kubelet.service.d/*.conf; do
	! grep -q -s -e --node-ip "$file" || rewrite "$file" "s/--node-ip[= ][0-9a-f.:,]+ ?//g"
done
# This comes last, because SealCluster reads the host's address from it.
for file in "$flags" "$S/kubelet-former/flags"; do
	rewrite "$file" "s/ *--node-ip=[^ \"]*//g; s/^(KUBELET_KUBEADM_ARGS=\"?) */\\1--node-ip=$node_ips /"
done
restart_kubelet
rm -f "$S/restarting" "$S/moving"
