# Reserves the cluster's ports in the kernel, so that no outgoing connection gets one. Images widen the range of outgoing ports to 1024-65535:
# a connection could then hold the port of etcd or the kubelet when that starts.
reserved=net/ipv4/ip_local_reserved_ports
reserved_file=$R/etc/sysctl.d/zz-sealcluster.conf

# Port lists from other people's configuration files, one a line. Our file comes last at boot, so it must contain them.
others_reserved() {
	for file in "$R"/usr/lib/sysctl.d/*.conf "$R"/run/sysctl.d/*.conf "$R"/etc/sysctl.d/*.conf "$R/etc/sysctl.conf"; do
		[ "$file" = "$reserved_file" ] || [ ! -r "$file" ] ||
			sed -n 's/^[ \t-]*net[./]ipv4[./]ip_local_reserved_ports[ \t]*=[ \t]*\([0-9,-]*\).*/\1/p' "$file"
	done
}

# set_reserved: writes the port lists from standard input to the kernel, which merges overlapping ranges.
set_reserved() {
	list=$(tr -s '\n' ',' | sed 's/^,//; s/,$//')
	printf '%s\n' "$list" >"$R/proc/sys/$reserved"
}

# Reserves the ports in $S/ports besides those that others reserved, now and after a reboot. A failure is only reported: the ports may be free.
reserve_ports() {
	[ -s "$S/ports" ] && [ -e "$R/proc/sys/$reserved" ] || return 0
	before=$(cat "$R/proc/sys/$reserved")
	{ printf '%s\n' "$before" && others_reserved && cat "$S/ports"; } | set_reserved && mkdir -p "${reserved_file%/*}" &&
		printf '# SealCluster: ports that no outgoing connection may use\nnet.ipv4.ip_local_reserved_ports = %s\n' \
			"$(cat "$R/proc/sys/$reserved")" >"$reserved_file.new" && sync "$reserved_file.new" && mv "$reserved_file.new" "$reserved_file" && return 0
	rm -f "$reserved_file.new"
	printf 'reserving the ports of the cluster: writing /proc/sys/%s or %s failed\n' "$reserved" "$reserved_file" >&2
}

# Reverts reserve_ports: the ports that were reserved before, and those in other people's files, stay reserved.
release_ports() {
	rm -f "$reserved_file"
	[ -s "$S/ports" ] && [ -s "$S/settings" ] && [ -e "$R/proc/sys/$reserved" ] || return 0
	{ sed -n "s|^/proc/sys/$reserved:||p" "$S/settings" && others_reserved; } | set_reserved
}
