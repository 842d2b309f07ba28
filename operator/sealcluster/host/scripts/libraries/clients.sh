# Functions for the clients of the API on this host. They keep a connection for as long as it lasts, whatever /etc/hosts says by then.
# Uses: kubelet etcd

# is_bound <program> <address>: is the program connected to an API server on another host, and not through this address?
is_bound() {
	api_port=$(sed -n 's/^ *server: .*:\([0-9]*\)\/*$/\1/p' "$R/etc/kubernetes/kubelet.conf" 2>/dev/null) && number "$api_port" || return 1
	sockets=$(grep -l -s -x -e "$1" "$R"/proc/[0-9]*/comm | while read -r comm; do
		find "${comm%comm}fd" -lname 'socket:*' -printf '%l' 2>/dev/null
	done)
	# The kernel prints an address in hexadecimal, with its last byte first.
	awk -v sockets="$sockets" -v address="$2" -v port="$api_port" '
		BEGIN { split(address, byte, "."); right = sprintf("%02X%02X%02X%02X", byte[4], byte[3], byte[2], byte[1]) }
		{ split($2, near, ":"); split($3, far, ":") }
		$4 == "01" && far[2] == sprintf("%04X", port) && far[1] != right && far[1] != near[1] && index(sockets, "[" $10 "]") { bound = 1 }
		END { exit !bound }' "$R/proc/net/tcp"
}

# reconnect_clients <address>: restarts kube-proxy and kubelet if they are bound to another host. Their pods and rules stay.
reconnect_clients() {
	if is_bound kube-proxy "$1" && proxy=$(running_container kube-proxy) && [ -n "$proxy" ]; then
		crictl stop --timeout 2 "$proxy" >/dev/null || printf 'kube-proxy keeps its connection: it cannot be restarted\n'
	fi
	! is_bound kubelet "$1" || restart_kubelet
}
