# Saves a snapshot of this host's etcd member and proves it: restores it into a scratch directory and compares both. Only then it gets a number.
# Uses: etcd snapshot
# Inputs: version keep spared
umask 077
doing='taking a snapshot of etcd'
work=$snapshots/.work
trap 'rm -rf "$work"' EXIT
# The disk and the processor are etcd's first.
renice -n 19 -p $$ >/dev/null 2>&1
ionice -c 2 -n 7 -p $$ 2>/dev/null

container=$(running_container etcd)
[ -n "$container" ] || fail "$doing: etcd does not run on this host" 69
process=$(etcd_process "$container")
[ -n "$process" ] || fail "$doing: container $container has no process etcd" 69
tools=$(readlink "$process/exe")
tools=$process/root${tools%/*}

etcdctl_here() {
	pki=$R/etc/kubernetes/pki/etcd
	ETCDCTL_API=3 "$tools/etcdctl" --endpoints=https://127.0.0.1:2379 --cacert="$pki/ca.crt" --cert="$pki/server.crt" \
		--key="$pki/server.key" "$@"
}

# The snapshot, its restored copy and that copy's first log segment of 64 MiB must fit, and a tenth of the disk must stay free: etcd needs room,
# and the kubelet would evict pods.
check_room() {
	output=$(etcdctl_here endpoint status -w json 2>&1)
	size=$(printf '%s' "$output" | json dbSize)
	number "$size" || fail "$doing: etcd does not answer: $(reason "$output")" 69
	needed=$((size / 512 + 65536))
	usage=$(disk_usage "$S")
	# shellcheck disable=SC2086 # the fields are words
	set -- $usage
	[ $(($4 - needed)) -ge $(($2 / 10)) ] ||
		fail "$doing: it needs $((needed / 1024)) MiB for a while, and a tenth of the disk must stay free for etcd: $usage" 73
}

save() {
	rm -rf "$work"
	mkdir -p "$work" || fail "$doing: making $work failed: $(disk_usage "$S")"
	# Before etcd 3.5, etcdctl has the commands of etcdutl.
	tool=$tools/etcdutl
	[ -e "$tool" ] || tool=$tools/etcdctl
	if ! cmp -s "$tool" "$snapshots/etcdutl"; then
		cp "$tool" "$work/etcdutl" && chmod 700 "$work/etcdutl" && mv "$work/etcdutl" "$snapshots/etcdutl" ||
			fail "$doing: copying $tool failed: $(disk_usage "$S")"
	fi
	taken=$(date +%s)
	output=$(etcdctl_here snapshot save "$work/db" 2>&1) || fail "$doing: saving failed: $(reason "$output")"
}

prove() {
	saved=$(contents "$work/db") || fail "$doing: the snapshot is damaged: $saved"
	output=$(ETCDCTL_API=3 "$snapshots/etcdutl" snapshot restore "$work/db" --data-dir "$work/restored" 2>&1) ||
		fail "$doing: the snapshot cannot be restored: $(reason "$output")"
	restored=$(contents "$work/restored/member/snap/db") || fail "$doing: the snapshot is damaged once restored: $restored"
	[ "$saved" = "$restored" ] || fail "$doing: the snapshot differs from what was restored from it: $saved, then $restored"
}

# Numbers of the snapshots, the newest first.
numbers() {
	for proof in "$snapshots"/*.proof; do
		proof=${proof##*/}
		! number "${proof%.proof}" || printf '%s\n' "${proof%.proof}"
	done | sort -rn
}

# A snapshot without its proof does not count, so the proof comes last and goes first.
keep_it() {
	newest=$(numbers | head -n 1)
	revision=${saved#revision }
	revision=${revision%% *}
	new=$snapshots/$((newest + 1))
	size=$(stat -c %s "$work/db")
	mv "$work/db" "$new.db" && sync "$new.db" && replace "$new.proof" "$taken $revision $size $version" ||
		fail "$doing: writing $new.db failed: $(disk_usage "$S")"
	numbers | tail -n "+$((keep + 1))" | while read -r old; do
		case " $spared " in
		*" $old "*) ;;
		*) rm -f "$snapshots/$old.proof" "$snapshots/$old.db" ;;
		esac
	done
	printf 'snapshot %s: %s, %s bytes\n' "${new##*/}" "$saved" "$size"
}

check_room
save
prove
keep_it
