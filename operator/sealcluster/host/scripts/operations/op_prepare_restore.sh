# Checks that this host can take part in a restore of etcd. The host with the snapshot also builds the new data. Nothing stops.
# Uses: etcd restore
# Inputs: revision above size version
doing='preparing the restore of etcd'
[ "$step" != etcd-replace-check ] || doing='preparing a new member of etcd'
umask 077

running_container etcd >/dev/null || fail "$doing: the container runtime does not answer; containerd must run" 69
for pod in $pods; do
	manifest_of "$pod" >/dev/null || fail "$doing: there is no manifest $R/etc/kubernetes/manifests/$pod.yaml, and no copy of it" 66
done
manifest=$(manifest_of etcd)
if [ -n "$version" ] && ! runs_version "$version"; then
	for pod in $pods; do
		[ -e "$S/manifests/$version/$pod.yaml" ] || fail "$doing: this host has no static pod $pod of $version" 66
	done
	manifest=$S/manifests/$version/etcd.yaml
fi
read_manifest "$manifest"
grep -q -e '^ *- --initial-cluster=' "$manifest" || fail "$doing: $manifest lacks --initial-cluster"

if [ "$revision" = 0 ]; then
	size=$(stat -c %s "$data/member/snap/db" 2>/dev/null) || fail "$doing: this host has no data of etcd: $data/member/snap/db is missing" 66
fi

# The old data stay, so the new ones need room of their own, with two segments of the log.
rm -rf "$data/rebuilding"
mkdir -p "$data" || fail "$doing: making $data failed"
needed=$((size / 1024 + 131072))
[ "$(disk_usage "$data" | awk '{ print $4 }')" -ge "$needed" ] ||
	fail "$doing: it needs $((needed / 1024)) MiB in $data: $(disk_usage "$data")" 73

if [ -n "$revision" ]; then
	# The cluster's records may be older than that restore.
	! grep -q "^$digest " "$history" 2>/dev/null || fail "$doing: this very request was carried out before" 65
	[ "$revision" = 0 ] || prepare_data "$revision" "$above" "$S/manifests/$version/etcdutl" "$snapshots/etcdutl"
fi
