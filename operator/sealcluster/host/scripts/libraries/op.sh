# Functions for the scripts of operations. They run in their job directory: `in/` holds their inputs, `out` takes their output.
# Besides its own inputs, each has the variables R, N and S (see base.sh), d (the job directory), and those of journal.sh.
# Exit codes: 66 an input is missing, 69 a service or tool is unavailable, 73 a file cannot be made, 75 a lock is held,
# 77 the host belongs to another cluster.
# Uses: flush proxy
umask 022

bypass_proxy "$R"

fail() {
	printf '%s\n' "$1" >&2
	exit "${2:-1}"
}

# disk_usage <path>: size and free space of its file system, for messages.
disk_usage() {
	df -P -k "$1" | tail -n 1
}

# put_all <base>: writes the files listed in in/files.list (<mode> <number> <path>) below base; identical files stay untouched.
put_all() {
	[ -s in/files.list ] || return 0
	find_sync_command # the subshell, which keeps the variables local, would forget it
	(
		: >in/written && : >in/moves || exit 1
		write_next_to_targets "$1" && move_into_place && exit 0
		# Remove all new files after a failure: they may contain secrets, and they may have filled the disk.
		while read -r new; do rm -f "$new"; done <in/written
		exit 1
	)
}

# Writes each file next to its target. Appending to the lists is checked too: on a full disk a missing line would silently skip a file.
write_next_to_targets() {
	cleaned_dir=''
	while read -r mode number path; do
		target=$1$path
		if [ -L "$target" ]; then target=$(readlink -f "$target"); fi
		if [ -e "$target" ] && cmp -s "in/files/$number" "$target" 2>/dev/null && [ "$(stat -c %04a "$target")" = "$mode" ]; then continue; fi
		dir=${target%/*}
		[ -d "$dir" ] || mkdir -p "$dir" || return 1
		[ "$dir" = "$cleaned_dir" ] || remove_orphans "$dir"
		cleaned_dir=$dir
		new=$dir/.sealcluster.$$.$number
		printf '%s\n' "$new" >>in/written && printf '%s %s\n' "$number" "$target" >>in/moves || return 1
		[ ! -e "$new" ] || rm -f "$new"
		cp "in/files/$number" "$new" || return 1
		[ "$mode" = 0600 ] || chmod "$mode" "$new" || return 1 # a new copy has the mode of the input
	done <in/files.list
}

# keep_replaced_key <file>: keeps it under another name if it has keys that old data needs. This host may have the last copy.
keep_replaced_key() {
	case $1 in
	*/pki/encryption.yaml | */pki/sa.key) [ -s "$1" ] || return 0 ;;
	*) return 0 ;;
	esac
	kept=$1.replaced-$(sha256sum <"$1" | cut -c 1-12)
	[ -e "$kept" ] || ln "$1" "$kept"
}

move_into_place() {
	[ -s in/moves ] || return 0
	sync_listed -d '\n' <in/written || return 1
	while read -r number target; do
		keep_replaced_key "$target" || return 1
		mv -f "${target%/*}/.sealcluster.$$.$number" "$target" || return 1
	done <in/moves
}

# Removes files that killed attempts left in a directory.
remove_orphans() {
	for old in "$1"/.sealcluster.*.*; do
		pid=${old#"$1"/.sealcluster.}
		pid=${pid%%.*}
		! number "$pid" || kill -0 "$pid" 2>/dev/null || rm -f "$old"
	done
}

# unpack_parts <directory>: unpacks the parts in $parts there.
unpack_parts() {
	verify_store || fail "verifying the part store: the disk may be full"
	for part in $parts; do
		[ -f "$S/store/$part" ] || fail "unpacking part $part: it is not in the store" 66
		# With records of 512 KiB instead of 10, tar needs less than half the CPU time.
		tar -x -o -p -b 1024 -C "$1" -f "$S/store/$part" && continue
		if ! has_digest "$S/store/$part" "$part"; then
			rm -f "$S/store/$part" # so that the next attempt sends it again
			fail "unpacking part $part: it was damaged in the store, so check the disk" 66
		fi
		fail "unpacking part $part: tar failed, the disk may be full: $(disk_usage "$1")"
	done
}

# unpack_ahead <directory>: makes it hold the parts in $parts and nothing else, unless an earlier job has done that.
unpack_ahead() {
	[ ! -d "$1" ] || [ "$(cat "$1.parts" 2>/dev/null)" != "$parts" ] || return 0
	rm -rf "$1.parts" "$1" && mkdir -p "$1" || fail "making $1: the disk may be full"
	# A partial tree would only fill the disk. The subshell catches the `exit` of a failure.
	(unpack_parts "$1" && flush_tree "$1" && printf '%s\n' "$parts" >"$1.parts") && return
	unpack_rc=$?
	rm -rf "$1.parts" "$1"
	exit "$unpack_rc"
}

# flush_tree <directory>: flushes its files to disk. Unlike a plain `sync` it does not wait for other data.
flush_tree() {
	find_sync_command
	find "$1" \( -type f -o -type d \) -print0 | sync_listed -0
}

delete_parts() {
	set --
	for part in $parts; do
		is_kept_part "$part" || set -- "$@" "$S/store/$part"
	done
	[ $# -eq 0 ] || rm -f "$@"
}

# in_env <file> <directory>: runs the file with bash in that directory, with the exports of in/env. These may overwrite any variable, so the
# function uses none of its own after loading them.
in_env() (
	set -- "$1" "$2" "$d/in/env" "$R"
	export KUBECONFIG="$R/etc/kubernetes/admin.conf"
	. "$3"
	bypass_proxy "$4"
	cd "$2" || exit 66
	exec bash "$1" </dev/null
)
