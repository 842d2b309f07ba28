# Describes the host's data directories and the mounts at or above them. It starts two processes.

# describe_mounts <directory of the registry's content>
describe_mounts() {
	runtime_data=/var/lib/containerd
	[ ! -r "$R/etc/containerd/config.toml" ] || while read -r line; do
		case $line in
		root*=*[\"\']/*) line=${line#*[\"\']} && runtime_data=${line%%[\"\']*} ;;
		'['*) break ;;
		esac
	done <"$R/etc/containerd/config.toml"
	set -- "$R$1" "$S/snapshots" "$R/var/lib/kubelet" "$R$runtime_data"
	# A restore, a rejoin or a person may have set the manifest aside.
	for manifest in "$R/etc/kubernetes/manifests/etcd.yaml" "$S/restore/etcd.yaml" "$S/manifests/healthy/etcd.yaml" "$S/manifests/etcd.yaml" \
		"$S"/before-rejoin.*/etc/kubernetes/manifests/etcd.yaml; do
		[ -s "$manifest" ] || continue
		previous=''
		while read -r line; do
			case "$previous|$line" in
			*'|- --data-dir=/'* | *'|- --wal-dir=/'*) set -- "$@" "$R${line#*=}" ;;
			*'|path: /etc/'*) ;;
			*'hostPath:|path: /'*) set -- "$@" "$R${line#path: }" ;;
			esac
			previous=$line
		done <"$manifest"
		break
	done
	# Without the targets of links, a disk would seem to be no longer needed. So the observation fails then.
	directories=$(printf '%s\n' "$@" && exec readlink -m "$@") || exit 1
	section data-directories
	directories=$directories prefix=$R awk -v mark="$N" '
		BEGIN {
			prefix = ENVIRON["prefix"]
			count = split(ENVIRON["directories"], directories, "\n")
			for (i = 1; i <= count; i++) print substr(directories[i], length(prefix) + 1)
			printf "\n=%s mounts\n", mark
		}
		# An automount point stays when its disk is missing.
		!/ - autofs / && index($5, prefix "/") == 1 {
			point = $5 == "/" ? "" : $5
			gsub(/\\040/, " ", point)
			for (i = 1; i <= count; i++) if (index(directories[i] "/", point "/") == 1) { print $1, $2, $3, $4, substr($5, length(prefix) + 1); next }
		}' /proc/self/mountinfo || exit 1
	section ignored-mounts
	[ ! -r "$R/etc/kubernetes/ignored-mounts" ] || while read -r line || [ -n "$line" ]; do
		printf '%s\n' "$line"
	done <"$R/etc/kubernetes/ignored-mounts"
}
