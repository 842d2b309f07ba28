# Writes or removes the copy of the cluster's records, and the timer that takes snapshots of etcd.
# Uses: timer
# Inputs: timed copied in/files
put_all "$R" || fail "writing the copy of the records and the timer: the disk may be full: $(disk_usage "$S")"
[ -n "$copied" ] || rm -f "$S/records.json" || fail "removing $S/records.json failed"
if [ -z "$timed" ]; then
	remove_timer || fail "removing $timer.timer failed"
elif grep -q -s /etc/systemd/ in/moves || ! systemctl is-active -q "$timer.timer"; then
	# Enabling reloads systemd too.
	systemctl enable -q "$timer.timer" && systemctl restart "$timer.timer" || fail "starting $timer.timer failed"
fi
