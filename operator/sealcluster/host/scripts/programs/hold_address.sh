# Service on control-plane hosts: holds the control plane's address while this host leads etcd and its API server answers.
# etcd has one leader, and a leader without a quorum steps down within its election timeout (1 s). So there is one holder, and no other election.
# A leader whose disk hangs does not step down by itself, but it cannot answer reads either: it no longer renews the address.
# The address has a lifetime: if the processes of this host hang, the kernel removes it.
# Uses: etcd address
# Inputs: R address port
lifetime=10
# Failed checks of the API server in a row after which another host takes over.
patience=2
# More checks if the leadership has come back to a host without a link: no host may have one, and each move holds up etcd.
round_trip_pause=30

# etcd_says <path> <pattern>: does a line of this answer of the host's etcd match? Code 124: etcd does not answer in time.
# shellcheck disable=SC2016 # bash expands the words in single quotes, not this shell
etcd_says() {
	timeout 2 bash -c 'exec 3<>/dev/tcp/127.0.0.1/2381 && printf "GET %s HTTP/1.0\r\n\r\n" "$0" >&3 && exec grep -q -e "$1" <&3' "$1" "$2" 2>/dev/null
}

# leads: is this host etcd's leader, and does a quorum still answer it? A full etcd (NOSPACE) can be read, so it counts.
leads() {
	etcd_says /metrics '^etcd_server_is_leader 1$' && etcd_says '/health?exclude=NOSPACE' '"health":"true"'
}

# serves <address>: is the API server there ready? Without curl: does it accept connections? Its certificate does not matter for that.
# shellcheck disable=SC2016 # bash expands the words in single quotes, not this shell
serves() {
	pki=$R/etc/kubernetes/pki
	if command -v curl >/dev/null 2>&1; then
		curl -q -s -f -k -o /dev/null --noproxy '*' --max-time 2 --cert "$pki/apiserver-kubelet-client.crt" \
			--key "$pki/apiserver-kubelet-client.key" "https://$1:$port/readyz"
	else
		timeout 2 bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$1" "$port" 2>/dev/null
	fi
}

# own_server: where this host's API server listens.
own_server() {
	bound=$(sed -n 's/^ *- --bind-address=//p' "$R/etc/kubernetes/manifests/kube-apiserver.yaml" 2>/dev/null | tail -n 1)
	case $bound in
	'' | 0.0.0.0 | *:*) echo 127.0.0.1 ;;
	*) printf '%s\n' "$bound" ;;
	esac
}

# connected: can the network reach this host at the address? etcd may run on another link, and go on leading.
connected() {
	device=$(address_device)
	[ -n "$device" ] && ip -o link show dev "$device" | grep -v NO-CARRIER | grep -q LOWER_UP
}

# foreign: does a server that is not of this cluster answer at the address? Code 60: our certificate authority has not signed its certificate.
# Whoever took the address then would take it away from another cluster, every second.
foreign() {
	curl -q -s -o /dev/null --noproxy '*' --connect-timeout 0.3 --max-time 1 --cacert "$R/etc/kubernetes/pki/ca.crt" \
		--resolve "kubernetes:$port:$address" "https://kubernetes:$port/readyz" 2>/dev/null
	[ $? = 60 ]
}

# may_hold: is this host the right place for the address? Says once why not.
may_hold() {
	why=''
	if ! connected; then
		why='its link is down'
	elif [ "$held" != yes ] && foreign; then
		why='a server of another cluster answers there'
	fi
	[ "$why" = "$told" ] || [ -z "$why" ] || printf 'not holding %s: %s\n' "$address" "$why"
	told=$why
	[ -z "$why" ]
}

# hold: takes the address or renews its lifetime, and tells the neighbours. They are told each time, because a machine that had the address
# before and did not notice its end may have told them otherwise.
hold() {
	[ "$held" = yes ] || held=unknown # If the service is stopped from here on, the address must be removed.
	ip addr replace "$address" peer "$address_peer/32" dev "$device" valid_lft "$lifetime" preferred_lft "$lifetime" || return
	ip neigh del "$address_peer" dev "$device" 2>/dev/null
	bash -c 'echo >"/dev/udp/$0/9"' "$address_peer" 2>/dev/null
	[ "$held" = yes ] || printf 'holding %s on %s\n' "$address" "$device"
	held=yes
}

release() {
	[ "$held" != no ] || return 0
	ip -4 addr flush to "$address" 2>/dev/null
	[ "$held" != yes ] || printf 'released %s\n' "$address"
	held=no
}

# others <container>: ID and address of the other voting members, beginning after this host. So the leadership goes round until a host keeps it.
others() {
	etcdctl_in "$1" member list 2>/dev/null | tr -d , | {
		earlier='' later='' passed=''
		while read -r member _ _ _ url learner; do
			other=${url#https://}
			other=${other%:*}
			if [ -n "$(ip -4 addr show to "$other")" ]; then
				passed=yes
			elif [ "$learner" = false ] && [ -n "$passed" ]; then
				later="$later$member $other\n"
			elif [ "$learner" = false ]; then
				earlier="$earlier$member $other\n"
			fi
		done
		printf '%b' "$later$earlier"
	}
}

# hand_over: makes another host etcd's leader, whose API server is ready. Fails if there is none.
hand_over() {
	container=$(running_container etcd) && [ -n "$container" ] || return
	ready=$(others "$container" | while read -r member other; do
		if serves "$other"; then
			printf '%s\n' "$member"
			break
		fi
	done)
	[ -n "$ready" ] && etcdctl_in "$container" move-leader "$ready"
}

trap release EXIT
trap 'exit 0' TERM INT
held=unknown
failed=0
told=''
pause=0
while :; do
	leads
	case $? in
	0)
		if may_hold; then hold; else release; fi
		if connected && serves "$(own_server)"; then failed=0; else failed=$((failed + 1)); fi
		if [ "$failed" -ge $((patience + pause)) ]; then
			# If no other API server is ready, the address stays: this one may still answer some requests.
			hand_over && release && { connected || pause=$round_trip_pause; }
			failed=0
		fi
		;;
	124) ;; # Nobody can tell. Unless etcd answers soon, the address ends by itself.
	*)
		release
		failed=0
		;;
	esac
	[ "$pause" = 0 ] || ! connected || pause=0
	sleep 1
done
