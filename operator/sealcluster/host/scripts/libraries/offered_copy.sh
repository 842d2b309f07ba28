# The backup that this host's registry offers to the workers. There is at most one. Its paths are on record before they exist, so an interrupted
# offer leaves nothing behind for good, and nothing that others have pushed is ever deleted.
sealing=$S/sealing
offered_paths=$S/offered-copy

withdraw_copy() {
	[ -e "$offered_paths" ] || return 0
	while read -r offered_path; do
		case $offered_path in
		/*/docker/registry/v2/?*/?*) rm -rf "$R$offered_path" || return 1 ;;
		esac
	done <"$offered_paths"
	rm -f "$offered_paths"
}
