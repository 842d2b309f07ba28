# Functions that let a restored etcd take writes.
# Uses: etcd_space
# Variables: doing, default_quota (bytes), full_percent (the share of its quota from which etcd has no room).

# read_space: sets `container`, `status`, `size` and `quota`. Fails while etcd does not answer.
read_space() {
	container=$(running_container etcd) && [ -n "$container" ] && status=$(etcdctl_in "$container" endpoint status -w json 2>/dev/null) || return 1
	quota=$(sed -n 's/^ *- --quota-backend-bytes=//p' "$R/etc/kubernetes/manifests/etcd.yaml" | tail -n 1)
	case $quota in
	'' | 0) quota=$default_quota ;;
	esac
	size=$(printf '%s' "$status" | json dbSize)
	number "$size"
}

# is_full: does the database take too much of its quota? A negative quota means none.
is_full() {
	number "$quota" && [ "$size" -ge $((quota * full_percent / 100)) ]
}

# admit_writes: call read_space first. A restored etcd has the alarms and the size of the one from which its data are. With either, it
# would refuse writes. Its former members are gone, so no alarm protects anything.
admit_writes() {
	disarm
	is_full || return 0
	used=$(printf '%s' "$status" | json dbSizeInUse)
	compact=$(printf '%s' "$status" | json revision)
	defragment
	disarm # a write may have raised it again
}

disarm() {
	output=$(etcdctl_in "$container" --command-timeout=60s alarm disarm 2>&1) || fail "$doing: clearing its alarms failed: $(reason "$output")"
}
