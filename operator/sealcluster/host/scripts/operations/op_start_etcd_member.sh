# Starts etcd on this host as a new member, without the data of the cluster that was replaced, then the rest of the control plane.
# Uses: restore
# Inputs: members
doing='joining the restored etcd'
umask 077

# new_manifest <file>: tells etcd to join these members. With data, etcd ignores these flags.
new_manifest() {
	[ -e "$1" ] || return 0
	awk -v members="$members" '/^ *- --initial-cluster-state=/ { next }
		/^ *- --initial-cluster=/ { indent = $0; sub(/-.*/, "", indent); print indent "- --initial-cluster=" members; print indent "- --initial-cluster-state=existing"; next }
		{ print }' "$1" >"$1.new" && grep -q -e '--initial-cluster-state=existing' "$1.new" && chmod 600 "$1.new" && replace_with_new "$1"
}
replace_with_new() {
	sync "$1.new" && mv "$1.new" "$1" && sync "${1%/*}"
}

if [ -e "$aside/etcd.yaml" ]; then
	find_data
	set_data_aside || fail "$doing: moving $data/member aside failed: $(disk_usage "$data")"
	# The copies tell whether somebody edited the manifest.
	for file in "$aside/etcd.yaml" "$S/manifests/etcd.yaml" "$S/manifests/healthy/etcd.yaml"; do
		new_manifest "$file" || fail "$doing: writing $file failed: $(disk_usage "$S")"
	done
	start_pods || fail "$doing: starting the static pods failed: $(disk_usage "$R/etc")"
fi
