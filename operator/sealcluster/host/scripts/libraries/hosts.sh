# Functions that edit /etc/hosts.

# render_hosts <file> <names>: writes in/hosts: <file> with in/block between our markers, without lines whose names are all in <names>.
render_hosts() {
	awk -v names="$2" '
		BEGIN { n = split(names, list, " "); for (i = 1; i <= n; i++) gone[list[i]] = 1 }
		$0 == "# BEGIN sealcluster" { held = 1; kept = ""; next }
		$0 == "# END sealcluster" { held = 0; kept = ""; next }
		{
			if (n && NF > 1 && $1 !~ /^#/) {
				other = 0
				for (i = 2; i <= NF && $i !~ /^#/; i++) if (!($i in gone)) other = 1
				if (!other) next
			}
			if (held) kept = kept $0 "\n"; else print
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

# write_hosts <names>: writes in/block between our markers in /etc/hosts, or removes our block if in/block is empty. Also removes lines
# whose names are all in <names>; other lines stay unchanged. If /etc/hosts is a mount point, it cannot be replaced by a rename and is
# written in place.
write_hosts() (
	hosts=$(readlink -f "$R/etc/hosts") || exit 1
	# The kubelet's start may restore our block at the same time.
	exec 7<"${hosts%/*}" && flock -w 30 7
	[ -e "$hosts" ] || : >"$hosts"
	render_hosts "$hosts" "$1" || exit 1
	cmp -s in/hosts "$hosts" && exit 0
	if ! { cp -p "$hosts" "$hosts.sealcluster" && cat in/hosts >"$hosts.sealcluster" && sync "$hosts.sealcluster"; }; then
		rm -f "$hosts.sealcluster"
		exit 1
	fi
	if ! mv -f "$hosts.sealcluster" "$hosts" 2>/dev/null; then
		rm -f "$hosts.sealcluster"
		cat in/hosts >"$hosts" && sync "$hosts"
	fi
)
