# Finds what another tool has installed on an adopted host, removes it, and puts it back.
# shellcheck disable=SC2034 # inspect.sh reads it too
# Uses: flush
foreign_timers='k8s-certs-renew.timer backup-etcd.timer'
foreign_unit_directories='/etc/systemd/system /usr/local/lib/systemd/system /usr/lib/systemd/system'

# Prints the installed packages whose programs a built-in image brings.
foreign_packages() {
	for package in kubeadm kubelet kubectl cri-tools kubernetes-cni containerd containerd.io; do
		if dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null | grep -q -v not-installed || rpm -q "$package" >/dev/null 2>&1; then
			printf '%s\n' "$package"
		fi
	done
}

# purge_packages [--dry-run]
purge_packages() {
	packages=$(foreign_packages)
	# shellcheck disable=SC2086 # the names are words
	if [ -z "$packages" ]; then
		return 0
	elif command -v dpkg >/dev/null 2>&1; then
		LC_ALL=C dpkg --force-hold ${1:+--dry-run --log=/dev/null} --purge $packages
	else
		LC_ALL=C rpm -e ${1:+--test} $packages
	fi
}

# Prints the paths of the programs, units and settings that the image's replace, whether the host has them or not.
former_files() {
	printf '%s\n' /etc/containerd/config.toml /etc/crictl.yaml /usr/local/sbin/runc /usr/local/bin/runc
	for program in kubeadm kubelet kubectl crictl ctr containerd containerd-shim containerd-shim-runc-v1 containerd-shim-runc-v2 \
		kubelet-pre-start.sh kubelet-post-stop.sh; do
		printf '%s\n' "/usr/bin/$program" "/usr/local/bin/$program"
	done
	for directory in $foreign_unit_directories; do
		printf '%s\n' "$directory/kubelet.service" "$directory/containerd.service" "$directory/kubelet.service.d/10-kubeadm.conf"
	done
	for package in $(foreign_packages); do
		dpkg-query -L "$package" 2>/dev/null || rpm -q -l "$package"
	done | grep -E '^/(usr/s?bin|opt/cni/bin|(usr/)?lib/systemd/system)/' | while IFS= read -r path; do
		[ -d "$R$path" ] || printf '%s\n' "$path"
	done
}

# note_removal <what>
note_removal() {
	printf 'removed %s\n' "$1" && printf '%s\n' "$1" >>"$S/former/removed"
}

# keep_former <path>: copies it below $S/former, unless an earlier attempt has.
keep_former() {
	[ -e "$R$1" ] && [ ! -e "$S/former$1" ] || return 0
	mkdir -p "$S/former${1%/*}" && cp -a "$R$1" "$S/former/copy" && sync "$S/former/copy" && mv "$S/former/copy" "$S/former$1"
}

# remove_former <path>
remove_former() {
	[ ! -e "$R$1" ] || { keep_former "$1" && rm "$R$1" && note_removal "$1"; }
}

# Flushes the file systems on which an installation has files.
flush_installation() {
	for flushed in /etc /usr/bin /usr/local/bin /usr/lib /lib /opt/cni/bin /var/lib/kubelet /var/lib/sealcluster; do
		[ ! -d "$R$flushed" ] || sync -f "$R$flushed" || return 1
	done
}

# Leaves the host as an image's scripts expect a new one, apart from what its Node needs: data, keys, and the administrator's own settings.
# Packages and other services stay until the host works, so that `return_to_former` can undo all of this.
set_former_aside() {
	[ ! -e "$S/former/done" ] || return 0
	flags=/var/lib/kubelet/kubeadm-flags.env
	mkdir -p "$S/former" && chmod 700 "$S/former" || return 1
	# On a host with sealos' registry, the image has listed sealos' files as its own, and keeps no copies of them.
	{ printf '%s\n' "$flags" /etc/default/kubelet /etc/sysconfig/kubelet && cat "$S/image/cri.files" "$S/image/kubelet.files" 2>/dev/null; } >in/kept
	while IFS= read -r path; do keep_former "$path" || return 1; done <in/kept
	former_files >in/former || return 1
	while IFS= read -r path; do remove_former "$path" || return 1; done <in/former
	[ ! -e "$R$flags" ] || sed -i 's/ *--image-service-endpoint=[^ "]*//' "$R$flags" || return 1
	touch "$S/former/done" && flush_installation
}

# return_to_former <directory of the image's scripts>: removes what they have installed, and puts the former files back.
return_to_former() {
	systemctl stop kubelet.service
	rm -f "$S/former/done"
	[ ! -e "$1/files.sh" ] || (cd "$1" && bash -c '. ./files.sh && log() { :; } && uninstall kubelet && uninstall cri') || return 1
	(cd "$S/former" && find . -mindepth 2 ! -type d) | while IFS= read -r path; do
		path=${path#.}
		mkdir -p "$R${path%/*}" && cp -a "$S/former$path" "$R$path.new" && mv -f "$R$path.new" "$R$path" || exit 1
	done && flush_installation || return 1
	rm -rf "$S/former"
	systemctl daemon-reload && systemctl reenable -q containerd.service kubelet.service && systemctl restart containerd.service
}

# Removes the packages, which would overwrite the image's programs at their next update. The image's script must run again afterwards:
# their files have the same paths, and their removal stops the services. Containers outlive that.
remove_packages() {
	purge_packages || return 1
	for package in $packages; do note_removal "package $package" || return 1; done
	for path in /etc/default/kubelet /etc/sysconfig/kubelet; do
		[ -e "$R$path" ] || [ ! -e "$S/former$path" ] || cp -a "$S/former$path" "$R$path" || return 1
	done
}

# Removes the timers of other tools, sealos' image service, and its registry unless that has become ours.
remove_foreign_services() {
	units="$foreign_timers image-cri-shim.service"
	grep -q -s ' done registry ' "$S/journal" || [ ! -e "$R/etc/registry/registry_htpasswd" ] || units="$units registry.service"
	for unit in $units; do
		! unit_exists "$unit" || { systemctl disable --now -q "$unit" && note_removal "unit $unit"; } || return 1
		for directory in $foreign_unit_directories; do remove_former "$directory/$unit" || return 1; done
	done
	for path in /etc/image-cri-shim.yaml /usr/bin/image-cri-shim /usr/local/bin/image-cri-shim; do remove_former "$path" || return 1; done
	rm -rf "$S/mirror" && systemctl daemon-reload
}
