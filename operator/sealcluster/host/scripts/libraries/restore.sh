# Functions for restoring etcd. While it lasts, the control plane's static pods are kept aside, so that no API server sees half of it.
# Uses: snapshot etcd_data marking
aside=$S/restore
pods='etcd kube-apiserver kube-controller-manager kube-scheduler'
# A line for each restore that has replaced this host's data with a snapshot: its digest, and the revision at which etcd began.
history=$S/restores

# manifest_of <pod>: path of its manifest. Somebody may have removed it to repair etcd. Then the copy from the time when the pod ran well is used.
manifest_of() {
	for source in "$R/etc/kubernetes/manifests" "$aside" "$S/manifests/healthy" "$S/manifests"; do
		[ -e "$source/$1.yaml" ] && printf '%s\n' "$source/$1.yaml" && return 0
	done
	return 1
}

# read_manifest <etcd's manifest>: sets the variables of etcd_data.sh.
read_manifest() {
	member=$(flag "$1" name)
	peer=$(flag "$1" initial-advertise-peer-urls)
	data=$R$(flag "$1" data-dir)
	wal=$R$(flag "$1" wal-dir)
	own_wal
	image=$(sed -n 's/^ *image: *//p' "$1" | head -n 1)
	[ -n "$member" ] && [ -n "$peer" ] && [ "$data" != "$R" ] ||
		fail "$doing: $1 lacks --name, --initial-advertise-peer-urls or --data-dir"
	# After a restore by hand, the pod often has another directory of the host at that path.
	# shellcheck disable=SC2013 # kubeadm's paths are words
	for point in $(sed -n 's/^[ -]*mountPath: *//p' "$1"); do
		case "$data/ $wal/" in
		"$R$point"/* | *" $R$point"/*)
			grep -q -x -E "[ -]*path: *$point/?" "$1" ||
				fail "$doing: $1 mounts another directory at $point; use that directory's path in --data-dir and mountPath too" 66
			;;
		esac
	done
}

# flag <manifest> <name>: value of this flag.
flag() {
	sed -n "s/^ *- --$2=//p" "$1" | head -n 1
}

# prepare_data <revision of the snapshot, or 0 for the data of the stopped member> <the highest known revision> <copies of the tool>...: builds the new data for this restore, unless they are
# there and begin above that revision.
prepare_data() {
	highest=$({ echo "$2" && cut -d ' ' -f 2 "$history" 2>/dev/null; } | sort -n | tail -n 1)
	number "$highest" || highest=0
	if read -r prepared first_revision 2>/dev/null <"$data/rebuilding/ready"; then
		[ "$prepared" != "$digest" ] || [ "$first_revision" -le "$highest" ] || return 0
	fi
	database=$(snapshot_with "$1")
	[ "$1" != 0 ] || database=$data/member/snap/db
	[ -n "$database" ] || fail "$doing: this host has no such snapshot" 66
	shift 2
	mkdir -p "$data" || fail "$doing: making $data failed"
	build_data "$highest" "$@"
	printf '%s\n' "$digest" >"$data/rebuilding/member/restored" && sync "$data/rebuilding/member/restored" &&
		printf '%s %s\n' "$digest" "$first_revision" >"$data/rebuilding/ready" && sync "$data/rebuilding/ready" "$data/rebuilding" ||
		fail "$doing: writing $data failed: $(disk_usage "$data")"
}

# set_data_aside [suffix]: keeps etcd's data from before the restore, beside those from before earlier ones. A person may need them. Only once: after a crash,
# new data may be there.
set_data_aside() {
	[ ! -e "$aside/emptied" ] || return 0
	# The directory of the write-ahead log goes as a whole, with its marker.
	log_directory=${wal#"$R"}
	[ -z "$wal" ] || forget_data "${log_directory%/}" || return 1
	for old in "$data/member" "$wal"; do
		[ -n "$old" ] && [ -e "$old" ] || continue
		kept=$old.${1:-before-restore}
		count=1
		while [ -e "$kept" ]; do
			count=$((count + 1))
			kept=$old.${1:-before-restore}.$count
		done
		mv "$old" "$kept" && sync "${old%/*}" || return 1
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
	sync "$R/etc/kubernetes/manifests" && rm -f "$aside/etcd.yaml" && sync "$aside" && rm -rf "$aside"
}

# runs_version <version>: are the static pods that kubeadm wrote last those of this version of Kubernetes?
runs_version() {
	grep -q -E "^ *image: .*:$1([^0-9]|\$)" "$S/manifests/kube-apiserver.yaml"
}
