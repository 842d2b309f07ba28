# Functions that protect and restart the kubelet.

# Lets only root read the kubelet's unit and configuration, and those files in which images keep the registry's password. For clusters with
# hardened defaults.
protect_node_files() {
	set --
	for file in "$R/etc/systemd/system/kubelet.service" "$R"/etc/systemd/system/kubelet.service.d/*.conf "$R/var/lib/kubelet/config.yaml" \
		"$R/etc/containerd/config.toml" "$R/etc/image-cri-shim.yaml"; do
		[ ! -f "$file" ] || set -- "$@" "$file"
	done
	[ $# -eq 0 ] || chmod 600 "$@"
}

# kubelet_reason <option of journalctl>...: prints the error with which the kubelet has ended, or else its last error or its last line. An error
# of several lines begins with `err=<`, and its other lines are indented. systemd's own lines name only the exit code.
kubelet_reason() {
	journalctl -u kubelet.service --no-pager -o cat "$@" 2>/dev/null | awk '
		/^(kubelet\.service: |St(arted|arting|opped|opping) |Failed to start kubelet|-- )/ || !NF { next }
		continued && /^[ \t]/ { sub(/^[ \t]+/, ""); fatal = fatal " " $0; next }
		{ continued = 0; is_fatal = /^(F[0-9][0-9][0-9][0-9] |Error: |panic: )/; sub(/^[IWEF][0-9][0-9][0-9][0-9] [^]]*\] /, ""); last = $0 }
		is_fatal || /"(command failed|Failed to (start (ContainerManager|cAdvisor)|run kubelet|initialize internal modules))"/ { fatal = $0; continued = /=<$/ }
		/err=/ { error = $0 }
		END { print fatal != "" ? fatal : error != "" ? error : last != "" ? last : "it printed nothing" }' | cut -c 1-700
}

# Restarts kubelet. Fails if it ends again, as with settings that it does not know. Its health port (10248) may be switched off.
restart_kubelet() {
	systemctl daemon-reload
	systemctl reset-failed kubelet.service 2>/dev/null
	output=$(systemctl restart kubelet.service 2>&1) || fail "restarting kubelet: $output"
	seconds=0
	while [ "$seconds" -lt 20 ]; do
		[ "$(systemctl show -p NRestarts --value kubelet.service)" = 0 ] || fail "kubelet does not start: $(kubelet_reason -n 400)"
		if awk '$4 == "0A" && $2 ~ /:2808$/ { found = 1 } END { exit !found }' "$R/proc/net/tcp"; then return; fi
		sleep 1
		seconds=$((seconds + 1))
	done
}
