# Functions that save a snapshot of this host's etcd member and prove it: they restore it into a scratch directory and compare both. Only then it
# gets a number.
# etcd's tools run on the host, out of the file system of etcd's container: inside the container, the memory that they need would count as etcd's.
# Uses: etcd snapshot etcd_tools etcd_hashes retention
# Variables: version keep spared reserve_mib data_uid least_revision
doing='taking a snapshot of etcd'
work=$snapshots/.work

# Fails if most members have other data than this one twice in a row, and leaves the evidence for the next observation. Only their agreement
# and a proven snapshot take it back. etcd's own periodic check would stop all members with an alarm.
compare_members() {
	id=$(etcdctl_here endpoint status -w simple | cut -d , -f 2 | tr -d ' ')
	# shellcheck disable=SC2046 # the URLs are words
	set -- $(etcdctl_here member list -w simple 2>/dev/null | awk -F ', ' '$6 == "false" { sub(/,.*/, "", $5); print $5 }')
	[ $# -ge 3 ] && [ -n "$id" ] || return 0
	suspected=''
	for _ in 1 2 3; do
		said=$(verdict "$@" 2>/dev/null)
		if [ "$said" = same ]; then
			agreed=1
			return 0
		elif [ -n "$said" ] && [ -n "$suspected" ]; then
			replace "$S/etcd-divergence" "$id etcd has other data than most members: $said" || fail "$doing: $said: $(disk_usage "$S")"
			break
		fi
		suspected=$said
		sleep 1
	done
	if read -r blamed said 2>/dev/null <"$S/etcd-divergence" && [ "$blamed" = "$id" ]; then fail "$doing: $said" 65; fi
	echo 'no majority of the members has confirmed the data of this one' >&2
}

# Sets `needed` to the KiB for the snapshot, its restored copy and that copy's first log segment of 64 MiB.
measure() {
	output=$(etcdctl_here endpoint status -w json 2>&1)
	size=$(printf '%s' "$output" | json dbSize)
	current=$(printf '%s' "$output" | json revision)
	number "$size" || fail "$doing: etcd does not answer: $(reason "$output")" 69
	needed=$((size / 512 + 65536))
}

# A tenth of the disk must stay free: etcd needs room, and the kubelet would evict pods. Daily snapshots give way if that is enough.
make_room() {
	usage=$(disk_usage "$S")
	# shellcheck disable=SC2086 # the fields are words
	set -- $usage
	spare=$(($4 - needed - $2 / 10))
	[ "$spare" -lt 0 ] || return 0
	gone=$(list_snapshots | surplus "$keep" "$spare") ||
		fail "$doing: it needs $((needed / 1024)) MiB for a while, and a tenth of the disk must stay free for etcd: $usage" 73
	each_line delete_snapshot "$gone"
}

# uid_here: the UID of kube-system in this member; empty if it is missing or encrypted. host/etcd.py reads it in the same way.
uid_here() {
	etcdctl_here get "$identity_key" --print-value-only 2>/dev/null | LC_ALL=C grep -a -o -E '(\*\$|"uid":")[0-9a-f-]{36}' | head -n 1 | tail -c 37
}

# Fails if the member has started empty or with older data, because its snapshots would displace the good ones. The timer has nothing to compare
# with but those. Old data reach any revision in time, so the last good snapshot then stays until SealCluster has vouched for the data again.
check_data() {
	lost="$doing: etcd has lost its data"
	uid=$(uid_here)
	reached=$(revision_at "$here" 2>/dev/null) || fail "$doing: its member is not healthy" 69
	if [ -n "$data_uid" ]; then
		[ "${uid:-$data_uid}" = "$data_uid" ] || fail "$lost: kube-system has the UID $uid, not $data_uid" 65
		[ "$reached" -ge "$least_revision" ] || fail "$lost: its revision is $reached, and was $least_revision" 65
		return
	fi
	for good in $(numbers); do
		[ -z "$uid" ] || LC_ALL=C grep -q -s -F -e "$uid" "$snapshots/$good.db" || continue
		read -r _ earlier _ <"$snapshots/$good.proof" && number "$earlier" || continue
		[ "$reached" -lt "$earlier" ] || return 0
		refuse_data "$good" "its revision is $reached, and was $earlier"
	done
	good=$(numbers | head -n 1)
	[ -z "$good" ] || refuse_data "$good" 'no snapshot of this host has its namespace kube-system'
}

# refuse_data <number of the last good snapshot> <evidence>
refuse_data() {
	touch "$snapshots/$1.last-good" && sync "$snapshots"
	fail "$lost: $2" 65
}

save() {
	rm -rf "$work"
	mkdir -p "$work" || fail "$doing: making $work failed: $(disk_usage "$S")"
	taken=$(date +%s)
	output=$(etcdctl_here snapshot save "$work/db" 2>&1) || fail "$doing: saving failed: $(reason "$output")"
}

# fail_as_damaged <the tool's words>: broken pages in a faithful copy are those of the member, although its hash may be right. As the leader, it
# would pass them on to every new member.
fail_as_damaged() {
	case ${agreed:-}$1 in
	1*'freepages: '* | 1*'Page expected to be'* | 1*'integrity check failed'*)
		! (check_digest) 2>/dev/null || replace "$S/etcd-divergence" "$id the database of etcd is damaged: $1"
		;;
	esac
	fail "$doing: the snapshot is damaged: $1"
}

