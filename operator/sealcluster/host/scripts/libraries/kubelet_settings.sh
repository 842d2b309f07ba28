# Changes the kubelet's settings, and takes them back if it does not start with them.
# Uses: kubelet api_server_files

# Until a kubelet has started with new settings, this directory has the former ones: `config.yaml`, the host's `patches`, and the ConfigMap
# that the cluster had `stored`. `states` exists from the start of the change, and names the files that differ between the two.
# `flags` and `registration` are there only from the moment at which these change.
former_kubelet=$S/kubelet-former
kubelet_config=$R/var/lib/kubelet/config.yaml
kubelet_flags=$R/var/lib/kubelet/kubeadm-flags.env

# Keeps the settings with which the kubelet runs, unless an earlier job has done so.
keep_kubelet_settings() {
	[ ! -d "$former_kubelet" ] && [ -e "$kubelet_config" ] || return 0
	keeping=$former_kubelet.new
	rm -rf "$keeping" && mkdir "$keeping" && cp -p "$kubelet_config" "$keeping/" &&
		{ [ ! -d "$S/patches" ] || cp -R -p "$S/patches" "$keeping/"; } && flush_tree "$keeping" && mv "$keeping" "$former_kubelet" && sync "$S" ||
		fail "keeping the kubelet's settings failed: $(disk_usage "$S")"
}

# Keeps the kubelet's flags, and the note of those that are from the spec. An empty note stands for none.
keep_kubelet_flags() {
	[ -d "$former_kubelet" ] || return 0
	{ [ ! -e "$S/registration" ] || cat "$S/registration"; } >"$former_kubelet/registration" && cp -p "$kubelet_flags" "$former_kubelet/flags.new" &&
		flush_tree "$former_kubelet" && mv "$former_kubelet/flags.new" "$former_kubelet/flags" && sync "$former_kubelet" ||
		fail "keeping the kubelet's flags failed: $(disk_usage "$S")"
}

# Their copy then goes, because an upgrade may change the file before the rest of the former settings is needed.
put_former_kubelet_flags() {
	[ -e "$former_kubelet/flags" ] || return 0
	cp "$former_kubelet/registration" "$S/registration" && cp -p "$former_kubelet/flags" "$kubelet_flags.new" &&
		sync "$S/registration" "$kubelet_flags.new" && mv "$kubelet_flags.new" "$kubelet_flags" && sync "${kubelet_flags%/*}" &&
		rm "$former_kubelet/flags" && sync "$former_kubelet"
}

# A power cut may have left settings with which the kubelet does not start. Those that an upgrade has written stay unless it crashes with them.
undo_interrupted_kubelet_change() {
	[ -d "$former_kubelet" ] || return 0
	[ -e "$former_kubelet/flags" ] || ! cmp -s "$former_kubelet/config.yaml" "$kubelet_config" || return 0
	[ -e "$former_kubelet/states" ] || [ "$(systemctl show -p NRestarts --value kubelet.service)" -gt 0 ] 2>/dev/null || return 0
	put_former_kubelet_config
	systemctl restart kubelet.service
	[ ! -e "$R/etc/kubernetes/manifests/kube-apiserver.yaml" ] || : >"$S/restarting"
}

# begin_kubelet_change <files of the CPU and memory managers>
begin_kubelet_change() {
	undo_interrupted_kubelet_change
	keep_kubelet_settings
	[ -d "$former_kubelet" ] || return 0
	printf '%s\n' "$1" >"$former_kubelet/states" && sync "$former_kubelet/states" || fail "keeping the kubelet's settings failed: $(disk_usage "$S")"
}

# Keeps the ConfigMap from which hosts get the kubelet's settings when they join or are upgraded. Up to v1.23, its name has the version.
keep_stored_kubelet_settings() {
	[ -d "$former_kubelet" ] && [ ! -e "$former_kubelet/stored" ] || return 0
	in_kube_system get configmap kubelet-config kubelet-config-1.23 --ignore-not-found -o yaml >in/kubelet-stored ||
		fail "changing settings: reading the ConfigMap kubelet-config failed"
	sed '/^    \(resourceVersion\|uid\): /d' in/kubelet-stored >in/kubelet-kept && sync in/kubelet-kept && mv in/kubelet-kept "$former_kubelet/stored" ||
		fail "keeping the kubelet's settings failed: $(disk_usage "$S")"
}

