# Writes or removes the copy of the cluster's records, the timer, and what the timer needs to make backups.
# Uses: timer offered_copy
# Inputs: timed copied seals in/files
put_all "$R" || fail "writing the copy of the records and the timer: the disk may be full: $(disk_usage "$S")"
[ -n "$copied" ] || rm -f "$S/records.json" || fail "removing $S/records.json failed"
# Former keys may have leaked, so no backup that they open stays on offer.
if [ -z "$seals" ] || grep -q -s /passphrase in/moves; then withdraw_copy || fail 'deleting the backup in the registry failed'; fi
[ -n "$seals" ] || rm -rf "$sealing" || fail "removing $sealing failed"
if [ -z "$timed" ]; then
	remove_timer || fail "removing $timer.timer failed"
elif grep -q -s /etc/systemd/ in/moves || ! systemctl is-active -q "$timer.timer"; then
	# Enabling reloads systemd too.
	systemctl enable -q "$timer.timer" && systemctl restart "$timer.timer" || fail "starting $timer.timer failed"
fi