# find_tool: sets `tool` to the first program that reads snapshots: one of etcd's image, or the copy from an earlier image.
find_tool() {
	for tool in "$tools/etcdutl" "$tools/etcdctl" "$tools"/etcdctl-3.5.* "$snapshots/etcdutl"; do
		[ -x "$tool" ] || continue
		status=$(run_tool snapshot status "$work/db" -w json) && [ -n "$(printf '%s' "$status" | json revision)" ] && return 0
		[ -z "$status" ] || unsupported "$status" || fail_as_damaged "$(reason "$status")"
	done
	return 1
}

# contents <output of snapshot status>: what a snapshot and its restored copy have in common: the revision and the number of keys. Before etcd 3.6,
# which added `version` to this output, the number included the cluster's members, and these change. `etcdutl hashkv` would write to the database.
contents() {
	keys=
	case $1 in
	*'"version"'*) keys=" $(printf '%s' "$1" | json totalKey) keys" ;;
	esac
	printf 'revision %s%s\n' "$(printf '%s' "$1" | json revision)" "$keys"
}

prove() {
	saved=$(contents "$status")
	output=$(run_tool snapshot restore "$work/db" --data-dir "$work/restored") ||
		fail "$doing: the snapshot cannot be restored: $(reason "$output")"
	status=$(run_tool snapshot status "$work/restored/member/snap/db" -w json) ||
		fail "$doing: the snapshot is damaged once restored: $(reason "$status")"
	restored=$(contents "$status")
	[ "$saved" = "$restored" ] || fail "$doing: the snapshot differs from what was restored from it: $saved, then $restored"
	cmp -s "$tool" "$snapshots/etcdutl" && return 0
	cp "$tool" "$work/etcdutl" && chmod 700 "$work/etcdutl" && sync "$work/etcdutl" && mv "$work/etcdutl" "$snapshots/etcdutl" ||
		fail "$doing: copying $tool failed: $(disk_usage "$S")"
}

# Without any tool, the snapshot is still worth keeping. etcd appends the SHA-256 of the database, whose size is a multiple of 512 bytes.
check_digest() {
	saved="revision ${current:-0}"
	size=$(stat -c %s "$work/db")
	[ "$size" -gt 0 ] || fail "$doing: the snapshot is damaged: it is empty"
	if [ $((size % 512)) = 32 ]; then
		[ "$(head -c $((size - 32)) "$work/db" | sha256sum | cut -d ' ' -f 1)" = "$(tail -c 32 "$work/db" | od -A n -v -t x1 | tr -d ' \n')" ] ||
			fail "$doing: the snapshot is damaged: its SHA-256 differs"
	fi
	echo "etcd's image has no binary that restores snapshots: put the etcdutl of its version at $snapshots/etcdutl" >&2
}

# Numbers of the snapshots, the newest first.
numbers() {
	for proof in "$snapshots"/*.proof; do
		proof=${proof##*/}
		! number "${proof%.proof}" || printf '%s\n' "${proof%.proof}"
	done | sort -rn
}

# The snapshots as `surplus` reads them.
list_snapshots() {
	for old in $(numbers); do
		read -r old_time _ old_size _ <"$snapshots/$old.proof"
		stays=''
		case " $spared " in
		*" $old "*) stays=spared ;;
		esac
		[ ! -e "$snapshots/$old.last-good" ] || stays=spared
		printf '%s %s %s %s\n' "$old" "${old_time:-0}" "${old_size:-0}" "$stays"
	done
}

# A snapshot without its proof does not count, so the proof comes last and goes first.
delete_snapshot() {
	rm -f "$snapshots/$1.proof" "$snapshots/$1.db"
}

keep_it() {
	newest=$(numbers | head -n 1)
	revision=${saved#revision }
	revision=${revision%% *}
	new=$snapshots/$((newest + 1))
	size=$(stat -c %s "$work/db")
	mv "$work/db" "$new.db" && sync "$new.db" && replace "$new.proof" "$taken $revision $size $version" ||
		fail "$doing: writing $new.db failed: $(disk_usage "$S")"
	[ -z "$data_uid" ] || rm -f "$snapshots"/*.last-good
	rm -rf "$work"
	spare=$(spare_kib "$snapshots" "$reserve_mib") || fail "$doing: df does not tell the free space"
	each_line delete_snapshot "$(list_snapshots | surplus "$keep" $((spare - needed)))"
	printf 'snapshot %s: %s, %s bytes\n' "${new##*/}" "$saved" "$size"
}

# The disk and the processor are etcd's first. In a subshell, $$ would be its parent.
yield_to_etcd() {
	read -r self _ </proc/self/stat
	renice -n 19 -p "$self" >/dev/null 2>&1
	ionice -c 2 -n 7 -p "$self" 2>/dev/null
}

# take_snapshot [urgent]: call find_etcd first. A command and the timer may begin at the same moment, so the second one waits.
take_snapshot() {
	umask 077
	command exec 7<"$S" && flock 7 || fail "$doing: locking $S failed" 75
	trap 'rm -rf "$work"' EXIT
	[ -n "${1-}" ] || yield_to_etcd
	[ -n "${1-}" ] || compare_members
	measure
	check_data
	make_room
	save
	if find_tool; then prove; else check_digest; fi
	keep_it
	[ -z "${agreed:-}" ] || rm -f "$S/etcd-divergence"
}
