# Replaces etcd's data with a snapshot of this host, as a new cluster with one member, and starts the control plane.
# Every failure after the first change has the exit code 70: after any other, the old control plane can start again.
# Uses: restore
# Inputs: revision
doing="restoring the snapshot with revision $revision"
[ "$revision" != 0 ] || doing='restoring etcd from the data of its member'
umask 077

# After a crash at the very end, everything is in place and running.
[ -e "$aside/etcd.yaml" ] || exit 0
read_manifest "$aside/etcd.yaml"
if [ "$(cat "$data/member/restored" 2>/dev/null)" != "$digest" ]; then
	if ! grep -q "^$digest " "$history" 2>/dev/null; then
		# Only now that etcd has stopped, its database can be read.
		tool=$snapshots/etcdutl
		prepare_data "$revision" "$(revision_of "$data/member/snap/db")" "$tool"
		cat "$data/rebuilding/ready" >>"$history" && sync "$history" || fail "$doing: writing $history failed: $(disk_usage "$S")" 70
	fi
	[ -d "$data/rebuilding/member" ] || fail "$doing: the new data in $data/rebuilding are gone; restore a snapshot anew" 70
	set_data_aside && use_data || fail "$doing: replacing $data/member failed: $(disk_usage "$data")" 70
fi
start_pods || fail "$doing: starting the static pods failed: $(disk_usage "$R/etc")" 70
