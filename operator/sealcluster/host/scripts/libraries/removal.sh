# Removes the cluster's directories, and spares what is not ours: mounts, links to other disks, and foreign files.
# A file is foreign if it was there at the claim, or belongs to another etcd. $S/foreign lists them, without the leading slash.
cluster_directories='etc/kubernetes etc/cni var/lib/cni var/lib/etcd var/lib/kubelet var/lib/calico var/lib/kube-proxy
	var/log/pods var/log/containers var/log/kubernetes var/log/calico run/flannel run/calico run/cilium'

# The path of a directory as /proc/mounts escapes it.
escaped_path() {
	readlink -f "$1" | sed 's/\\/\\134/g; s/ /\\040/g'
}

# Mount points below a directory, as /proc/mounts escapes them, innermost first.
mounts_below() {
	[ -d "$1" ] || return 0
	top=$(escaped_path "$1")
	[ -n "$top" ] || return 1
	top=$top/ awk 'index($2, ENVIRON["top"]) == 1 { print $2 }' /proc/mounts | sort -r
}

# `\040` and the like become `\0040`: otherwise printf would take a digit that follows as part of the number.
unmount_below() {
	mounts_below "$1" | sed 's/\\/\\0/g' | while read -r point; do
		point=$(printf '%b.' "$point")
		umount "${point%.}" 2>/dev/null || umount -l "${point%.}"
	done
}

is_mount() {
	[ -d "$1" ] && ! [ -L "$1" ] && grep -q -F -e " $(escaped_path "$1") " /proc/mounts
}

# At the claim: lists the files and links that are there. Remains of an earlier Kubernetes do not count: ours overwrites them, also with keys.
record_foreign_files() (
	cd "${R:-/}" || exit 1
	for directory in $cluster_directories; do
		[ ! -d "$directory" ] || find "$directory/" -xdev ! -type d ! -type s
	done | sed -E -e '\#^etc/kubernetes/pki/(etcd/|(ca|sa|front-proxy-[a-z]+|apiserver[a-z-]*)\.(crt|key|pub)$)#d' -e '\#^etc/kubernetes/.*encryption#d' \
		-e '\#^var/lib/kubelet/(pki/|pods/|plugins|device-plugins/|[a-z_]*_state$|kubeadm-flags\.env$)#d' >"$S/foreign" || exit 1
	record_foreign_runtime_data || exit 1
	directory_links >"$S/links" && sync "$S/foreign" "$S/links"
)

# Lists containerd's directory as a whole if it has files. They are too many to list, and their database would be shared with ours.
record_foreign_runtime_data() {
	[ -z "$(find "$R/var/lib/containerd/" -mindepth 1 ! -name lost+found -print -quit 2>/dev/null)" ] || echo var/lib/containerd >>"$S/foreign"
}

# Prints `<directory> <target>` for those that are links.
directory_links() {
	for directory in $cluster_directories var/lib/containerd; do
		[ ! -L "$R/$directory" ] || printf '%s %s\n' "$directory" "$(readlink "$R/$directory")" || return 1
	done
}

# has_foreign_files <directory without the leading slash>
has_foreign_files() {
	[ -s "$S/foreign" ] && top=$1/ awk 'index($0, ENVIRON["top"]) == 1 { found = 1; exit } END { exit !found }' "$S/foreign"
}

# Another etcd may have been installed after the claim, and earlier releases did not look for one.
note_other_etcd() (
	cd "${R:-/}" || exit 1
	for member in var/lib/etcd/*/member; do
		data=${member%/member}
		case ${data##*/} in
		restoring | rebuilding) continue ;;
		esac
		[ -d "$member" ] && ! grep -q -s -e "--data-dir=/$data/*\$" etc/kubernetes/manifests/etcd.yaml "$S/manifests/etcd.yaml" || continue
		find "$data" ! -type d >>"$S/foreign" && sort -u -o "$S/foreign" "$S/foreign" || exit 1
	done
)

# `kubeadm reset` and the clean scripts of images delete whole directories. So foreign files and links are saved before they run.
save_foreign_files() {
	note_other_etcd && directory_links >>"$S/saved-links" && copy_foreign_files "${R:-/}" "$S/saved" ||
		fail "saving files that are not SealCluster's: the disk may be full: $(disk_usage "$S")"
}

