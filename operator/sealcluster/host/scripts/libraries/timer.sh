# The systemd timer that takes snapshots of etcd on a control-plane host, and fetches backups on a worker.
timer=sealcluster-snapshot

# note_result <exit code> <cause>: keeps the cause of a failure for the next observation, until the timer succeeds.
note_result() {
	if [ "$1" = 0 ]; then rm -f "$S/timer-failure"; else printf '%s\n' "$2" >"$S/timer-failure"; fi
}

# remove_timer: a snapshot that is being taken goes on to its end.
remove_timer() {
	[ -e "$R/etc/systemd/system/$timer.timer" ] || [ -e "$R/etc/systemd/system/$timer.service" ] || return 0
	systemctl disable -q --now "$timer.timer"
	rm -f "$R/etc/systemd/system/$timer.timer" "$R/etc/systemd/system/$timer.service" "$S/$timer.sh" "$S/timer-failure" || return 1
	systemctl daemon-reload
	systemctl reset-failed "$timer.service" 2>/dev/null # it fails if the service has not
	! systemctl is-active -q "$timer.timer"
}
