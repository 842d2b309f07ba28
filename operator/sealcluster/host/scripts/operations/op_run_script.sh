# Runs a script of an image. What it changes in managed files is not drift.
# Uses: digests blame ports fingerprint kubelet images leave foreign image_scripts
# Inputs: cwd joined foreign node hardened ports in/command in/env

# Another containerd does not manage the network of the pods that the old one started: they start anew.
restart_all_pods() {
	pods_restarted=1
	crictl ps -q | xargs -r crictl stop --timeout 20 >/dev/null && crictl pods -q | xargs -r crictl rmp -f >/dev/null ||
		printf 'restarting pods: some could not be stopped\n'
}

# Starts kubelet after the script. `runtime` is the version of containerd from before.
resume_node() {
	# A kubelet of another version computes other hashes of the static pods, and would restart them all at once.
	if [ "$(kubelet --version 2>/dev/null)" != "$(cat "$S/kubelet-version")" ] || [ "$(containerd --version 2>/dev/null)" != "$runtime" ]; then
		leave_control_plane etcd
	fi
	rm -f "$S/kubelet-version" "$S/restarting"
	[ "$(containerd --version 2>/dev/null)" = "$runtime" ] || restart_all_pods
	stop_replaced_containers || printf 'restarting containers of replaced images: some could not be stopped\n'
	[ -z "$hardened" ] || protect_node_files
	(restart_kubelet)
}

# Succeeds once the kubelet that was just started has reported its Node Ready. Its report has the time of this host's clock.
node_works() {
	[ -n "$node" ] || return 0
	ready='.status.conditions[?(@.type=="Ready")]' deadline=$((started + 300))
	while [ "$(date +%s)" -lt "$deadline" ]; do
		said=$(kubectl --kubeconfig "$R/etc/kubernetes/kubelet.conf" --cache-dir /dev/null --request-timeout 5s get node "$node" \
			-o "jsonpath={$ready.status} {$ready.lastHeartbeatTime} {$ready.message}" 2>&1)
		case $said in
		'True '*) [ "$(date -d "$(printf '%s' "$said" | cut -d ' ' -f 2)" +%s)" -lt "$started" ] || return 0 ;;
		esac
		sleep 2
	done
	printf 'its Node is not Ready after 5 minutes: %s\n' "$said"
	return 1
}

# Replaces another tool's installation by the image's. Fails as soon as a step does.
convert() {
	runtime=foreign # its pods have the former tool's /etc/hosts
	set_former_aside && in_env "$d/in/command" "$R$cwd" || return
	started=$(date +%s)
	resume_node && node_works || return
	if [ -n "$(foreign_packages)" ]; then
		remove_packages && in_env "$d/in/command" "$R$cwd" && (restart_kubelet) || return
	fi
	remove_foreign_services
}

# Prints nothing if it succeeds, so that the log ends with the cause.
go_back() {
	rm -f "$S/kubelet-version"
	return_to_former "$R$cwd" || fail "converting the host failed, and so did the return to the former installation: its files are in $S/former"
	[ -z "$pods_restarted" ] || { leave_control_plane etcd && rm -f "$S/restarting" && restart_all_pods; }
	restart_kubelet
}

store_managed() {
	cmp -s in/managed "$S/managed" && return
	cp in/managed "$S/managed.tmp" && replace_with_tmp "$S/managed"
}

pods_restarted=''
correct_scripts "$R$cwd"
if [ -n "$foreign" ]; then
	said=$(purge_packages --dry-run 2>&1) || fail "converting the host: its packages cannot be removed: $said"
fi
# Files of running programs can't be overwritten, so kubelet stops first. Its pods go on.
if [ -n "$joined" ]; then
	runtime=$(containerd --version 2>/dev/null)
	[ -s "$S/kubelet-version" ] || kubelet --version >"$S/kubelet-version" 2>/dev/null # an interrupted job may have replaced it
	systemctl stop kubelet.service
fi
before_script
if [ -n "$foreign" ]; then convert; else in_env "$d/in/command" "$R$cwd"; fi
rc=$?
after_script
if [ -n "$foreign" ]; then
	[ "$rc" = 0 ] || go_back
elif [ -n "$joined" ]; then
	resume_node || [ "$rc" != 0 ] || rc=1
fi
# The script may have set the reserved ports itself.
[ -z "$ports" ] || replace "$S/ports" "$ports" || printf 'writing %s failed: %s\n' "$S/ports" "$(disk_usage "$S")"
reserve_ports
# What an image's script changes is not drift: record the digests again, also after a failure. Files that the script removed are forgotten.
if [ -s "$S/managed" ]; then
	take_lock || fail "updating the list of managed files: the host's lock is held by another process" 75
	cut -c 68- "$S/managed" | (cd "${R:-/}" && print_listed_digests 2>/dev/null) | sed 's#^.\{66\}#&/#' >in/managed &&
		store_managed || {
		rm -f "$S/managed.tmp"
		fail "updating the list of managed files: the disk may be full: $(disk_usage "$S")"
	}
	release_lock
fi
exit "$rc"
