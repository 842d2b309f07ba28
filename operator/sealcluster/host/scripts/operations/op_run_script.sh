# Runs a script of an image. What it changes in managed files is not drift.
# Uses: blame ports fingerprint kubelet images leave foreign
# Inputs: cwd joined foreign hardened ports in/command in/env

# Files of running programs can't be overwritten, so kubelet stops first. Its pods go on.
if [ -n "$joined" ]; then
	runtime=$(containerd --version 2>/dev/null)
	[ -s "$S/kubelet-version" ] || kubelet --version >"$S/kubelet-version" 2>/dev/null # an interrupted job may have replaced it
	systemctl stop kubelet.service
fi
if [ -n "$foreign" ]; then
	runtime=foreign # its pods have the former tool's /etc/hosts
	remove_foreign_installation || {
		systemctl start containerd.service kubelet.service
		fail "converting the host: removing the former installation failed"
	}
fi
before_script
in_env "$d/in/command" "$R$cwd"
rc=$?
after_script
if [ -n "$joined" ]; then
	# A kubelet of another version computes other hashes of the static pods, and would restart them all at once.
	if [ "$(kubelet --version 2>/dev/null)" != "$(cat "$S/kubelet-version")" ] || [ "$(containerd --version 2>/dev/null)" != "$runtime" ]; then
		leave_control_plane etcd
	fi
	rm -f "$S/kubelet-version" "$S/restarting"
	# Another containerd does not manage the network of the pods that the old one started: they start anew.
	if [ "$(containerd --version 2>/dev/null)" != "$runtime" ]; then
		crictl ps -q | xargs -r crictl stop --timeout 20 >/dev/null && crictl pods -q | xargs -r crictl rmp -f >/dev/null ||
			printf 'restarting pods: some could not be stopped\n'
	fi
	stop_replaced_containers || printf 'restarting containers of replaced images: some could not be stopped\n'
	[ -z "$hardened" ] || protect_node_files
	(restart_kubelet) || [ "$rc" != 0 ] || rc=1
fi
# The script may have set the reserved ports itself.
[ -z "$ports" ] || replace "$S/ports" "$ports" || printf 'writing %s failed: %s\n' "$S/ports" "$(disk_usage "$S")"
reserve_ports
# What an image's script changes is not drift: record the digests again, also after a failure. Files that the script removed are forgotten.
if [ -s "$S/managed" ]; then
	take_lock || fail "updating the list of managed files: the host's lock is held by another process" 75
	cut -c 67- "$S/managed" | (cd "${R:-/}" && cut -c 2- | tr '\n' '\000' | xargs -0 -r sha256sum 2>/dev/null) | sed 's#^.\{66\}#&/#' >in/managed &&
		cp in/managed "$S/managed.tmp" && replace_with_tmp "$S/managed" || {
		rm -f "$S/managed.tmp"
		fail "updating the list of managed files: the disk may be full: $(disk_usage "$S")"
	}
	release_lock
fi
exit "$rc"
