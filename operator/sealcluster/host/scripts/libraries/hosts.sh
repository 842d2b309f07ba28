# Functions that edit /etc/hosts.
# Uses: flush


# render_hosts <file> <names> [<earlier file>]: writes in/hosts: <file> with in/block between our markers. Lines whose names are all in
# <names> are left out, unless the earlier file has them.
# Resolvers return the addresses of all lines with a name. So a line that gives one of our names another address becomes a comment for
# as long as that is so, and its other names get a line of their own.
render_hosts() {
	earlier=${3:-/dev/null} awk -v names="$2" '
		function plain(name) { name = tolower(name); sub(/\.?\r?$/, "", name); return name }
		BEGIN {
			off = "#sealcluster-disabled# "
			n = split(names, list, " ")
			for (i = 1; i <= n; i++) gone[list[i]] = 1
			while ((getline line <ENVIRON["earlier"]) > 0) theirs[line] = 1
			while ((getline line <"in/block") > 0) if (split(line, list, " ") == 2) ours[plain(list[2])] = list[1]
		}
		$0 == "# BEGIN sealcluster" { held = 1; kept = ""; next }
		$0 == "# END sealcluster" { held = 0; kept = ""; next }
		/ # sealcluster: the other names of the line above$/ { next }
		index($0, off) == 1 { $0 = substr($0, length(off) + 1) }
		{
			line = $0
			sub(/#.*/, "")
			other = clash = 0
			rest = ""
			for (i = 2; i <= NF; i++) {
				if (!($i in gone)) other = 1
				if (plain($i) in ours && ours[plain($i)] != $1) clash = 1; else if ($i != "\r") rest = rest " " $i
			}
			if (n && NF > 1 && !other && !(line in theirs)) next
			sub(/\r$/, "", rest)
			if (clash) line = off line (rest == "" ? "" : "\n" $1 rest " # sealcluster: the other names of the line above")
			if (held) kept = kept line "\n"; else print line
		}
		END { printf "%s", kept }' "$1" >in/hosts || return 1
	if [ -s in/block ]; then
		{
			printf '# BEGIN sealcluster\n'
			cat in/block
			printf '# END sealcluster\n'
		} >>in/hosts
	fi
}

# Updates the copies of /etc/hosts in pods on the host's network. They date from the start of the container, so kube-proxy would keep
# using the API server's old address. The files are bind mounts and must be written in place.
update_pod_copies() {
	for copy in "$R"/var/lib/kubelet/pods/*/etc-hosts; do
		grep -q '^# BEGIN sealcluster$' "$copy" 2>/dev/null || continue
		render_hosts "$copy" '' || return 1
		cmp -s in/hosts "$copy" || cat in/hosts >"$copy" || return 1
	done
}

# write_hosts <names> [<earlier file>]: replaces /etc/hosts as `render_hosts` says. An empty in/block removes our block. If /etc/hosts is a
# mount point, it cannot be replaced by a rename and is written in place.
write_hosts() (
	hosts=$(readlink -f "$R/etc/hosts") || exit 1
	# The kubelet's start may restore our block at the same time.
	exec 7<"${hosts%/*}" && flock -w 30 7
	[ -e "$hosts" ] || : >"$hosts"
	render_hosts "$hosts" "$@" || exit 1
	cmp -s in/hosts "$hosts" && exit 0
	if ! { cp -p "$hosts" "$hosts.sealcluster" && cat in/hosts >"$hosts.sealcluster" && sync "$hosts.sealcluster"; }; then
		rm -f "$hosts.sealcluster"
		exit 1
	fi
	# A new file gets the SELinux label of /etc, which confined programs may not take for that of network settings.
	[ ! -e /sys/fs/selinux/enforce ] || chcon --reference="$hosts" "$hosts.sealcluster" || printf '%s loses its SELinux label\n' "$hosts"
	if ! mv -f "$hosts.sealcluster" "$hosts" 2>/dev/null; then
		rm -f "$hosts.sealcluster"
		cat in/hosts >"$hosts" && sync "$hosts"
	fi
)

# point_api_at <name> <addresses>: replaces our entries for the API in /etc/hosts, and in the copy that kubelet's start restores.
point_api_at() (
	cd "$S/hosts" || exit
	awk -v name="$1" -v addresses="$2" '$2 != name { print; next }
		!replaced++ { for (i = 1; i <= split(addresses, list); i++) print list[i], name }' in/block >in/new && mv in/new in/block && write_hosts ""
)
