# Puts back missing or damaged manifests of static pods, from the copies made when they last ran well.
# Uses: manifest_copies
# Inputs: names
mkdir -p "$R/etc/kubernetes/manifests" || fail "restoring static pods: creating their directory failed"
for name in $names; do
	file=$R/etc/kubernetes/manifests/$name
	copy=$(copy_of "$name")
	if [ -e "$copy" ] && manifest_is_damaged "$name"; then
		mv "$file" "$S/manifests/$name.damaged" || fail "restoring static pods: moving the damaged $file away failed"
	fi
	[ -e "$file" ] && continue
	[ -e "$copy" ] || fail "restoring static pods: this host has no copies of $name in $S/manifests; restore the file from a backup, or remove the host and add it again" 66
	new=$R/etc/kubernetes/.sealcluster.manifest
	# Flush the file first: facts show only that it exists, not whether its content is complete. `mv -n`: somebody may have put it back by now.
	cp -p "$copy" "$new" && sync "$new" && mv -n "$new" "$file"
	rm -f "$new"
	[ -e "$file" ] || fail "restoring static pods: writing $file failed"
done
