# Removes links and blobs from the registry's tree, and records the tags that move.
# Only what we put there goes. Blobs stay as long as any repository names them, also those of somebody else.
records=$S/registry

# find_place <digest>: sets `place` to its directory in the tree.
find_place() {
	place=$tree/docker/registry/v2/blobs/sha256/${1%"${1#??}"}/$1
}

# place_of <digest>: prints that directory.
place_of() {
	find_place "$1"
	printf '%s' "$place"
}

# forget: removes the links whose paths it reads. The blobs that they name are on record first, so that an interrupted removal is completed later.
forget() {
	while read -r link; do
		[ -f "$tree/$link" ] || continue
		{ cat "$tree/$link" && echo; } >>"$records/unused" && rm -f "$tree/$link" || return 1
	done
}

# Parts of earlier root file systems are only offered until the next ones are.
forget_parts() {
	[ -n "$offered" ] || return 0
	mkdir -p "$records" || return 1
	for part in "$tree/docker/registry/v2/repositories/$offered/_layers/sha256"/*; do
		digest=${part##*/}
		[ -d "$part" ] && ! has_line "$parts" "$digest" || continue
		echo "${part#"$tree/"}/link" | forget && rm -rf "$part" && drop_part "$digest" || return 1
	done
}

# has_line <text> <line>
has_line() {
	case $newline$1$newline in
	*"$newline$2$newline"*) return 0 ;;
	esac
	return 1
}

# lines_without <file>: the lines of the input that are not in the file. No such line is no failure.
lines_without() {
	grep -vxF -f "$1" || [ $? -eq 1 ]
}

remove_unused_blobs() {
	[ -s "$records/unused" ] || return 0
	find "$tree/docker/registry/v2/repositories" -name link -type f -exec cat {} + >in/named || return 1
	grep -o 'sha256:[0-9a-f]*' in/named | sort -u >in/used || return 1
	sort -u "$records/unused" | lines_without in/used >in/unused || return 1
	while read -r blob; do
		blob=${blob#sha256:}
		[ -z "$blob" ] || rm -rf "$(place_of "$blob")" || return 1
	done <in/unused
	rm -f "$records/unused"
}

# Records `<repository>:<tag> <digest>` for each tag in in/tags that names another image so far. Hosts pull these again. An index that
# only adds or drops an architecture does not count.
record_moved_tags() {
	while read -r link new; do
		old=''
		[ ! -f "$tree/$link" ] || read -r old <"$tree/$link"
		[ -n "$old" ] || [ ! -f "$records/deleted" ] || old=$(awk -v link="$link" '$1 == link { last = $2 } END { print last }' "$records/deleted")
		[ -n "$old" ] && [ "$old" != "$new" ] || continue
		grep -q -s -F "$old" "$(place_of "${new#sha256:}")/data" && continue
		grep -q -s -F "$new" "$(place_of "${old#sha256:}")/data" && continue
		path=${link#*/repositories/}
		tag=${path##*/_manifests/tags/}
		name=${path%/_manifests/tags/*}:${tag%%/*}
		mkdir -p "$records" && touch "$records/moved" || return 1
		{ awk -v name="$name" '$1 != name' "$records/moved" && printf '%s %s\n' "$name" "$new"; } >"$records/moved.tmp" &&
			replace_with_tmp "$records/moved" || return 1
	done <in/tags
}
