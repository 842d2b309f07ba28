# Reboots the host a moment after this job has ended.
# Uses: shutdown leave
# Inputs: boot_id

# The boot ID keeps this job from rebooting a host again that somebody has rebooted meanwhile. The delay lets the job report its end.
if [ "$(cat "$R/proc/sys/kernel/random/boot_id")" != "$boot_id" ]; then
	echo "the host has already booted anew"
	exit 0
fi
# Newer releases of systemd would refuse the reboot, and older ones would interrupt the installation.
! shutdown_blocked || fail "rebooting: a process blocks it, such as a package manager (systemd-inhibit --list)"
leave_control_plane etcd
output=$(systemd-run -q --collect --unit=sealcluster-reboot --on-active=2 systemctl reboot 2>&1) && exit
await_restart
fail "scheduling the reboot: $output"
