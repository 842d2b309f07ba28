# Moves blobs from the store into a docker-distribution tree, then writes the links that name them.
# Uses: store registry deliveries
# Inputs: root blobs parts indexes offered deliveries adopted in/links.tar in/tags in/deliveries in/indexes
tree=$R$root
blobs_dir=$tree/docker/registry/v2/blobs/sha256

# place_temporary <directory> <digest>: places the blob from this directory under a temporary name. The registry trusts a file named `data` without checking it, also after a power loss.
place_temporary() {
	dir=$(place_of "$2")
	[ -f "$dir/data" ] && return 0
	[ -f "$1/$2" ] || fail "placing blob $2: it is neither in the store nor in the tree" 66
	mkdir -p "$dir" || fail "placing blob $2: making $dir failed"
	# A file left by an interrupted attempt may be a hard link to the file in the store.
	[ ! -e "$dir/data.new" ] || rm -f "$dir/data.new"
	ln "$1/$2" "$dir/data.new" 2>/dev/null || cp "$1/$2" "$dir/data.new" && chmod 644 "$dir/data.new" || {
		rm -f "$dir/data.new"
		fail "placing blob $2: copying failed"
	}
	placed="$placed $2"
}

flush_disk() {
	sync -f "$tree"
}

verify_store || fail "verifying the part store: the disk may be full"
mkdir -p "$blobs_dir" || fail "making $blobs_dir: the disk may be full"
placed=''
for blob in $blobs $parts; do
	place_temporary "$S/store" "$blob"
done
for blob in $indexes; do
	place_temporary in/indexes "$blob"
done
[ -z "$placed" ] || flush_disk
for blob in $placed; do
	dir=$(place_of "$blob")
	[ -f "$dir/data" ] || mv "$dir/data.new" "$dir/data" || fail "placing blob $blob: mv failed"
done
record_deliveries || fail "recording what the registry gets: the disk may be full: $(disk_usage "$S")"
record_moved_tags || fail "recording the tags that name other images: the disk may be full: $(disk_usage "$S")"
tar -x -o -p -C "$tree" -f in/links.tar || fail "writing the links of $tree: tar failed"
flush_disk
# Remove blobs that were sent only for the tree; parts stay in the store.
[ -z "$blobs" ] || printf '%s\n' "$blobs" | (cd "$S/store" && xargs rm -f)
forget_parts && remove_unused_blobs || printf 'removing what no host needs any more failed: %s\n' "$(disk_usage "$tree")" >&2
