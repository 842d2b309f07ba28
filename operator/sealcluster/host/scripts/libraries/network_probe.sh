# Probes the pod network from the host itself, with bash's /dev/tcp and /dev/udp. Each function prints an outcome of core/network_facts.py.

# tcp_answers <address> <port> <pattern>: does the result of a connection match? The kernel repeats a lost SYN within the time limit.
tcp_answers() {
	# shellcheck disable=SC2016 # bash expands them, not this shell
	LC_ALL=C timeout 2 bash -c 'exec 3<>"/dev/tcp/$0/$1" && echo open' "$1" "$2" 2>&1 | grep -q -E "$3"
}

# udp_refused <address> <bytes>: does one datagram of this size bring back "port unreachable"? That proves that it has arrived.
# Only the wait for the answer has a time limit: on an overloaded host, starting the programs can take longer than that.
udp_refused() {
	# shellcheck disable=SC2016 # bash expands them, not this shell
	LC_ALL=C bash -c 'exec 3<>"/dev/udp/$0/9" && dd if=/dev/zero bs="$1" count=1 >&3 && read -r -t 1.2 -n 1 <&3' "$1" "$2" 2>&1 |
		grep -q 'Connection refused'
}

# probe_pod <address>. A refusal is an answer too, so the closed port 9 needs no server and fills no log.
probe_pod() {
	route=$(ip -4 route get fibmatch "$1" 2>/dev/null)
	case $route in
	'' | default*) # outside of the cluster, the address may be somebody else's
		echo unrouted
		return
		;;
	esac
	if ! tcp_answers "$1" 9 '^open$|Connection refused'; then
		echo silent
		return
	fi
	mtu=$(printf '%s\n' "$route" | sed -n 's/.* mtu \(lock \)\{0,1\}\([0-9]*\).*/\2/p' | head -n 1)
	device=$(printf '%s\n' "$route" | sed -n 's/.* dev \([^ ]*\).*/\1/p' | head -n 1)
	[ -n "$mtu" ] || mtu=$(ip -o link show dev "$device" 2>/dev/null | sed -n 's/.* mtu \([0-9]*\).*/\1/p')
	number "$mtu" || mtu=576
	# Kernels send one "port unreachable" a second, and firewalls may drop them all. So only an answer to a small datagram, after two
	# large ones without any, shows that size is the cause. 28 bytes are the headers.
	if udp_refused "$1" $((mtu - 28)) || udp_refused "$1" $((mtu - 28)) || ! udp_refused "$1" 1; then
		echo answered
	else
		echo only-small
	fi
}

# probe_service <address>. Each attempt may lead to another API server, and one of them may be restarting.
probe_service() {
	if tcp_answers "$1" 443 '^open$' || tcp_answers "$1" 443 '^open$'; then echo answered; else echo silent; fi
}

# probe_dns <address> <bytes of the query as decimal numbers>
probe_dns() {
	outcome=silent
	# awk sends the query as one datagram. bash's printf and the Rust coreutils would end one at each byte that is a line feed.
	send='BEGIN { for (i = 1; i <= split(query, bytes); i++) printf "%c", bytes[i] + 0 }'
	for _ in 1 2 3; do
		# shellcheck disable=SC2016 # bash expands them, not this shell
		header=$(LC_ALL=C bash -c 'exec 3<>"/dev/udp/$0/53" && awk -v query="$1" "$2" >&3 && timeout 1.2 dd bs=512 count=1 <&3' \
			"$1" "$2" "$send" 2>/dev/null | od -A n -t u1 -N 8)
		# The low half of the fourth byte is the error code. The seventh and the eighth count the answers.
		case $(printf '%s\n' "$header" | awk 'NF == 8 { print ($4 % 16 == 0 && $7 + $8 > 0) }') in
		1) outcome=answered && break ;;
		0) outcome=wrong ;;
		esac
	done
	echo "$outcome"
}

# probe_network: reads lines "<pod|service|dns> <address> [query]", probes them side by side, and prints "<address> <outcome>" for each.
probe_network() {
	while read -r kind address query; do
		case $kind in
		pod) printf '%s %s\n' "$address" "$(probe_pod "$address")" & ;;
		service) printf '%s %s\n' "$address" "$(probe_service "$address")" & ;;
		dns) printf '%s %s\n' "$address" "$(probe_dns "$address" "$query")" & ;;
		esac
	done
	wait
}
