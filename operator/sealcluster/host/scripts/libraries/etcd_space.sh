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
