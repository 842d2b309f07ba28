# Reserves the cluster's ports in the kernel, so that no outgoing connection gets one. Images widen the range of outgoing ports to 1024-65535:
# a connection could then hold the port of etcd or the kubelet when that starts.
reserved=net/ipv4/ip_local_reserved_ports
reserved_file=$R/etc/sysctl.d/zz-sealcluster.conf

# Port lists from other people's configuration files, one a line. Our file comes last at boot, so it must contain them.
others_reserved() {
	set --
	for file in "$R"/usr/lib/sysctl.d/*.conf "$R"/run/sysctl.d/*.conf "$R"/etc/sysctl.d/*.conf "$R/etc/sysctl.conf"; do
		[ "$file" = "$reserved_file" ] || [ ! -f "$file" ] || set -- "$@" "$file"
	done
	[ $# -eq 0 ] || sed -n 's/^[ \t-]*net[./]ipv4[./]ip_local_reserved_ports[ \t]*=[ \t]*\([0-9,-]*\).*/\1/p' "$@"
}

# set_reserved <port lists as words>: writes them to the kernel, which merges overlapping ranges.
set_reserved() {
	list=''
	for ranges in $1; do list=${list:+$list,}${ranges%,}; done
	printf '%s\n' "$list" >"$R/proc/sys/$reserved"
}

# Writes the kernel's list to our file, unless that has it.
keep_reserved() {
	list=$(exec cat "$R/proc/sys/$reserved") || return 1
	content="# SealCluster: ports that no outgoing connection may use${newline}net.ipv4.ip_local_reserved_ports = $list"
	[ ! -f "$reserved_file" ] || [ "$(print_lines "$reserved_file")" != "$content" ] || return 0
	mkdir -p "${reserved_file%/*}" && printf '%s\n' "$content" >"$reserved_file.new" && sync "$reserved_file.new" && mv "$reserved_file.new" "$reserved_file"
}

# Reserves the ports in $S/ports besides those that others reserved, now and after a reboot. A failure is only reported: the ports may be free.
reserve_ports() {
	[ -s "$S/ports" ] && [ -e "$R/proc/sys/$reserved" ] || return 0
	read -r our_ports <"$S/ports"
	set_reserved "$(exec cat "$R/proc/sys/$reserved") $(others_reserved) $our_ports" && keep_reserved && return 0
	rm -f "$reserved_file.new"
	printf 'reserving the ports of the cluster: writing /proc/sys/%s or %s failed\n' "$reserved" "$reserved_file" >&2
}

# Reverts reserve_ports: the ports that were reserved before, and those in other people's files, stay reserved.
release_ports() {
	rm -f "$reserved_file"
	[ -s "$S/ports" ] && [ -s "$S/settings" ] && [ -e "$R/proc/sys/$reserved" ] || return 0
	set_reserved "$(sed -n "s|^/proc/sys/$reserved:||p" "$S/settings") $(others_reserved)"
}
