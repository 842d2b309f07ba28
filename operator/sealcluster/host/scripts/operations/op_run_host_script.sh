# Runs a script of the user. With a `rootfs`, containerd then gets the configuration that the script has left, unless that is unfit.
# Uses: blame containerd_config
# Inputs: machine_id rootfs in/script in/env

# identify <directory>: prints what changes when something is mounted on it.
identify() {
	stat -L -c '%d:%i' "$1" 2>/dev/null
}

# uncover <directory> <its identity before the script>: takes back a mount that hides the claim, the journal and this job's result.
uncover() {
	[ "$(identify "$1")" != "$2" ] || return 0
	covered=${1#"$R"}
	umount -l "$1"
}

# The script may format disks, and the host was observed a while ago.
found=''
read -r found <"$R/etc/machine-id"
[ "$found" = "$machine_id" ] || fail "the script has not run: this machine has the ID $found, and the one that was claimed has $machine_id" 77

mkdir -p "$R/root" || fail "preparing /root: mkdir failed"
var=$(identify "$R/var") var_lib=$(identify "$R/var/lib") ours=$(identify "$S") covered=''
in_env "$d/in/script" "$R/root"
rc=$?

if [ "$(identify "$S")" != "$ours" ]; then
	uncover "$R/var" "$var"
	uncover "$R/var/lib" "$var_lib"
	uncover "$S" "$ours"
	rc=1
	fail "error: the script's mount at $covered hid SealCluster's files and was undone; remove it from /etc/fstab too, and mount the disk at /var/lib/containerd, /var/lib/kubelet or /var/lib/etcd"
fi
[ "$rc" = 0 ] || exit "$rc"
# The journal is about to say that the script has run, so the settings that it wrote must survive a power cut.
timeout 60 sync -f "$R/etc" || printf 'flushing /etc to disk has not ended\n'

[ -n "$rootfs" ] && unit_exists containerd.service || exit 0
rc=1 # what fails from here on follows from the script
complaint=$(containerd_complaint "$rootfs")
[ -z "$complaint" ] || fail "error: $complaint"
[ ! -e "$R/run/sealcluster-reboot" ] || exit 0
systemctl daemon-reload && systemctl restart containerd.service ||
	fail "error: containerd does not start after the script: $(journalctl -u containerd.service -n 8 --no-pager -o cat)"
