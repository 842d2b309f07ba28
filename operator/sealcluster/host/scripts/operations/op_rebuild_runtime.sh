# Deletes containerd's containers and images and the kubelet's checkpoints, and reboots. The kubelet then starts every pod anew.
# The directories of pods stay, with their volumes, and so do etcd's data.
# Uses: shutdown leave removal
# Inputs: boot_id requested
doing="rebuilding the container runtime"
if [ "$(cat "$R/proc/sys/kernel/random/boot_id")" != "$boot_id" ]; then
	echo "the host has already booted anew"
	exit 0
fi
! shutdown_blocked || fail "$doing: a process blocks the reboot, such as a package manager (systemd-inhibit --list)"
containerd config dump >in/settings 2>in/error || fail "$doing: its configuration is wrong, not its state: $(tail -n 1 in/error)"
data=$(sed -n "s/^root = [\"']\(\/..*\)[\"']\$/\1/p" in/settings)
[ -n "$data" ] || fail "$doing: its configuration names no root directory"
! grep -q -s -x -F -e "${data#/}" "$S/foreign" || fail "$doing: $data was in use before the host joined, so it is not SealCluster's to delete"
# A containerd that does not answer shows only the namespaces that have ever run a container.
for space in $(timeout 10 ctr namespaces list -q 2>/dev/null; ls "$R$data/io.containerd.runtime.v2.task" 2>/dev/null); do
	[ "$space" = k8s.io ] || fail "$doing: $data also has the containers of $space"
done

# image_names: one name of each image, a tag if it has one.
image_names() {
	timeout 20 ctr -n k8s.io images ls 2>/dev/null | awk 'NR > 1 && $1 !~ /^sha256:/ && (!($3 in name) || $1 !~ /@/) { name[$3] = $1 }
		END { for (id in name) print name[id] }'
}

# Without a person's request, each image must be pulled once more. A containerd that neither a restart nor a reboot has brought back lists none.
if [ -z "$requested" ]; then
	[ ! -e "$S/adopted" ] || fail "$doing: $data was in use before the host was adopted, and may have images that no registry has" 65
	for image in $(image_names); do
		timeout 60 crictl pull "$image" >/dev/null 2>in/error || fail "$doing: the image $image cannot be pulled again: $(tail -n 1 in/error)" 65
	done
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
