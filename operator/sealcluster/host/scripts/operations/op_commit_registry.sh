# Moves blobs from the store into a docker-distribution tree, then writes the links that name them.
# Uses: store registry deliveries
# Inputs: root blobs parts indexes offered deliveries adopted in/links.tar in/tags in/deliveries in/indexes
tree=$R$root
blobs_dir=$tree/docker/registry/v2/blobs/sha256

# at_places <digests> <suffix> <command>...: runs the command once for the directories of all these blobs, each with the suffix.
at_places() {
	digests=$1 suffix=$2
	shift 2
	for blob in $digests; do
		find_place "$blob"
		printf '%s\n' "$place$suffix"
	done | xargs -r -d '\n' "$@"
}

# place_temporary <directory> <digests>: places those blobs that the tree lacks under a temporary name. The registry trusts a file named `data` without
# checking it, also after a power loss.
place_temporary() {
	lacking=''
	for blob in $2; do
		find_place "$blob"
		[ ! -f "$place/data" ] || continue
		[ -f "$1/$blob" ] || fail "placing blob $blob: it is neither in the store nor in the tree" 66
		lacking="$lacking $blob"
	done
	[ -n "$lacking" ] || return 0
	at_places "$lacking" '' mkdir -p || fail "placing blobs: making their directories in $blobs_dir failed"
	for blob in $lacking; do
		find_place "$blob"
		# A file left by an interrupted attempt may be a hard link to the file in the store.
		[ ! -e "$place/data.new" ] || rm -f "$place/data.new"
		ln "$1/$blob" "$place/data.new" 2>/dev/null || cp "$1/$blob" "$place/data.new" || {
			rm -f "$place/data.new"
			fail "placing blob $blob: copying failed"
		}
	done
	at_places "$lacking" /data.new chmod 644 || fail "placing blobs: chmod failed"
	placed=$placed$lacking
}

flush_disk() {
	sync -f "$tree"
}

verify_store || fail "verifying the part store: the disk may be full"
mkdir -p "$blobs_dir" || fail "making $blobs_dir: the disk may be full"
placed=''
place_temporary "$S/store" "$blobs $parts"
place_temporary in/indexes "$indexes"
[ -z "$placed" ] || flush_disk
for blob in $placed; do
	find_place "$blob"
	[ -f "$place/data" ] || mv "$place/data.new" "$place/data" || fail "placing blob $blob: mv failed"
done
record_deliveries || fail "recording what the registry gets: the disk may be full: $(disk_usage "$S")"
record_moved_tags || fail "recording the tags that name other images: the disk may be full: $(disk_usage "$S")"
tar -x -o -p -C "$tree" -f in/links.tar || fail "writing the links of $tree: tar failed"
flush_disk
# Remove blobs that were sent only for the tree; parts stay in the store.
[ -z "$blobs" ] || printf '%s\n' "$blobs" | (cd "$S/store" && xargs rm -f)
forget_parts && remove_unused_blobs || printf 'removing what no host needs any more failed: %s\n' "$(disk_usage "$tree")" >&2
