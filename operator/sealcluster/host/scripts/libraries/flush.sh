# Flushes files without waiting for other file systems, such as a pod's volume whose server is gone.

# Sets `sync_command`. The `sync` of the coreutils in Rust ignores its files and flushes everything, unless it has -d or -f.
# -d would not flush a rename or a mode. Ubuntu keeps GNU's under another name.
find_sync_command() {
	[ -z "${sync_command:-}" ] || return 0
	sync_command=gnusync
	! command -v gnusync >/dev/null 2>&1 || return 0
	case $(command sync --version 2>/dev/null) in
	*uutils*) sync_command='sync -f' ;;
	*) sync_command='sync' ;;
	esac
}

# sync [-f] <file>...: it has the name of the command, so that no script calls that by mistake.
sync() {
	find_sync_command
	[ "$sync_command $1" != 'sync -f -f' ] || shift
	# shellcheck disable=SC2086 # it may have an option
	command $sync_command "$@"
}

# sync_listed <option of xargs>...: flushes the files whose names it reads.
sync_listed() {
	find_sync_command
	# shellcheck disable=SC2086 # it may have an option
	xargs -r "$@" $sync_command
}
