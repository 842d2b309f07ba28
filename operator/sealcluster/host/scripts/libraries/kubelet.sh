# Functions that protect and restart the kubelet.

# Lets only root read the kubelet's unit and configuration, and those files in which images keep the registry's password. For clusters with
# hardened defaults.
protect_node_files() {
	for file in "$R/etc/systemd/system/kubelet.service" "$R"/etc/systemd/system/kubelet.service.d/*.conf "$R/var/lib/kubelet/config.yaml" \
		"$R/etc/containerd/config.toml" "$R/etc/image-cri-shim.yaml"; do
		[ ! -f "$file" ] || chmod 600 "$file"
	done
}

# Restarts kubelet. Fails if it ends again, as with settings that it does not know. Its health port (10248) may be switched off.
restart_kubelet() {
	systemctl daemon-reload
	systemctl reset-failed kubelet.service 2>/dev/null
	output=$(systemctl restart kubelet.service 2>&1) || fail "restarting kubelet: $output"
	seconds=0
	while [ "$seconds" -lt 20 ]; do
		[ "$(systemctl show -p NRestarts --value kubelet.service)" = 0 ] ||
			fail "kubelet does not start: $(journalctl -u kubelet -n 50 --no-pager -o cat 2>/dev/null | grep -i -E 'err=|failed|unknown' | tail -n 1 | cut -c 1-500)"
		if awk '$4 == "0A" && $2 ~ /:2808$/ { found = 1 } END { exit !found }' "$R/proc/net/tcp"; then return; fi
		sleep 1
		seconds=$((seconds + 1))
	done
}