# The CPU and memory managers refuse a file from another policy. A running kubelet would write it again.
delete_manager_states() {
	[ -e "$former_kubelet/states" ] || return 0
	read -r outdated_states <"$former_kubelet/states"
	[ -n "$outdated_states" ] || return 0
	systemctl stop kubelet.service
	for state_file in $outdated_states; do
		rm -f "$R/var/lib/kubelet/$state_file"
	done
}

put_former_kubelet_patches() {
	rm -rf "$S/patches" && { [ ! -d "$former_kubelet/patches" ] || { cp -R -p "$former_kubelet/patches" "$S/" && flush_tree "$S/patches"; }; }
}

# Ends a change before kubeadm has written anything. The former settings are still needed if an upgrade or an interrupted job has replaced them.
cancel_kubelet_change() {
	[ -d "$former_kubelet" ] || return 0
	put_former_kubelet_patches || fail "restoring the kubelet's settings failed: $(disk_usage "$S")"
	[ -e "$former_kubelet/stored" ] || ! cmp -s "$former_kubelet/config.yaml" "$kubelet_config" || forget_former_kubelet_settings
}

put_former_kubelet_config() {
	delete_manager_states
	put_former_kubelet_patches && put_former_kubelet_flags &&
		cp -p "$former_kubelet/config.yaml" "$kubelet_config.new" && sync "$kubelet_config.new" && mv "$kubelet_config.new" "$kubelet_config" ||
		fail "restoring the kubelet's settings failed: $(disk_usage "$R/var/lib/kubelet")"
}

# Restarts the kubelet, and waits for the end of its start. Otherwise prints why it does not start, and fails.
# Its health port opens before the CPU and memory managers and the reservations are checked. The socket for device plugins is made after them.
start_kubelet_fully() {
	systemctl stop kubelet.service
	: >in/kubelet-stopped
	kubelet_stopped=$(date +%s.%6N)
	systemctl daemon-reload
	systemctl reset-failed kubelet.service 2>/dev/null
	systemctl restart kubelet.service 2>&1 || return 1
	good_looks=0
	for _ in $(seq 120); do
		sleep 1
		if [ "$(systemctl show -p NRestarts --value kubelet.service)" != 0 ] || [ "$(systemctl show -p SubState --value kubelet.service)" = auto-restart ]; then
			kubelet_reason --since "@$kubelet_stopped"
			return 1
		fi
		[ -z "$(find "$R/var/lib/kubelet/device-plugins/kubelet.sock" -newer in/kubelet-stopped 2>/dev/null)" ] || good_looks=$((good_looks + 1))
		[ "$good_looks" -lt 2 ] || return 0
	done
	printf 'its start has not ended after 2 minutes: %s\n' "$(kubelet_reason --since "@$kubelet_stopped")"
	return 1
}

# A kubelet starts without its file of name servers, but then starts no pod. Prints that and fails. Its flag wins over its field.
has_resolver() {
	resolver=$({ sed -n 's/^resolvConf: //p' "$kubelet_config"; sed -n 's/.*--resolv[-_]conf=\([^ "]*\).*/\1/p' "$kubelet_flags"; } 2>/dev/null | tail -n 1)
	case $resolver in /*) [ -r "$R$resolver" ] || { printf '%s is missing, which it needs for the name servers of pods\n' "$resolver" && return 1; } ;; esac
}

# Starts the kubelet with the settings that kubeadm has written. If it refuses them and runs with the former ones, ends the job with 78.
end_kubelet_change() {
	if [ ! -d "$former_kubelet" ]; then
		restart_kubelet
		return
	fi
	delete_manager_states
	if refusal=$(has_resolver && start_kubelet_fully); then
		sync "$kubelet_config" && forget_former_kubelet_settings
		return
	fi
	put_former_kubelet_config
	second_refusal=$(start_kubelet_fully) || fail "kubelet does not start: $refusal; nor does it with its former settings: $second_refusal"
	if [ -s "$former_kubelet/stored" ]; then
		in_kube_system replace -f "$former_kubelet/stored" >/dev/null || fail "kubelet does not start: $refusal; restoring the ConfigMap kubelet-config failed"
	fi
	forget_former_kubelet_settings
	fail "kubelet does not start: $refusal" 78
}

# The directory goes in one step, because half of it would be put back one day.
forget_former_kubelet_settings() {
	[ -d "$former_kubelet" ] || return 0
	rm -rf "$former_kubelet.new" && mv "$former_kubelet" "$former_kubelet.new" && rm -rf "$former_kubelet.new" && sync "$S"
}
