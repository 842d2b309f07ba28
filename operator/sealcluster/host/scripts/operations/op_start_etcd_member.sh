# Starts etcd on this host as a new member, without its former data, then the rest of the control plane.
# Uses: restore
# Inputs: members cluster_image kept_as
doing='starting a new member of etcd'
umask 077

# minor_of <image>: major and minor version in its tag as one number; 0 if it has none.
minor_of() {
	printf '%s\n' "${1%@*}" | sed 's/.*:v\{0,1\}//' | awk -F . '{ print $1 * 1000 + $2 }'
}

# new_manifest <file>: tells etcd to join these members. With data, etcd ignores these flags.
new_manifest() {
	[ -e "$1" ] || return 0
	awk -v members="$members" -v image="$newer" '/^ *- --initial-cluster-state=/ { next }
		/^ *- --initial-cluster=/ { indent = $0; sub(/-.*/, "", indent); print indent "- --initial-cluster=" members; print indent "- --initial-cluster-state=existing"; next }
		/^ *image: / && image != "" { sub(/image: .*/, "image: " image); image = "" }
		{ print }' "$1" >"$1.new" && grep -q -e '--initial-cluster-state=existing' "$1.new" && chmod 600 "$1.new" && replace_with_new "$1"
}
replace_with_new() {
	sync "$1.new" && mv "$1.new" "$1" && sync "${1%/*}"
}

if [ -e "$aside/etcd.yaml" ]; then
	read_manifest "$aside/etcd.yaml"
	# In the middle of an upgrade, the first member may be of a newer minor version. The new cluster has that version, and refuses older members.
	newer=''
	own=$(minor_of "$image")
	if [ "$own" -gt 0 ] && [ "$(minor_of "$cluster_image")" -gt "$own" ]; then newer=$cluster_image; fi
	set_data_aside "$kept_as" || fail "$doing: moving $data/member aside failed: $(disk_usage "$data")"
	# The copies tell whether somebody edited the manifest.
	for file in "$S/manifests/etcd.yaml" "$S/manifests/healthy/etcd.yaml" "$aside/etcd.yaml"; do
		new_manifest "$file" || fail "$doing: writing $file failed: $(disk_usage "$S")"
	done
	start_pods || fail "$doing: starting the static pods failed: $(disk_usage "$R/etc")"
fi
