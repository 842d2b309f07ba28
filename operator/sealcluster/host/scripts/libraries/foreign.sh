# Finds and removes what another tool has installed on an adopted host.
# shellcheck disable=SC2034 # look.sh reads it too
foreign_timers='k8s-certs-renew.timer backup-etcd.timer'

# Prints the installed packages whose programs a built-in image brings.
foreign_packages() {
	for package in kubeadm kubelet kubectl cri-tools kubernetes-cni containerd containerd.io; do
		if dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null | grep -q -v not-installed || rpm -q "$package" >/dev/null 2>&1; then
			printf '%s\n' "$package"
		fi
	done
}

# note_removal <what>
note_removal() {
	printf 'removed %s\n' "$1" && printf '%s\n' "$1" >>"$S/former/removed"
}

# keep_former <path>: copies it below $S/former, unless an earlier attempt has.
keep_former() {
	[ ! -e "$R$1" ] || [ -e "$S/former$1" ] || { mkdir -p "$S/former${1%/*}" && cp -a "$R$1" "$S/former$1"; }
}

# Packages would overwrite the image's programs at their next update. Containers outlive containerd's package.
remove_packages() {
	packages=$(foreign_packages)
	# shellcheck disable=SC2086 # the names are words
	if [ -z "$packages" ]; then
		return 0
	elif command -v dpkg >/dev/null 2>&1; then
		dpkg --force-hold --purge $packages || return 1
	else
		rpm -e $packages || return 1
	fi
	for package in $packages; do note_removal "package $package" || return 1; done
}

# Leaves the host as an image's scripts expect a new one, apart from what its Node needs: data, keys, and the administrator's own settings.
remove_foreign_installation() {
	[ ! -e "$S/former/done" ] || return 0
	settings='/etc/default/kubelet /etc/sysconfig/kubelet'
	configuration='/etc/containerd/config.toml /etc/crictl.yaml /etc/image-cri-shim.yaml /etc/systemd/system/kubelet.service.d/10-kubeadm.conf'
	mkdir -p "$S/former" || return 1
	for path in $settings $configuration; do keep_former "$path" || return 1; done
	remove_packages || return 1
	for path in $settings; do
		[ -e "$R$path" ] || [ ! -e "$S/former$path" ] || cp -a "$S/former$path" "$R$path" || return 1
	done
	units="$foreign_timers image-cri-shim.service"
	grep -q -s ' done registry ' "$S/journal" || [ ! -e "$R/etc/registry/registry_htpasswd" ] || units="$units registry.service"
	for unit in $units; do
		! unit_exists "$unit" || { systemctl disable --now -q "$unit" && note_removal "unit $unit"; } || return 1
	done
	for program in kubeadm kubelet kubectl crictl ctr containerd containerd-shim containerd-shim-runc-v1 containerd-shim-runc-v2 image-cri-shim \
		kubelet-pre-start.sh kubelet-post-stop.sh; do
		configuration="$configuration /usr/bin/$program /usr/local/bin/$program"
	done
	for unit in $units kubelet.service containerd.service; do
		configuration="$configuration /etc/systemd/system/$unit /usr/local/lib/systemd/system/$unit /usr/lib/systemd/system/$unit"
	done
	for path in $configuration /usr/local/sbin/runc /usr/local/bin/runc /usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf; do
		[ ! -e "$R$path" ] || { keep_former "$path" && rm "$R$path" && note_removal "$path"; } || return 1
	done
	flags=$R/var/lib/kubelet/kubeadm-flags.env
	[ ! -e "$flags" ] || sed -i 's/ *--image-service-endpoint=[^ "]*//' "$flags" || return 1
	rm -rf "$S/mirror" && touch "$S/former/done" && sync
}
