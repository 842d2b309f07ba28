# Writes and removes files, and updates the list of managed files.
# Uses: managed
# Inputs: in/files in/remove
put_all "$R" || fail "writing files: the disk may be full: $(disk_usage "${R:-/}")"
while read -r path; do
	rm -f "$R$path" || fail "removing $path: $?"
done <in/remove
record_managed
