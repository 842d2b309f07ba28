# The journal and the list of managed files, written under the host's lock (descriptor 8). Variables: step digest attempt flush.
# Entries of repeatable steps are not flushed to disk one by one: if a power loss removes them, the step runs again. The next flushed
# entry writes them to disk too.
# Uses: flush
journal_max=131072

# take_lock [seconds]: takes the host's lock. `command` keeps a failing exec (a read-only file system) from ending the script.
take_lock() {
	command exec 8>"$S/lock" && flock -w "${1:-60}" 8
}

# replace_with_tmp <file>: replaces the file with <file>.tmp and flushes it to disk.
replace_with_tmp() {
	sync "$1.tmp" && mv "$1.tmp" "$1" && sync "${1%/*}"
}

# replace <file> <line>: replaces the content of the file.
replace() {
	printf '%s\n' "$2" >"$1.tmp" && replace_with_tmp "$1"
}

release_lock() {
	exec 8>&-
}

# journal <state> <rc or ->: appends one entry. On a full disk, deleting the reserve file makes room for it.
journal() {
	entry="j1 $(date +%s) $1 $step $digest $attempt $2 ."
	append "$entry" && return 0
	rm -f "$S/reserve"
	append "$entry"
}

# append <entry>: ends a torn last line first, and reads the entry back.
append() {
	true >>"$S/journal" || return 1
	read_back=''
	# shellcheck disable=SC2094 # `read` goes on where `tail` has stopped, and so gets what was appended
	{
		# An entry ends with a dot and a line feed. The last byte alone tells nothing: a power loss may leave zeros, which the shell drops.
		[ ! -s "$S/journal" ] || [ "$(exec tail -c 2)" = . ] || printf '\n' >>"$S/journal" || return 1
		printf '%s\n' "$1" >>"$S/journal" || return 1
		while IFS= read -r journal_line; do read_back=$journal_line; done
	} <"$S/journal"
	[ "$read_back" = "$1" ] && { [ -z "$flush" ] || sync "$S/journal"; }
}

# Keeps a reserve file, so that the journal and a job's result can be written on a full disk.
create_reserve() {
	[ -e "$S/reserve" ] && return
	if head -c 262144 /dev/zero >"$S/reserve.tmp" 2>/dev/null; then
		mv "$S/reserve.tmp" "$S/reserve"
	else
		rm -f "$S/reserve.tmp"
	fi
}

# Shortens a long journal to the latest entry of each step.
compact() {
	[ -s "$S/journal" ] && [ "$(wc -c <"$S/journal")" -gt "$journal_max" ] || return 0
	(latest_entries) >"$S/journal.tmp" || return 1
	replace_with_tmp "$S/journal"
}
