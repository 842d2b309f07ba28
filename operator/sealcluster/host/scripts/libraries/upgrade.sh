# Runs `kubeadm upgrade` so that it needs no internet and installs no add-on that the cluster goes without.
# Uses: kubeadm

# lacks <kind> <name>: does the cluster say that kube-system has no such object?
lacks() {
	[ -e "$R/etc/kubernetes/admin.conf" ] &&
		found=$(kubectl --kubeconfig "$R/etc/kubernetes/admin.conf" --cache-dir /dev/null --request-timeout=20s -n kube-system get "$1" "$2" --ignore-not-found -o name) &&
		[ -z "$found" ]
}

# Prints the flag that skips $skipped_phases and the add-ons which the cluster lacks. From v1.32 on, kubeadm installs them unless its stored
# configuration disables them, which that of an older cluster does not. Earlier versions look for themselves, and have no such flag.
skipping_absent_addons() {
	absent=${skipped_phases-}
	! lacks daemonset kube-proxy || absent=${absent:+$absent,}addon/kube-proxy
	! lacks deployment coredns || absent=${absent:+$absent,}addon/coredns
	[ -z "$absent" ] || [ "$("$kubeadm" version -o short | cut -d . -f 2)" -lt 32 ] || printf '%s\n' "--skip-phases=$absent"
}

# An image service in front of containerd stores images under the name of the cluster's registry. kubeadm asks containerd itself, and would pull
# them from the internet, for minutes if a firewall drops the packets. So they get kubeadm's names too, which are noted in $aliases.
name_images_for_kubeadm() {
	aliases=''
	[ -e "$R/etc/kubernetes/manifests/kube-apiserver.yaml" ] && [ -S "$R/run/containerd/containerd.sock" ] || return 0
	present=$(ctr -n k8s.io images ls -q) || return 0
	for name in $("$kubeadm" config images list --kubernetes-version "$("$kubeadm" version -o short)"); do
		! printf '%s\n' "$present" | grep -q -x -F -e "$name" || continue
		for stored in $present; do
			[ "${stored#*/}" = "${name#*/}" ] || continue
			ctr -n k8s.io images tag "$stored" "$name" >/dev/null && aliases="$aliases $name"
			break
		done
	done
}

# upgrade_offline <argument>...: as kubeadm_upgrade.
upgrade_offline() {
	name_images_for_kubeadm
	skip=$(skipping_absent_addons)
	kubeadm_upgrade "$@" ${skip:+"$skip"}
	upgraded=$?
	# A second name would keep an image from being replaced when a repaired cluster image brings another one with the same tag.
	for name in $aliases; do
		ctr -n k8s.io images rm "$name" >/dev/null
	done
	return "$upgraded"
}
