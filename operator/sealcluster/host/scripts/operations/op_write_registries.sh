# Writes and removes containerd's settings of registries. containerd reads them at each pull, so nothing restarts.
# Uses: managed
# Inputs: in/files in/remove
while read -r _ number path; do
	[ -e "$R$path" ] || continue
	cut -c 67- "$S/managed" 2>/dev/null | grep -q -x -F -e "$path" && continue
	cmp -s "in/files/$number" "$R$path" || fail "$path is not SealCluster's: put what it says into spec.registries, and delete it"
done <in/files.list
put_all "$R" || fail "writing the settings of registries: the disk may be full: $(disk_usage "${R:-/}")"
while read -r path; do
	rm -f "$R$path" || fail "removing $path: $?"
	# Even an empty folder would hide containerd's default, which leads to the cluster's registry.
	[ ! -d "$R${path%/*}" ] || rmdir --ignore-fail-on-non-empty "$R${path%/*}" || fail "removing ${path%/*}: $?"
done <in/remove
record_managed
