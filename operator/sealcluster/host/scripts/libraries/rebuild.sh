# Functions for `kubeadm init` on the content of a snapshot, after all control-plane hosts were lost.
# Uses: etcd_data etcd_writes static_pods

# rebuild_etcd: makes the snapshot in the host's store etcd's data. No etcd has run here, so kubeadm's configuration tells where they belong.
rebuild_etcd() {
	doing='starting etcd from the snapshot'
	database=$S/store/$snapshot
	[ -s "$database" ] || fail "$doing: the snapshot is not on this host" 66
	if [ "$(sha256sum <"$database" | cut -d ' ' -f 1)" != "$snapshot" ]; then
		rm -f "$database" # so that the next attempt gets it again
		fail "$doing: the snapshot was damaged on this host" 65
	fi
	data=$(sed -n 's/^ *dataDir: *//p' "$keep/kubeadm-init.yaml" | head -n 1)
	data=$R${data:-/var/lib/etcd}
	wal=$R$(sed -n -e 's/^ *wal-dir: *//p' -e '/^ *- name: wal-dir$/{n;s/^ *value: *//p;}' "$keep/kubeadm-init.yaml" | head -n 1)
	own_wal
	ignored=$ignored,DirAvailable-$(printf '%s' "${data#"$R"}" | tr / -)
	image=${etcd_image:-$(kubeadm config images list --config "$keep/kubeadm-init.yaml" 2>/dev/null | grep '/etcd:')}
	[ -n "$image" ] || fail "$doing: kubeadm does not name etcd's image"
	mkdir -p "$data" && chmod 700 "$data" || fail "$doing: making $data failed: $(disk_usage "$data")"
	build_data 0 "$S/snapshots/etcdutl"
	use_data || fail "$doing: writing $data failed: $(disk_usage "$data")"
}

# with_writable_etcd <command>...: runs the command, which starts etcd and writes to it. Meanwhile, etcd is made writable as soon as it answers.
with_writable_etcd() {
	until read_space && (admit_writes); do sleep 2; done >in/admitting 2>&1 &
	admitting=$!
	"$@"
	written_rc=$?
	kill_tree "$admitting"
	wait "$admitting" 2>/dev/null
	[ "$written_rc" != 0 ] || return 0
	tail -n 1 in/admitting >&2
	if read_space && is_full; then
		fail "$doing: its objects fill the quota of $quota bytes; raise quota-backend-bytes in spec.kubeadm.cluster.etcd.local.extraArgs"
	fi
	return "$written_rc"
}
