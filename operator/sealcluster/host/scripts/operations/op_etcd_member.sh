# Removes, promotes, updates or adds a member of etcd, unless that is done already.
# Uses: etcd etcd_hashes
# Inputs: action member_id url compared
doing="changing etcd's membership"
container=$(running_container etcd)
[ -n "$container" ] || fail "changing etcd's membership: etcd does not run on this host" 69

member() {
	etcdctl_in "$container" member list -w simple | grep "^$member_id,"
}

listed=$(etcdctl_in "$container" member list -w simple) || fail "changing etcd's membership: listing the members failed: $listed"
case $action in
remove)
	printf '%s\n' "$listed" | grep -q "^$member_id," || exit 0
	[ -z "$compared" ] || require_equal_voters "$member_id"
	etcdctl_in "$container" member remove "$member_id" || exit
	if member >/dev/null; then fail "removing etcd member $member_id: it is still listed"; fi
	;;
promote)
	printf '%s\n' "$listed" | grep -q "^$member_id," || fail "promoting etcd member $member_id: the member does not exist" 66
	printf '%s\n' "$listed" | grep "^$member_id," | grep -q 'true *$' || exit 0
	# A learner can be promoted once it has caught up.
	tries=0
	until etcdctl_in "$container" member promote "$member_id"; do
		tries=$((tries + 1))
		[ "$tries" -lt 60 ] || exit 1
		sleep 1
	done
	;;
update)
	printf '%s\n' "$listed" | grep "^$member_id," | cut -d , -f 4 | grep -q -x -F -e " $url" && exit 0
	etcdctl_in "$container" member update "$member_id" --peer-urls="$url" || exit
	;;
add)
	printf '%s\n' "$listed" | grep -q -F -e ", $member_id," && exit 0
	etcdctl_in "$container" member add new --learner --peer-urls="$member_id" || exit
	;;
*) fail "changing etcd's membership: unknown action $action" ;;
esac
