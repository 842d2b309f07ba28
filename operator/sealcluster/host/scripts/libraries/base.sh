# Functions for every script. Variables: R (root prefix, empty outside tests), N (random word that marks our output lines).
# S is the directory of our own files on the host.
S=$R/var/lib/sealcluster
newline='
'

# section <title>: starts a section of the output, which ends at the next title.
section() {
	printf '\n=%s %s\n' "$N" "$*"
}

# number <word>: is it a plain decimal number?
number() {
	case $1 in
	'' | *[!0-9]*) return 1 ;;
	esac
}

# each_line <function> <lines>: calls it with the words of each line.
each_line() {
	lines_left=$2$newline
	while [ -n "${lines_left%"$newline"}" ]; do
		# shellcheck disable=SC2086 # the fields of a line are words
		"$1" ${lines_left%%"$newline"*}
		lines_left=${lines_left#*"$newline"}
	done
}

# path_of <command>: prints the file that the command runs. For one of the image's links, that is its target.
path_of() {
	command_path=$(command -v "$1") || return 1
	case $command_path in
	"$S/image/bin/$1") readlink "$command_path" ;;
	*) printf '%s\n' "$command_path" ;;
	esac
}

# is_locked <file>: does a process hold its lock?
is_locked() {
	[ -e "$1" ] && ! flock -n -s 9 9<"$1"
}

# await_unlocked <seconds> <file>: fails if a process still holds its lock then.
await_unlocked() {
	[ ! -e "$2" ] || flock -w "$1" -s 9 9<"$2"
}

# print_lines <file>: like `cat`, without a process. The shell reads byte by byte, so this is for files of a few lines.
print_lines() {
	while IFS= read -r printed_line || [ -n "${printed_line:-}" ]; do
		printf '%s\n' "$printed_line" || return 1
		printed_line=''
	done <"$1"
}

# job_lives <directory>: does the job's process run? It holds the lock in its directory. Between the start of its unit and taking that
# lock, only systemd knows the job.
job_lives() {
	if is_locked "$1/lock"; then
		return 0
	fi
	case $(systemctl is-active "sealcluster-${1##*/}.service" 2>/dev/null) in
	active | activating | deactivating | reloading) return 0 ;;
	esac
	return 1
}

# The latest journal entry of each step, in journal order. Timestamps cannot give the order, because clocks may jump.
# It replaces its process, so call it in a subshell.
latest_entries() {
	exec awk '$1 == "j1" && NF == 8 && $8 == "." { last[$4] = NR; line[NR] = $0 }
		END { for (s in last) keep[last[s]] = 1; for (i = 1; i <= NR; i++) if (i in keep) print line[i] }' "$S/journal"
}

# unit_exists <name with suffix>: is there a unit file?
unit_exists() {
	for unit_file in "$R"/etc/systemd/system*/"$1" "$R"/run/systemd/system*/"$1" "$R"/run/systemd/generator*/"$1" "$R/run/systemd/transient/$1" \
		"$R/usr/local/lib/systemd/system/$1" "$R/usr/lib/systemd/system/$1" "$R/lib/systemd/system/$1"; do
		[ -e "$unit_file" ] && return 0
	done
	return 1
}
