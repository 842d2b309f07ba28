# Functions for snapshots of etcd. Its tools run on the host, out of the file system of etcd's container: inside the container, the memory that
# they need would count as etcd's. A copy of etcdutl stays beside the snapshots, so that a restore works while etcd is down.
snapshots=$S/snapshots

# etcd_process <container>: directory in /proc of the container's etcd. Commands that people run in the container have processes too.
etcd_process() {
	grep -l -F -e "$1" "$R"/proc/[0-9]*/cgroup 2>/dev/null | while read -r file; do
		case $(readlink "${file%/cgroup}/exe") in
		*/etcd)
			printf '%s\n' "${file%/cgroup}"
			break
			;;
		esac
	done
}

# json <name>: the number with this name in JSON from standard input.
json() {
	sed -n "s/.*\"$1\":\([0-9]*\).*/\1/p" | head -n 1
}

# reason <output of a command>: the line that tells why it failed. A Go panic has hundreds.
reason() {
	printf '%s\n' "$1" | grep -m 1 -E '^(Error|panic|fatal error):' || printf '%s\n' "$1" | tail -n 1
}

# contents <database>: what a snapshot and its restored copy have in common: the revision and the number of keys. Before etcd 3.6, which added
# `version` to this output, the number included the cluster's members, and these change. `etcdutl hashkv` would write to the database.
contents() {
	output=$("$snapshots/etcdutl" snapshot status "$1" -w json 2>&1) || {
		reason "$output"
		return 1
	}
	keys=
	case $output in
	*'"version"'*) keys=" $(printf '%s' "$output" | json totalKey) keys" ;;
	esac
	printf 'revision %s%s\n' "$(printf '%s' "$output" | json revision)" "$keys"
}
