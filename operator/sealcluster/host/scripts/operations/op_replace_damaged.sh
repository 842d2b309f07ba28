# Deletes these contents from the store if they differ from their digests. Where the store has a good copy, it replaces a damaged one in the registry.
# Uses: store
# Inputs: root digests
for digest in $digests; do
	stored=$S/store/$digest
	blob=$R$root/docker/registry/v2/blobs/sha256/${digest%"${digest#??}"}/$digest/data
	[ -f "$stored" ] || continue
	if [ "$(digest_of "$stored")" != "$digest" ]; then
		rm -f "$stored" || fail "deleting the damaged part $digest: rm failed"
		continue
	fi
	if [ -f "$blob" ] && [ "$(digest_of "$blob")" != "$digest" ]; then
		rm -f "$blob.new"
		ln "$stored" "$blob.new" 2>/dev/null || cp "$stored" "$blob.new" || fail "replacing blob $digest: the disk may be full"
		chmod 644 "$blob.new" && sync "$blob.new" && mv "$blob.new" "$blob" || fail "replacing blob $digest: the disk may be full"
	fi
	drop_part "$digest"
done
