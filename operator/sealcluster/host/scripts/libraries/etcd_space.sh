# Functions that make room in the etcd member of this host.
# Uses: etcd etcd_tools
# Variables: doing, container (etcd's), used (bytes of the present database that are in use), compact (a revision, or 0).

# etcd writes a second database beside the first. Some versions crash if the disk fills meanwhile.
check_room_to_defragment() {
	directory=$(sed -n 's/^ *- --data-dir=//p' "$R/etc/kubernetes/manifests/etcd.yaml" 2>/dev/null | tail -n 1)
	[ -n "$directory" ] && [ -d "$R$directory" ] || directory=/var/lib
	usage=$(disk_usage "$R$directory")
	needed=$((used / 1024 + 65536))
	# shellcheck disable=SC2086 # the fields are words
	set -- $usage
	[ "$4" -ge "$needed" ] || fail "$doing: it needs $((needed / 1024)) MiB in $directory for a while: $usage" 73
}

# defragment: drops the history before the revision `compact`, and shrinks the database.
defragment() {
	check_room_to_defragment
	if [ "$compact" -gt 0 ] && ! output=$(etcdctl_in "$container" --command-timeout=300s compaction --physical "$compact" 2>&1); then
		case $output in
		*'required revision has been compacted'*) ;;
		*) fail "$doing: dropping its history failed: $(reason "$output")" ;;
		esac
	fi
	output=$(etcdctl_in "$container" --command-timeout=540s defrag 2>&1) || fail "$doing: $(reason "$output")"
}

# read_space: sets `container`, `status`, `size` and `quota`. Fails while etcd does not answer.
read_space() {
	container=$(running_container etcd) && [ -n "$container" ] && status=$(etcdctl_in "$container" endpoint status -w json 2>/dev/null) || return 1
	quota=$(sed -n 's/^ *- --quota-backend-bytes=//p' "$R/etc/kubernetes/manifests/etcd.yaml" | tail -n 1)
	case $quota in
	'' | 0) quota=2147483648 ;;
	esac
	size=$(printf '%s' "$status" | json dbSize)
	number "$size"
}

# is_full: does the database take nine tenths of its quota, as `FULL` in rules/etcd/health.py? A negative quota means none.
is_full() {
	number "$quota" && [ "$size" -ge $((quota * 9 / 10)) ]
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
