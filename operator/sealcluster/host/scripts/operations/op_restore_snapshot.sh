# Restores a snapshot of this host as a new etcd cluster with one member. The new cluster has an id of its own, so that no old member talks to it.
# Uses: snapshot restore
# Inputs: revision
doing="restoring the snapshot with revision $revision"
umask 077
database=
for proof in "$snapshots"/*.proof; do
	read -r _ found _ 2>/dev/null <"$proof" && [ "$found" = "$revision" ] && database=${proof%proof}db
done
[ -n "$database" ] || fail "$doing: this host has no such snapshot" 66

restore() {
	name=$(flag name)
	peer=$(flag initial-advertise-peer-urls)
	[ -n "$name" ] && [ -n "$peer" ] || fail "$doing: etcd's manifest lacks --name or --initial-advertise-peer-urls"
	find_data
	[ "$(cat "$data/member/restored" 2>/dev/null)" != "$digest" ] || return 0
	# Revisions must rise, or controllers and kubelets would take the restored objects for old ones. Old releases of etcd cannot raise them.
	raise=
	if "$snapshots/etcdutl" snapshot restore --help 2>&1 | grep -q -e --bump-revision; then raise='--bump-revision 1000000000 --mark-compacted'; fi
	rm -rf "$data/restoring"
	# shellcheck disable=SC2086 # the options are words
	output=$(ETCDCTL_API=3 "$snapshots/etcdutl" snapshot restore "$database" --data-dir "$data/restoring" --name "$name" \
		--initial-cluster "$name=$peer" --initial-advertise-peer-urls "$peer" \
		--initial-cluster-token "$(printf '%.16s' "$digest")" $raise 2>&1) || {
		rm -rf "$data/restoring"
		fail "$doing: $(reason "$output")"
	}
	printf '%s\n' "$digest" >"$data/restoring/member/restored" && flush_tree "$data/restoring" && set_data_aside &&
		{ [ -z "$wal" ] || { rm -rf "$wal" && mv "$data/restoring/member/wal" "$wal" && flush_tree "$wal" && sync "${wal%/*}"; }; } &&
		rm -rf "$data/member" && mv "$data/restoring/member" "$data/member" && rm -rf "$data/restoring" && sync "$data" ||
		fail "$doing: replacing $data/member failed: $(disk_usage "$data")"
}

# After a crash at the very end, everything is in place and running.
if [ -e "$aside/etcd.yaml" ]; then
	restore
	start_pods || fail "$doing: starting the static pods failed: $(disk_usage "$R/etc")"
fi
