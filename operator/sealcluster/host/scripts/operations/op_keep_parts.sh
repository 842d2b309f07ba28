# Lists the parts of each image that this host keeps, and deletes from the store what only other images needed.
# Uses: store
# Inputs: descriptions in/lists
lists=$S/kept
mkdir -p "$lists" in/lists || fail "making $lists: the disk may be full"
for list in in/lists/*; do
	[ -f "$list" ] || continue
	cp "$list" "$lists/.new" && sync "$lists/.new" && mv "$lists/.new" "$lists/${list##*/}" || fail "listing the kept parts: the disk may be full"
done

# A list is renamed before its parts go, and deleted after them. So an interrupted removal is completed later.
for list in "$lists"/*; do
	[ -f "$list" ] || continue
	case " $descriptions " in
	*" ${list##*/} "*) ;;
	*) mv "$list" "$lists/.former-${list##*/}" || fail "giving up ${list##*/}: mv failed" ;;
	esac
done
for list in "$lists"/.former-*; do
	[ -f "$list" ] || continue
	while read -r part; do
		drop_part "$part" || fail "deleting part $part: rm failed"
	done <"$list"
	rm -f "$list"
done

for list in "$lists"/*; do
	[ -f "$list" ] || continue
	while read -r part; do
		[ ! -f "$S/store/$part" ] || printf '%s\n' "$S/store/$part"
	done <"$list"
done | sync_listed -d '\n' || fail "flushing the kept parts: the disk may be full"
sync "$lists" "$S/store"
