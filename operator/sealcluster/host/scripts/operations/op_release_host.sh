# Gives up a host that another tool has set up. What that tool left is unknown, so nothing but SealCluster's own directory is removed.
# Uses: kubeadm removal timer
# Inputs: reset
remove_timer || fail "releasing the host: removing $timer.timer failed"
systemctl stop "$timer.service" 2>/dev/null # it fails if there is none
if [ -n "$reset" ]; then
	reset_kubeadm
	rm -f "$R/etc/systemd/system/kubelet.service.d/90-sealcluster-hosts.conf" # if its conversion has begun
	systemctl daemon-reload
	for path in "$(path_of kubelet)" "$(path_of containerd)" "$R/var/lib/containerd" "$R/etc/cni" "$R/var/lib/sealos"; do
		[ ! -e "$path" ] || printf '%s\n' "${path#"$R"}"
	done >out
	echo 'network interfaces and rules' >>out
fi
take_lock || fail "releasing the host: its lock is held by another process" 75
remove_own_files
release_lock
