# The list of managed files: drift is detected by their digests, and they are removed with the cluster.
full() {
	rm -f "$S/managed.tmp"
	fail "updating the list of managed files: the disk may be full: $(disk_usage "$S")"
}

# Adds the files in in/files.sums to the list, and removes those in in/remove.
record_managed() {
	take_lock || fail "updating the list of managed files: the host's lock is held by another process" 75
	[ -e "$S/managed" ] || true >"$S/managed" || full
	awk 'FILENAME == ARGV[1] { sub(/^[^ ]* [^ ]* /, "") }
		FILENAME == ARGV[1] || FILENAME == ARGV[2] { drop[$0] = 1; next }
		FILENAME == ARGV[4] || !(substr($0, 67) in drop)' in/files.list in/remove "$S/managed" in/files.sums >"$S/managed.tmp" || full
	if cmp -s "$S/managed.tmp" "$S/managed"; then
		rm -f "$S/managed.tmp"
	else
		replace_with_tmp "$S/managed" || fail "updating the list of managed files: writing $S/managed failed"
	fi
	release_lock
}
