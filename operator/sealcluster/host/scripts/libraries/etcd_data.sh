# Functions that make a snapshot the data of a new etcd cluster with one member. A restore and the rebuild of a lost control plane share them.
# Uses: etcd_tools
# Variables: doing, database (the snapshot), member and peer (name and URL of the member), data and wal (etcd's directories), image (etcd's).

# next_revision <the highest known revision>: the revision at which the new cluster begins.
# Clients must never see a revision twice, and those of lost members are unknown. No cluster makes 10,000 revisions a second, so the time is above them
# all, also after earlier restores. The second rule is for a clock that is behind.
next_revision() {
	by_time=$(($(date +%s) * 10000))
	if [ "$by_time" -gt "$1" ]; then echo "$by_time"; else echo $(($1 + 1000000000)); fi
}

# build_data <the highest known revision> <copies of the tool on the host>...: writes $data/rebuilding, and sets `first_revision`. etcd's own data
# stay as they are, and etcd may run.
build_data() {
	known=$1
	shift
	problem=''
	# shellcheck disable=SC2086 # the names are words
	for tool in "$@" ${image:+$tool_names}; do
		case $tool in
		/*) [ -x "$tool" ] || continue ;;
		esac
		rm -rf "$data/rebuilding"
		if restore_with_tool && [ -d "$data/rebuilding/member" ]; then
			# With kubeadm's feature gate RootlessControlPlane, etcd runs as the owner of its directory.
			chown -R --reference="$data" "$data/rebuilding" && flush_tree "$data/rebuilding" && return 0
			output="writing $data failed: $(disk_usage "$data")"
		fi
		unsupported "$output" || problem=${problem:-$(reason "$output")}
	done
	rm -rf "$data/rebuilding"
	fail "$doing: ${problem:-no binary can restore it; put the etcdutl of your version of etcd at $S/snapshots/etcdutl}"
}

restore_with_tool() {
	from=$(revision_of "$database")
	first_revision=$(next_revision $((from > known ? from : known)))
	# A cluster with another token has another ID, so that no old member talks to it.
	set -- snapshot restore "$database" --data-dir "$data/rebuilding" --name "$member" --initial-cluster "$member=$peer" \
		--initial-advertise-peer-urls "$peer" --initial-cluster-token "$(printf '%.16s' "$digest")"
	# Only snapshots end with a checksum.
	[ "$database" != "$data/member/snap/db" ] || set -- "$@" --skip-hash-check
	output=$(run_tool "$@" --bump-revision $((first_revision - from)) --mark-compacted) && return 0
	unsupported "$output" && output=$(run_tool "$@") && mark_compacted "$data/rebuilding/member/snap/db"
}

# mark_compacted <database>: raises the revision for tools without --bump-revision (before 3.5.10). etcd never starts below its last compaction,
# whose revision has a fixed length and stands between two known keys. API servers compact every five minutes.
mark_compacted() {
	[ -f "$1" ] || return 0
	raised=''
	following=5f0000000000000000$(printf scheduledCompactRev | od -A n -t x1 | tr -d ' \n')
	offsets=$(LC_ALL=C grep -a -b -o finishedCompactRev "$1" | cut -d : -f 1)
	for offset in $offsets; do
		[ "$(od -A n -v -t x1 -j $((offset + 26)) -N 28 "$1" | tr -d ' \n')" = "$following" ] || continue
		for bits in 56 48 40 32 24 16 8 0; do
			printf '%b' "\\0$(printf '%o' $((first_revision >> bits & 255)))"
		done | dd of="$1" bs=1 seek=$((offset + 18)) conv=notrunc 2>/dev/null || return 1
		raised=1
	done
	[ -n "$raised" ] || echo 'this etcd cannot raise the revision of a snapshot that was never compacted: restart the controllers in the cluster' >&2
}

# use_data: puts what build_data wrote in the place of etcd's data. The write-ahead log may have a directory of its own. Safe to repeat.
use_data() {
	new=$data/rebuilding/member
	if [ -n "$wal" ] && [ -d "$new/wal" ]; then
		rm -rf "$wal" && mkdir -p "${wal%/*}" && cp -a "$new/wal" "$wal" && flush_tree "$wal" && sync "${wal%/*}" &&
			mv "$new/wal" "$data/rebuilding/wal" || return 1
	fi
	rm -rf "$data/member" && mv "$new" "$data/member" && sync "$data" && rm -rf "$data/rebuilding"
}

# own_wal: empties `wal` unless the write-ahead log has a directory of its own.
own_wal() {
	case $wal in
	"$R" | "$data/member/wal") wal='' ;;
	esac
}
