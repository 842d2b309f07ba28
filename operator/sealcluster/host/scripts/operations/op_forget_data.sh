# Lets the host's units start with what is in these directories. It deletes no data.
# Uses: marking
# Inputs: boot_id directories
doing='ending the wait for data'
[ "$(cat "$R/proc/sys/kernel/random/boot_id")" = "$boot_id" ] || fail "$doing: the host has booted since it was observed" 75
forget_data "$directories" && renew_awaited_mounts || fail "$doing: writing to /etc failed: $(disk_usage "$R/etc")"
