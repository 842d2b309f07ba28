# Functions for `kubeadm init` on the content of a snapshot, after all control-plane hosts were lost.

# rebuild_etcd: makes the snapshot etcd's data directory. etcdutl is in etcd's image, so it runs in a container, which needs no network.
rebuild_etcd() {
	doing='starting etcd from the snapshot'
	data=$(sed -n 's/^ *dataDir: *//p' "$keep/kubeadm-init.yaml" | head -n 1)
	data=$R${data:-/var/lib/etcd}
	wal=$(sed -n -e 's/^ *wal-dir: *//p' -e '/^ *- name: wal-dir$/{n;s/^ *value: *//p;}' "$keep/kubeadm-init.yaml" | head -n 1)
	wal=${wal:+$R$wal}
	ignored=$ignored,DirAvailable-$(printf '%s' "${data#"$R"}" | tr / -)
	[ -s "$S/store/$snapshot" ] || fail "$doing: the snapshot is not on this host" 66
	image=$(kubeadm config images list --config "$keep/kubeadm-init.yaml" 2>/dev/null | grep '/etcd:')
	[ -n "$image" ] || fail "$doing: kubeadm does not name etcd's image"
	mkdir -p "$data" && chmod 700 "$data" || fail "$doing: making $data failed: $(disk_usage "$data")"
	rm -rf "$data/rebuilding" "$data/member"
	set -- snapshot restore "/store/$snapshot" --data-dir /data/rebuilding --name "$member" --initial-cluster "$member=$peer" \
		--initial-advertise-peer-urls "$peer" --initial-cluster-token "$(printf '%.16s' "$digest")"
	# Revisions must rise, or controllers and kubelets would take the restored objects for old ones. Old releases of etcd cannot raise them.
	run_etcdutl "$@" --bump-revision 1000000000 --mark-compacted || { grep -q 'unknown flag' "$logs/log" && run_etcdutl "$@"; } ||
		fail "$doing: $(tail -n 1 "$logs/log")"
	flush_tree "$data/rebuilding" && mv "$data/rebuilding/member" "$data/member" && rm -rf "$data/rebuilding" && sync "$data" ||
		fail "$doing: writing $data failed: $(disk_usage "$data")"
	# The write-ahead log may have a directory of its own.
	[ "${wal:-$data/member/wal}" = "$data/member/wal" ] || { rm -rf "$wal" && mkdir -p "${wal%/*}" && mv "$data/member/wal" "$wal" && flush_tree "$wal"; } ||
		fail "$doing: writing $wal failed: $(disk_usage "$data")"
}

# json_list <word>...: a JSON array. The words have no quotes and no backslashes.
json_list() {
	list=
	for word; do list="$list${list:+, }\"$word\""; done
	printf '[%s]' "$list"
}

# run_etcdutl <argument>...: runs etcdutl in a container of etcd's image, with the host's store at /store and etcd's data directory at /data. Its output
# goes to $logs/log.
run_etcdutl() {
	logs=$PWD/etcdutl
	rm -rf "$logs" && mkdir -p "$logs" || fail "$doing: making $logs failed: $(disk_usage "$S")"
	cat >in/pod.json <<-END
		{"metadata": {"name": "rebuild-etcd", "namespace": "kube-system", "uid": "$snapshot", "attempt": 1}, "log_directory": "$logs",
		 "linux": {"cgroup_parent": "system.slice", "security_context": {"namespace_options": {"network": 2}}}}
	END
	cat >in/container.json <<-END
		{"metadata": {"name": "etcdutl"}, "image": {"image": "$image"}, "command": ["etcdutl"], "args": $(json_list "$@"), "log_path": "log",
		 "mounts": [{"host_path": "$S/store", "container_path": "/store", "readonly": true}, {"host_path": "$data", "container_path": "/data"}]}
	END
	remove_pod
	{ pod=$(crictl runp in/pod.json) && container=$(crictl create "$pod" in/container.json in/pod.json) && crictl start "$container" >/dev/null; } \
		2>"$logs/errors" || fail "$doing: starting a container of $image failed: $(tail -n 1 "$logs/errors")"
	while [ -z "$(crictl ps -a -q --id "$container" --state Exited)" ]; do sleep 1; done
	code=$(crictl inspect "$container" | sed -n 's/^ *"exitCode": *\([0-9]*\).*/\1/p' | head -n 1)
	remove_pod
	[ "$code" = 0 ]
}

# remove_pod: removes the container's pod, also that of an interrupted attempt.
remove_pod() {
	crictl pods -q --name '^rebuild-etcd$' | xargs -r crictl rmp -f >/dev/null
}