restore_foreign_files() {
	restore_links
	[ ! -d "$S/saved" ] || copy_foreign_files "$S/saved" "${R:-/}" || fail "restoring files that are not SealCluster's: they are in $S/saved"
	rm -rf "$S/saved" "$S/saved-links"
}

restore_links() {
	[ -s "$S/saved-links" ] || return 0
	while read -r directory target; do
		[ -e "$R/$directory" ] || [ -L "$R/$directory" ] || ln -s "$target" "$R/$directory" || fail "restoring the link /$directory to $target failed"
	done <"$S/saved-links"
}

# copy_foreign_files <from> <to>: those that are missing there. Hard links cost no space, and keep files that are in use the same.
copy_foreign_files() (
	[ -s "$S/foreign" ] || exit 0
	mkdir -p "$2" && cd "$1" || exit 1
	missing_foreign_files "$2" | xargs -0 -r cp -a -l --parents -t "$2" 2>/dev/null ||
		missing_foreign_files "$2" | xargs -0 -r cp -a --parents -t "$2"
)

missing_foreign_files() {
	while IFS= read -r file; do
		[ "$file" != var/lib/containerd ] && { [ -e "$file" ] || [ -L "$file" ]; } || continue
		[ -e "$1/$file" ] || [ -L "$1/$file" ] || printf '%s\0' "$file"
	done <"$S/foreign"
}

# our_files <directory without the leading slash>: the files in it that are not foreign, each followed by NUL.
our_files() (
	cd "${R:-/}" && find "$1/" ! -type d -print0 | grep -z -v -x -F -f "$S/foreign"
)

# behind_our_link <directory without the leading slash>: is the content of this link's target ours? Of a link that was made after the
# claim, nobody knows what else is there. kubeadm empties its two directories anyway.
behind_our_link() {
	case $1 in
	var/lib/etcd | var/lib/kubelet) return 0 ;;
	esac
	grep -q -s -x -F -e "$1 $(readlink "$R/$1")" "$S/links"
}

# remove_tree <directory>: refuses if something is mounted below it. A mount point and a link to a directory stay, and are emptied.
remove_tree() {
	relative=${1#"$R"/}
	if ! points=$(mounts_below "$1") || [ -n "$points" ]; then
		printf '%s is not removed: there are mounts below it: %s\n' "$1" "$points" >&2
		return 1
	fi
	if grep -q -s -x -F -e "$relative" "$S/foreign"; then
		printf '%s stays: it was in use before the claim\n' "$1"
	elif [ -L "$1" ] && [ -d "$1" ] && ! behind_our_link "$relative"; then
		printf '%s stays: it is a link to %s, which may hold other data too\n' "$1" "$(readlink "$1")"
	elif [ -d "$1" ] && has_foreign_files "$relative"; then
		our_files "$relative" | (cd "${R:-/}" && xargs -0 -r rm -f) && find "$1/" -mindepth 1 -depth -type d -empty -delete
	elif is_mount "$1" || { [ -L "$1" ] && [ -d "$1" ]; }; then
		find "$1/" -mindepth 1 -maxdepth 1 -exec rm -rf {} +
	else
		rm -rf "$1"
	fi
}

# removed <path>: is nothing of ours left there?
removed() {
	relative=${1#"$R"/}
	if ! [ -d "$1" ]; then
		! [ -e "$1" ]
	elif has_foreign_files "$relative"; then
		[ -z "$(our_files "$relative" | tr '\000' x)" ]
	else
		{ is_mount "$1" || [ -L "$1" ]; } && [ -z "$(ls -A "$1/")" ]
	fi
}

# Removes all our files, including those of interrupted jobs. The owner file goes last. The caller holds the lock.
remove_own_files() {
	for path in "$S"/*; do
		case ${path##*/} in
		owner | lock | jobs) ;;
		*) rm -rf "$path" ;;
		esac
	done
	for other in "$S"/jobs/* "$S"/jobs/.stage.*; do
		[ "$other" = "$d" ] || rm -rf "$other"
	done
	sync "$S"
	rm -f "$S/owner"
	sync "$S"
}
