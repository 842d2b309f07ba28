# Observes and restarts the registry that takes pushes.

# push_address <port>: prints `loopback` if only that address has this port, `any` if another one has, or nothing.
push_address() {
	cat "$R/proc/net/tcp" "$R/proc/net/tcp6" 2>/dev/null | awk -v port="$(printf '%04X' "$1")" '
		$4 == "0A" && $2 ~ ":" port "$" { found = ($2 == "0100007F:" port && found != "any") ? "loopback" : "any" }
		END { printf "%s", found }'
}

# restart_registry <port>: restarts it if it listens, and waits until it does so again.
restart_registry() {
	[ -n "$(push_address "$1")" ] || return 0
	output=$(systemctl try-restart registry.service 2>&1) || fail "$doing: restarting registry.service: $output" 69
	seconds=0
	until [ -n "$(push_address "$1")" ]; do
		[ "$seconds" -lt 60 ] || fail "$doing: registry.service does not listen after its restart" 69
		sleep 1
		seconds=$((seconds + 1))
	done
}
