# Keeps an image's clean scripts from directories that have other files too. Those of sealos, and those of the built-in Kubernetes before
# its recipe 5, delete everything in criData and registryData.
# Uses: op removal

# hide_from_scripts <variable> <its directory>: gives the scripts a directory that does not exist.
hide_from_scripts() {
	printf "\nexport %s='%s'\n" "$1" "$d/in/nothing" >>"$d/in/env" || fail "cleaning the host: sparing $2 failed: $(disk_usage "$d")"
	printf "%s has files that may not be the cluster's; they stay\n" "$2"
}

# Call it before the clean scripts, and `remove_hidden_runtime_data` after them.
spare_shared_data() {
	hidden_runtime_data=''
	# SealCluster makes this a link, so a directory is somebody else's.
	directory=$(. "$d/in/env" && printenv registryData)
	if [ -n "$directory" ] && [ ! -L "$directory" ] && [ -n "$(ls -A "$directory" 2>/dev/null)" ]; then
		hide_from_scripts registryData "$directory"
	fi
	directory=$(. "$d/in/env" && printenv criData)
	[ -d "$directory" ] || return 0
	# Only containerd's files can be told from others.
	set -- "$directory"/io.containerd.*
	[ -e "$1" ] || [ -e "$S/image/cri.files" ] || return 0
	others=$(find "$directory/" -mindepth 1 -maxdepth 1 ! -name 'io.containerd.*' ! -name tmpmounts ! -name lost+found -print -quit)
	[ -n "$others" ] || return 0
	hide_from_scripts criData "$directory"
	# Our own cleaning must spare them too. Neither the claim nor a host script has seen a disk that was first mounted at a later boot.
	if [ "${directory%/}" = "$R/var/lib/containerd" ] && is_mount "$directory"; then
		record_foreign_runtime_data || fail "cleaning the host: sparing $directory failed: $(disk_usage "$S")"
	fi
	[ ! -e "$S/image/cri.files" ] || hidden_runtime_data=$directory
}

remove_hidden_runtime_data() {
	[ -n "$hidden_runtime_data" ] && ! systemctl is-active -q containerd.service || return 0
	for path in "$hidden_runtime_data"/io.containerd.* "$hidden_runtime_data/tmpmounts"; do
		unmount_below "$path"
		remove_tree "$path"
	done
}
