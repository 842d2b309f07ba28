# Describes what a host has of the things that its image has installed. Paths are printed with a leading dot.
# Uses: replaced_files

# Succeeds in a container. Only the first network namespace of a kernel has the limits of the neighbour table.
shares_kernel() {
	[ -e "$R/run/systemd/container" ] || [ ! -e "$R/proc/sys/net/ipv4/neigh/default/gc_thresh1" ]
}

# awaits_init <latest entries of the journal>: has an update replaced the sources, and not yet installed them? Our own binaries then differ
# from them, and each observation would start all of them to no purpose.
awaits_init() {
	case $1 in *' init '*' rootfs-parts '* | *' init '*' rootfs '*) ;; *) return 1 ;; esac
}

# describe_files <patterns of the sources>: also sets `sizes`. Programs are compared by size: their digests would take a second.
describe_files() {
	# shellcheck disable=SC2086 # the patterns are lines, and are to be expanded
	set -- $1
	section image-list
	for list in ./var/lib/sealcluster/image/*.files; do
		while read -r line || [ -n "$line" ]; do
			printf '%s:%s\n' "$list" "$line"
			set -- "$@" ".$line"
			line=''
		done <"$list"
	done
	section image-sizes
	sizes=$(exec stat -L -c '%s %a %n' "$@")
	printf '%s\n' "$sizes"
}

# describe_settings <paths below /proc/sys> <pattern of their names>
# shellcheck disable=SC2086 # the paths are lines
describe_settings() {
	setting_paths=$1 pattern=$2
	section kernel-read-only
	for file in $1; do [ -w "$file" ] || printf '%s\n' "$file"; done
	set --
	for file in ./etc/sysctl.d/*.conf ./run/sysctl.d/*.conf ./usr/local/lib/sysctl.d/*.conf ./usr/lib/sysctl.d/*.conf; do
		# shellcheck disable=SC3013 # every sh of Linux has -ef
		[ "$file" -ef ./etc/sysctl.conf ] || set -- "$@" "$file"
	done
	section kernel-files
	printf '%s\n' "$@"
	section kernel-lines
	# It prints the kernel's values, and the lines of these files that set them.
	grep -H -E -e '^-?[0-9]+$' -e "^[[:space:]]*-?($pattern)[[:space:]]*=" $setting_paths "$@" ./etc/sysctl.conf ./etc/ufw/sysctl.conf
}

# describe_modules <names>. A module that is built in, or that the kernel lacks, is not in modules.dep.
describe_modules() {
	section unloaded-modules
	for module in $1; do
		[ ! -d "./sys/module/$module" ] && grep -q "/$module\\.ko" "./lib/modules/$(uname -r)/modules.dep" || continue
		blocker=$(grep -l -x 1 ./proc/sys/kernel/modules_disabled ||
			grep -l -E "^[[:space:]]*install[[:space:]]+${module}[[:space:]]+[/a-z]*(true|false)" ./etc/modprobe.d/*.conf ./run/modprobe.d/*.conf \
				./usr/lib/modprobe.d/*.conf)
		printf '%s %s\n' "$module" "${blocker%%"$IFS"*}"
	done
}

# describe_binary <name> <PATH>: prints where the PATH leads, and whether that hides another file in /usr/bin.
# shellcheck disable=SC3013 # every sh of Linux has -ef
describe_binary() {
	folders=$2:
	while [ -n "$folders" ]; do
		file=${folders%%:*}/$1 folders=${folders#*:}
		[ -f ".$file" ] && [ -x ".$file" ] || continue
		if [ ".$file" -ef "./usr/bin/$1" ]; then
			printf '/usr/bin/%s\n' "$1"
		elif [ -x "./usr/bin/$1" ]; then
			printf '%s hides\n' "$file"
		else
			printf '%s\n' "$file"
		fi
		return
	done
}

# Prints the binaries that our scripts run, and those that containerd runs. It starts no process.
describe_binaries() {
	section binaries
	for name in kubeadm kubelet kubectl crictl ctr containerd helm; do describe_binary "$name" "$PATH"; done
	runtime_path=${PATH#*/image/bin:}
	for unit in ./etc/systemd/system/containerd.service ./etc/systemd/system/containerd.service.d/*.conf; do
		[ -f "$unit" ] || continue
		while read -r line; do
			case $line in
			Environment=PATH=* | Environment=*[\"\ ]PATH=*) line=${line##*[=\" ]PATH=} && runtime_path=${line%%[\" ]*} ;;
			esac
		done <"$unit"
	done
	describe_binary containerd-shim-runc-v2 "$runtime_path"
	# This file of a container has the BinaryName of containerd's configuration. Without one, the PATH decides.
	for task in ./run/containerd/io.containerd.runtime.v2.task/k8s.io/*/runtime; do
		[ -f "$task" ] && [ ! -s "$task" ] && describe_binary runc "$runtime_path" && break
	done
}

# describe_content <sources> <settings> <pattern> <modules> <latest entries of the journal>: the arguments are lines. Call it in the root directory.
describe_content() {
	separators=$IFS IFS=$newline
	describe_settings "$2" "$3"
	if shares_kernel; then section shared-kernel; fi
	describe_binaries
	if [ -e "$S/image/kubelet.files" ]; then
		describe_files "$1"
		awaits_init "$5" || describe_replaced_files "$sizes"
		shares_kernel || describe_modules "$4"
	fi
	IFS=$separators
}
