# Marks the data directories of a host that was seen to work with them.
# Uses: marking
# Inputs: boot_id volumes
doing='marking the data directories'

# note_database <kind> <directory>: lists the database that etcd has open at this path, and the one that can be seen there.
note_database() {
	[ "$1" = etcd ] && [ -d "$R$2" ] || return 0
	database=$R$2/member/snap/db
	find /proc/[0-9]*/fd -lname "$database" -exec stat -L -c '%d:%i' {} + >>in/open 2>/dev/null
	[ ! -e "$database" ] || stat -L -c '%d:%i' "$database" >>in/visible
}

[ "$(cat "$R/proc/sys/kernel/random/boot_id")" = "$boot_id" ] || fail "$doing: the host has booted since it was observed" 75
! check_data | grep '^missing ' || fail "$doing: some of the data are missing" 75
: >in/visible
each_data_directory note_database ''
if [ -s in/open ] && ! grep -q -x -F -f in/visible in/open; then
	fail "$doing: a mount hides the data to which etcd writes; unmount it, and copy the data only while etcd is stopped"
fi
mark_data "$volumes" && renew_awaited_mounts || fail "$doing: a disk may be full or read-only"
