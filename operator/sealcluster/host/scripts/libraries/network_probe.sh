# Probes the pod network with bash's /dev/tcp and /dev/udp: from the host, and then from the network namespaces of its pods. The programs are the
# host's, so nothing runs in a container. Each probe sets `outcome` to one of core/network_facts.py.
# Uses: pod_sandboxes

# The network namespace in which probes start; empty for the host's own.
netns=''

# tcp_answers <address> <port> [or-refuses]: is a connection accepted? The kernel repeats a lost SYN within the time limit.
tcp_answers() {
	# shellcheck disable=SC2016 # bash expands them, not this shell
	said=$(LC_ALL=C exec timeout 2 ${netns:+nsenter "--net=$netns"} bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$1" "$2" 2>&1) && return
	[ -n "${3-}" ] && is_refusal "$said"
}

is_refusal() {
	[ "${1#*Connection refused}" != "$1" ]
}

# value_of <name> <output of ip>: sets `value` to the word after the first such name.
value_of() {
	value=''
	case $2 in *" $1 "*) value=${2#*" $1 "} && value=${value#lock } && value=${value%%[[:space:]]*} ;; esac
}

# udp_refused <address> <bytes>: does one datagram of this size bring back "port unreachable"? That proves that it has arrived.
# Only the wait for the answer has a time limit: on an overloaded host, starting the programs can take longer than that.
udp_refused() {
	# shellcheck disable=SC2016 # bash expands them, not this shell
	is_refusal "$(LC_ALL=C exec bash -c 'exec 3<>"/dev/udp/$0/9" && dd if=/dev/zero bs="$1" count=1 >&3 && read -r -t 1.2 -n 1 <&3' "$1" "$2" 2>&1)"
}

# probe_pod <address>. A refusal is an answer too, so the closed port 9 needs no server and fills no log.
probe_pod() {
	route=$(exec ip -4 route get fibmatch "$1" 2>/dev/null)
	case $route in
	'' | default*) # outside of the cluster, the address may be somebody else's
		outcome=unrouted
		return
		;;
	esac
	if ! tcp_answers "$1" 9 or-refuses; then
		outcome=silent
		return
	fi
	value_of dev "$route" && device=$value
	value_of mtu "$route"
	[ -n "$value" ] || value_of mtu "$(exec ip -o link show dev "$device" 2>/dev/null)"
	mtu=$value
	number "$mtu" || mtu=576
	# Kernels send one "port unreachable" a second, and firewalls may drop them all. So only an answer to a small datagram, after two
	# large ones without any, shows that size is the cause. 28 bytes are the headers.
	if udp_refused "$1" $((mtu - 28)) || udp_refused "$1" $((mtu - 28)) || ! udp_refused "$1" 1; then
		outcome=answered
	else
		outcome=only-small
	fi
}

# probe_service <address>. Each attempt may lead to another API server, and one of them may be restarting.
probe_service() {
	if tcp_answers "$1" 443 || tcp_answers "$1" 443; then outcome=answered; else outcome=silent; fi
}

# probe_canary <address> <ports>: does any of them answer? Each gets two attempts, like any Service.
probe_canary() {
	for port in $2 $2; do
		tcp_answers "$1" "$port" && outcome=answered && return
	done
	outcome=silent
}

# ask_dns <address> <bytes of the query as decimal numbers>: sets `resolved` to 1 for an answer with an address, and to 0 for another one. Fails without any.
ask_dns() {
	# awk sends the query as one datagram. bash's printf and the Rust coreutils would end one at each byte that is a line feed.
	send='BEGIN { for (i = 1; i <= split(query, bytes); i++) printf "%c", bytes[i] + 0 }'
	# shellcheck disable=SC2016 # bash expands them, not this shell
	header=$(LC_ALL=C ${netns:+nsenter "--net=$netns"} bash -c \
		'exec 3<>"/dev/udp/$0/53" && awk -v query="$1" "$2" >&3 && timeout 1.2 dd bs=512 count=1 <&3' "$1" "$2" "$send" 2>/dev/null | od -A n -t u1 -N 8)
	# The low half of the fourth byte is the error code. The seventh and the eighth count the answers.
	# shellcheck disable=SC2086 # the bytes are words
	set -- $header
	[ $# -eq 8 ] && resolved=$(($4 % 16 == 0 && $7 + $8 > 0))
}

# probe_dns <address> <query>
probe_dns() {
	outcome=silent
	for _ in 1 2 3; do
		ask_dns "$1" "$2" || continue
		case $resolved in
		1) outcome=answered && break ;;
		0) outcome=wrong ;;
		esac
	done
}

# probe_from_pods <kind> <address> <query>: does anything come back to one of $senders? The host has checked what the answer says.
probe_from_pods() {
	for netns in $senders; do
		case $1 in
		pod) tcp_answers "$2" 9 or-refuses ;;
		service) tcp_answers "$2" 443 or-refuses ;;
		dns) ask_dns "$2" "$3" ;;
		esac && outcome=answered && return
	done
	outcome=silent
}

# Prints "kube-proxy <its last error>", if it has logged one lately.
show_proxy_error() {
	container=$(timeout 2 crictl ps -q --name '^kube-proxy$' --label io.kubernetes.pod.namespace=kube-system) && [ -n "$container" ] || return 0
	timeout 2 crictl logs --since 5m --tail 200 "${container%%[!0-9a-z]*}" 2>&1 | sed -n 's/^E[0-9]\{4\} /kube-proxy &/p' | tail -n 1 | cut -c 1-1000
}

# probe_address <kind> <address> <query>. Pods try only what the host reaches, so their silence points to the way through the host.
probe_address() {
	case $1 in
	pod) probe_pod "$2" ;;
	service) probe_service "$2" ;;
	dns) probe_dns "$2" "$3" ;;
	canary)
		probe_canary "$2" "$3"
		[ "$outcome" = answered ] || show_proxy_error 2>/dev/null
		senders='' # pods get the rules that their host has
		;;
	esac
	printf '%s %s\n' "$2" "$outcome"
	[ "$outcome" = answered ] && [ -n "$senders" ] || return 0
	probe_from_pods "$@"
	printf 'from-pod %s %s\n' "$2" "$outcome"
}

# probe_network: reads the line "avoid <namespace>...", then lines "<pod|service|dns|canary> <address> [query or ports]", and probes these side by side.
# Prints "<address> <outcome>", "from-pod <address> <outcome>", "forwarding off" and "missing <program or file>".
probe_network() {
	read -r _ avoided
	sandboxes=$(pod_sandboxes)
	choose_senders "$avoided" "$sandboxes"
	while read -r kind address query; do
		probe_address "$kind" "$address" "$query" &
	done
	if [ -n "$sandboxes" ] && [ "$(cat "$R/proc/sys/net/ipv4/ip_forward")" = 0 ]; then echo 'forwarding off'; fi
	for lacking in $(missing_for_new_pods); do printf 'missing %s\n' "$lacking"; done
	wait
}
