# Functions that compare the data of etcd's members, with the etcdctl out of the file system of this host's member.
# Uses: etcd etcd_tools
# Variables: doing
here=https://127.0.0.1:2379

# etcd_process <container>: directory in /proc of the container's etcd. Commands that people run in the container have processes too.
etcd_process() {
	grep -l -F -e "$1" "$R"/proc/[0-9]*/cgroup 2>/dev/null | while read -r file; do
		case $(readlink "${file%/cgroup}/exe") in
		*/etcd)
			printf '%s\n' "${file%/cgroup}"
			break
			;;
		esac
	done
}

# find_etcd: sets `tools` to the directory of etcd's programs.
find_etcd() {
	container=$(running_container etcd)
	[ -n "$container" ] || fail "$doing: etcd does not run on this host" 69
	process=$(etcd_process "$container")
	[ -n "$process" ] || fail "$doing: container $container has no process etcd" 69
	tools=$(readlink "$process/exe")
	tools=$process/root${tools%/*}
}

etcdctl_here() {
	etcdctl_at "$here" "$@"
}

# etcdctl_at <URL> <argument>...
etcdctl_at() {
	pki=$R/etc/kubernetes/pki/etcd endpoint=$1
	shift
	ETCDCTL_API=3 "$tools/etcdctl" --endpoints="$endpoint" --cacert="$pki/ca.crt" --cert="$pki/server.crt" \
		--key="$pki/server.key" "$@"
}

# revision_at <URL>: the member's revision once it has applied every confirmed write.
revision_at() {
	etcdctl_at "$1" get health -w json | json revision | grep .
}

# hash_at <URL> <revision>: the member's last compaction, and the hash of its keys from there up to this revision.
hash_at() {
	answer=$(etcdctl_at "$1" --command-timeout=120s endpoint hashkv --rev "$2" -w json) || return 1
	printf '%s:%s\n' "$(printf '%s' "$answer" | json compact_revision)" "$(printf '%s' "$answer" | json hash)"
}

# verdict <URL of each voter>...: what most members say of this one: `same`, or how it differs. Empty if no majority says the same.
verdict() {
	first=$(revision_at "$here") && own=$(hash_at "$here" "$first") || return 0
	for voter_url; do
		# Revisions that are read one after another never fall, whichever member answers.
		theirs=$(revision_at "$voter_url") && later=$(revision_at "$here") || continue
		if [ "$theirs" -gt "$later" ]; then
			echo 'its revision is lower after the same writes'
		elif [ "$theirs" -lt "$first" ]; then
			echo 'its revision is higher after the same writes'
		elif other=$(hash_at "$voter_url" "$first") && [ "${other%:*}" = "${own%:*}" ]; then
			[ "$other" = "$own" ] && echo same || echo "its hash at revision $first is ${own#*:}, theirs is ${other#*:}"
		fi
	done | sort | uniq -c | while read -r votes words; do
		[ $((2 * votes)) -le $# ] || printf '%s\n' "$words"
	done
}

# require_equal_voters <ID of the member that is to go>: fails unless the other voters that answer have this member's data, and are a majority of
# those that remain. A new member copies the leader, whichever that is. A learner has nothing that the voters lack, so it may always go.
require_equal_voters() {
	find_etcd
	own_id=$(etcdctl_here endpoint status -w simple | cut -d , -f 2 | tr -d ' ')
	listed=$(etcdctl_here member list -w simple) && [ -n "$own_id" ] || fail "$doing: etcd does not answer" 69
	[ "$own_id" != "$1" ] || fail "$doing: member $1 cannot vouch for the others" 69
	! printf '%s\n' "$listed" | grep -q "^$1,.*true *\$" || return 0
	others=$(printf '%s\n' "$listed" | grep -v -e "^$1," -e "^$own_id," | awk -F ', ' '$6 == "false" { sub(/,.*/, "", $5); print $3 "=" $5 }')
	remaining=1 equal=1
	for voter in $others; do
		remaining=$((remaining + 1))
		revision_at "${voter#*=}" >/dev/null 2>&1 || continue
		# A compaction between two answers makes them incomparable.
		for pause in 1 2 0; do
			said=$(verdict "${voter#*=}" 2>/dev/null)
			[ "$said" != same ] || break
			sleep "$pause"
		done
		[ -n "$said" ] || fail "$doing: the hash of ${voter%%=*} cannot be compared now" 69
		[ "$said" = same ] || fail "$doing: this member has other data than ${voter%%=*}: $said" 65
		equal=$((equal + 1))
	done
	[ $((2 * equal)) -gt "$remaining" ] || fail "$doing: only $equal of the $remaining remaining voters answer" 69
}
