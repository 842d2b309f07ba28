# Unpacks next to the old tree, then replaces entry by entry, so scripts never see a partial entry. registry/ belongs to the registry.
# Uses: store
# Inputs: root parts keep_parts in/files
dest=$R$root
new=$dest.new
trash=$dest.old
# An earlier job may have unpacked the parts already.
[ -d "$new" ] && [ "$(cat "$new.parts" 2>/dev/null)" = "$parts" ] && unpacked=1 || unpacked=''
[ -n "$unpacked" ] || rm -rf "$new"
rm -rf "$new.parts" "$trash"
mkdir -p "$dest" "$new" "$trash" || fail "making $new: the disk may be full"
# Remove a partial tree, which would only fill the disk. The subshell catches the `exit` of a failure.
(
	[ -n "$unpacked" ] || unpack_parts "$new"
	put_all "$new/" || fail "writing rendered files below $new: the disk may be full: $(disk_usage "$new")"
) || {
	rc=$?
	rm -rf "$new"
	exit "$rc"
}
rm -rf "$new/registry"
# Drop the parts before the flush, so that deleted data need not be written to disk.
[ -n "$keep_parts" ] || delete_parts
flush_tree "$new" || fail "flushing $new: the disk may be full"

each_entry() {
	for entry in "$1"/* "$1"/.[!.]*; do
		[ -e "$entry" ] || [ -L "$entry" ] || continue
		[ "${entry##*/}" = registry ] || printf '%s\n' "${entry##*/}" || return 1
	done
}

each_entry "$dest" >in/old && each_entry "$new" >in/new || fail "listing the entries of $dest: the disk may be full: $(disk_usage "$d")"
[ -s in/new ] || fail "installing $dest: the parts are empty"
while read -r entry; do
	grep -q -x -F -e "$entry" in/new || mv "$dest/$entry" "$trash/$entry" || fail "removing $dest/$entry: mv failed"
done <in/old
set --
while read -r entry; do
	if [ -e "$dest/$entry" ] || [ -L "$dest/$entry" ]; then
		mv "$dest/$entry" "$trash/$entry" || fail "replacing $dest/$entry: mv failed"
		mv "$new/$entry" "$dest/$entry" || fail "installing $dest/$entry: mv failed"
	else
		set -- "$@" "$new/$entry"
	fi
done <in/new
[ $# -eq 0 ] || mv "$@" "$dest/" || fail "installing the new entries of $dest: mv failed"
rm -rf "$new" "$trash"
