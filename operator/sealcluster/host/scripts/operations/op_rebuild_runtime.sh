# Deletes containerd's containers and images and the kubelet's checkpoints, and reboots. The kubelet then starts every pod anew.
# The directories of pods stay, with their volumes, and so do etcd's data.
# Uses: shutdown leave removal runtime_root pull_again
# Inputs: boot_id requested must_list
doing="rebuilding the container runtime"
if [ "$(cat "$R/proc/sys/kernel/random/boot_id")" != "$boot_id" ]; then
	echo "the host has already booted anew"
	exit 0
fi
# The planner has decided on the same facts. They are checked again here, because a deletion must not rest on old ones.
! shutdown_blocked || fail "$doing: a process blocks the reboot, such as a package manager (systemd-inhibit --list)"
data=$(runtime_root 2>in/error)
[ -n "$data" ] || fail "$doing: its configuration is wrong, not its state: $(tail -n 1 in/error)"
! is_foreign_root "$data" || fail "$doing: $data was in use before the host joined, so it is not SealCluster's to delete"
for space in $(runtime_namespaces "$data" 10); do
	[ "$space" = k8s.io ] || fail "$doing: $data also has the containers of $space"
done
if [ -z "$requested" ]; then
	[ ! -e "$S/adopted" ] || fail "$doing: $data was in use before the host was adopted, and may have images that no registry has" 65
	list_images || [ -z "$must_list" ] || fail "$doing: containerd does not list its images: $(tail -n 1 in/error)" 65
	pull_again "$doing"
fi

# From here on, the job ends with a reboot and counts as done whatever fails, so that a host is not stopped again and again.
trap 'systemd-run -q --collect --unit=sealcluster-reboot --on-active=2 systemctl reboot; exit $?' EXIT
leave_control_plane etcd
systemctl stop kubelet.service containerd.service || exit
# Containers get their SIGTERM while they still have their files.
timeout 100 systemctl stop kubepods.slice
systemctl kill -s KILL containerd.service kubepods.slice 2>/dev/null
unmount_below "$R/run/containerd"
# The database goes first: containerd can do without it, but not without the files that it lists.
for directory in "$R$data/io.containerd.metadata.v1.bolt" "$R$data"/io.containerd.*; do
	# rm would follow a bind mount. The directory itself may be a disk, which is emptied.
	unmount_below "$directory"
	[ ! -L "$directory" ] || rm -f "$directory"
	remove_tree "$directory" && sync "$R$data" || fail "$doing: emptying $directory failed"
done
rm -f "$R"/var/lib/kubelet/*_state "$R/var/lib/kubelet/device-plugins/kubelet_internal_checkpoint"
# No sandbox is left that would give its address back.
for reservation in "$R"/var/lib/cni/results/*; do
	! grep -q -s K8S_POD_NAME "$reservation" || { network=${reservation##*/} && rm -f "$reservation" "$R/var/lib/cni/networks/${network%-*-*}"/*; }
done
sync -f "$R$data"
