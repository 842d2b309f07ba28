# Functions for every script. Variables: R (root prefix, empty outside tests), N (random word that marks our output lines).
S=$R/var/lib/sealcluster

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

# job_lives <directory>: does the job's process run? It holds the lock in its directory. Between the start of its unit and taking that
# lock, only systemd knows the job.
job_lives() {
	if [ -e "$1/lock" ] && ! flock -n "$1/lock" true; then
		return 0
	fi
	case $(systemctl is-active "sealcluster-${1##*/}.service" 2>/dev/null) in
	active | activating | deactivating | reloading) return 0 ;;
	esac
	return 1
}

# The latest journal entry of each step, in journal order. Timestamps cannot give the order, because clocks may jump.
latest_entries() {
	awk '$1 == "j1" && NF == 8 && $8 == "." { last[$4] = NR; line[NR] = $0 }
		END { for (s in last) keep[last[s]] = 1; for (i = 1; i <= NR; i++) if (i in keep) print line[i] }' "$S/journal"
}

# unit_exists <name with suffix>: is there a unit file?
unit_exists() {
	for units in etc/systemd/system run/systemd/system run/systemd/generator usr/local/lib/systemd/system usr/lib/systemd/system lib/systemd/system; do
		[ -e "$R/$units/$1" ] && return 0
	done
	return 1
}
