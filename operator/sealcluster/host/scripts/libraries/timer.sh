# The systemd timer that takes snapshots of etcd between commands.
timer=sealcluster-snapshot

# remove_timer: a snapshot that is being taken goes on to its end.
remove_timer() {
	[ -e "$R/etc/systemd/system/$timer.timer" ] || [ -e "$R/etc/systemd/system/$timer.service" ] || return 0
	systemctl disable -q --now "$timer.timer"
	rm -f "$R/etc/systemd/system/$timer.timer" "$R/etc/systemd/system/$timer.service" "$S/$timer.sh" || return 1
	systemctl daemon-reload
	systemctl reset-failed "$timer.service" 2>/dev/null # it fails if the service has not
	! systemctl is-active -q "$timer.timer"
}
