# Functions for restoring etcd. While it lasts, the control plane's static pods are kept aside, so that no API server sees half of it.
aside=$S/restore
pods='etcd kube-apiserver kube-controller-manager kube-scheduler'

# flag <name>: value of this flag in etcd's manifest.
flag() {
	sed -n "s/^ *- --$1=//p" "$aside/etcd.yaml" | head -n 1
}

# find_data: sets `data` to etcd's data directory, and `wal` to that of its write-ahead log if the log is elsewhere.
find_data() {
	data=$R$(flag data-dir)
	[ "$data" != "$R" ] || fail "$doing: etcd's manifest lacks --data-dir"
	wal=$R$(flag wal-dir)
	case $wal in
	"$R" | "$data/member/wal") wal='' ;;
	esac
}

# set_data_aside: keeps etcd's data from before the restore. A person may need them. Only once: after a crash, new data may be there.
set_data_aside() {
	[ ! -e "$aside/emptied" ] || return 0
	for old in "$data/member" "$wal"; do
		[ -n "$old" ] && [ -e "$old" ] || continue
		rm -rf "$old.before-restore" && mv "$old" "$old.before-restore" || return 1
	done
	: >"$aside/emptied" && sync "$aside"
}

# start_pods: puts the manifests back. The kubelet then starts their pods.
start_pods() {
	mkdir -p "$R/etc/kubernetes/manifests" || return 1
	for pod in $pods; do
		[ -e "$aside/$pod.yaml" ] || continue
		cp -p "$aside/$pod.yaml" "$R/etc/kubernetes/.sealcluster.manifest" && sync "$R/etc/kubernetes/.sealcluster.manifest" &&
			mv "$R/etc/kubernetes/.sealcluster.manifest" "$R/etc/kubernetes/manifests/$pod.yaml" || return 1
	done
	# etcd's manifest goes first: while it is here, the restore has not ended.
	rm -f "$aside/etcd.yaml" && sync "$aside" && rm -rf "$aside"
}
