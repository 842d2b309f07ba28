# Gathers facts about the host; changes only the records of its tests. FILES are relative to /, and each WANT_ is 1 or empty.
# Uses: base etcd shutdown firewall_state firewall_interfaces network_probe
# Inputs: R N UNITS FILES DIRECTORIES PROBE NETWORK PORTS TOOLS MODULES WRITABLE WANT_ADDRESS WANT_ETCD WANT_CERTS WANT_PREFLIGHT WANT_REBOOT
# Uses: health data_markers mounts node_files
# Inputs: STATIC_PODS PROXIES REGISTRIES REGISTRY VOLUMES WANT_POD POD_WAIT
# Uses: image_content containerd_config
# Inputs: IMAGE_ROOT IMAGE_SOURCES IMAGE_TEXTS IMAGE_SETTINGS IMAGE_NAMES IMAGE_MODULES
# Uses: next_boot forbidden_modules
# Inputs: WANT_NEXT_BOOT WANT_FITNESS
# Uses: platform digests
# Inputs: KNOWN_PLATFORM
# Uses: network_traces container_limits service_additions address
# Inputs: VIP
cd "${R:-/}" || exit 1
# Each call of crictl would start a thread for each processor.
export GOMAXPROCS=1
section date
date +%s.%N

# show <title> <file of one line>. Hosts are observed after every action, so this script starts as few processes as it can.
# For the same reason, the last command of a subshell has `exec`.
show() {
	line=''
	[ -r "$2" ] && IFS= read -r line <"$2"
	section "$1"
	printf '%s\n' "$line"
}

show machine-id "$R/etc/machine-id"
show hardware-id "$R/sys/class/dmi/id/product_uuid"
for field in product_serial chassis_serial chassis_type; do show "$field" "$R/sys/class/dmi/id/$field"; done
show hostname "$R/proc/sys/kernel/hostname"
show boot-id "$R/proc/sys/kernel/random/boot_id"
boot=$line
describe_platform "$KNOWN_PLATFORM"
section memory
read -r _ kib _ <"$R/proc/meminfo" && printf '%s\n' "$kib"
[ -e "$R/sys/fs/cgroup/cgroup.controllers" ] && section cgroup2
if firewalld_on; then section firewalld; fi
if ufw_on; then section ufw; fi
if firewall_intact 2>/dev/null; then section firewall-intact; fi
section disks
df -P -k "${R:-/}" "$R/var/lib" 2>/dev/null
section addresses
if command -v ip >/dev/null 2>&1; then
	ip -o addr show 2>/dev/null
else
	awk '/32 host LOCAL/ { print "fib", last } { last = $2 }' /proc/net/fib_trie
fi
# A + marks a port at which connections wait to be accepted.
section listening
listening=$(exec awk '$4 == "0A" { n = split($2, a, ":"); print a[n] ($5 ~ /:0*[1-9A-F]/ ? "+" : "") }' "$R/proc/net/tcp" "$R/proc/net/tcp6" 2>/dev/null)
printf '%s\n' "$listening"
section resolv
# With systemd-resolved, the first file only names a local stub. kubelet gives pods the second one.
for f in "$R/etc/resolv.conf" "$R/run/systemd/resolve/resolv.conf"; do
	[ ! -f "$f" ] || print_lines "$f"
done 2>/dev/null
[ ! -f "$R/run/systemd/resolve/resolv.conf" ] || section resolved
section manifests
for f in "$R"/etc/kubernetes/manifests/*; do
	[ -f "$f" ] && printf '%s\n' "${f##*/}"
done

# Only adopted hosts have no managed files. Nothing moves their clients to another API server.
if [ -e "$R/etc/kubernetes/kubelet.conf" ] && [ ! -e "$S/managed" ]; then
	section api-addresses
	sed -n 's#^ *server: https://\([^:/]*\).*#\1#p' "$R/etc/kubernetes/kubelet.conf" "$R/etc/kubernetes/admin.conf" | sort -u | while read -r name; do
		printf '%s\n' "$name"
		awk -v name="$name" '{ sub(/#.*/, ""); for (i = 2; i <= NF; i++) if ($i == name) { print $1; found = 1 } } END { exit !found }' "$R/etc/hosts" ||
			[ -n "$R" ] || timeout 3 getent ahostsv4 "$name" | cut -d ' ' -f 1
	done 2>/dev/null
fi

section previous-versions
for f in "$S"/manifests/v*/etcd.yaml; do
	[ -e "$f" ] && f=${f%/*} && printf '%s\n' "${f##*/}"
done

section snapshots
set -- "$S"/snapshots/*.db
[ ! -e "$1" ] || for sized in $(cd "$S/snapshots" && exec stat -c %n:%s -- *.db); do
	read -r line <"$S/snapshots/${sized%.db:*}.proof" && printf '%s %s %s\n' "${sized%.db:*}.proof" "${sized##*:}" "$line"
done 2>/dev/null

set -- "$S"/backups/*.age
if [ -e "$1" ]; then
	section backups
	(cd "$S/backups" && exec stat -c '%s %Y %n' -- *.age) 2>/dev/null
fi

show owner "$S/owner"
show fence "$S/fence"
show generation "$S/generation"
# Until the kubelet has started with new flags, the former ones count.
if [ -e "$S/kubelet-former/flags" ]; then
	show kubelet-flags "$S/kubelet-former/flags"
	show registration "$S/kubelet-former/registration"
else
	show kubelet-flags "$R/var/lib/kubelet/kubeadm-flags.env"
	show registration "$S/registration"
fi
show kubelet-patch "$S/patches/3-host/kubeletconfiguration+merge.json"
command -v curl >/dev/null 2>&1 || section no-curl
command -v openssl >/dev/null 2>&1 || section no-openssl
[ ! -e "$S/timer-failure" ] || show timer-failure "$S/timer-failure"
[ -e "$S/protects-hosts" ] && section protects-hosts
[ -d "$S/patches/0-dns" ] && section dns-patch
section journal
entries=''
[ ! -r "$S/journal" ] || entries=$(latest_entries)
printf '%s\n' "$entries"
section jobs
running=''
for d in "$S"/jobs/*/; do
	d=${d%/}
	read -r line <"$d/id" || continue
	if read -r result <"$d/rc"; then
		printf 'ended %s %s\n' "$line" "$result"
	elif { ! [ -e "$d/began" ] && is_locked "$S/lock"; } || job_lives "$d"; then # whoever starts a job holds the host's lock
		printf 'running %s\n' "$line"
		running="$running $line"
	elif read -r result <"$d/rc"; then # it has ended meanwhile
		printf 'ended %s %s\n' "$line" "$result"
	else
		printf 'interrupted %s\n' "$line"
	fi
done 2>/dev/null
section parts
# Parts from an earlier boot are not listed: they must be verified first (store.sh).
if [ -r "$S/store/.boot" ] && read -r line <"$S/store/.boot" && [ "$line" = "$boot" ]; then
	for f in "$S"/store/*; do
		[ -f "$f" ] && printf '%s\n' "${f##*/}"
	done
fi
section moved-tags
[ -r "$S/registry/moved" ] && cat "$S/registry/moved"
if [ -d "$S/registry/deliveries" ]; then
	# Half a list would make a delivery look unused, so it is printed whole or not at all.
	section deliveries
	listed=$(cd "$S/registry/deliveries" && exec awk 'FNR == 1 { print FILENAME }
		/\/(current|revisions\/sha256\/[^\/]*)\/link$/ { sub(/^docker\/registry\/v2\/repositories\//, ""); print }' ./* 2>/dev/null) &&
		printf '%s\n' "$listed"
	section unneeded
	[ -s "$S/registry/unneeded" ] && cat "$S/registry/unneeded" 2>/dev/null
fi
section managed
managed=''
[ ! -r "$S/managed" ] || managed=$(exec cat "$S/managed")
printf '%s\n' "$managed"
section digests
separators=$IFS IFS=$newline
# shellcheck disable=SC2086 # the patterns are lines
set -- etc/kubernetes/pki/api-server/*.yaml $IMAGE_TEXTS
[ ! -d "$S/manifests" ] ||
	set -- "$@" etc/kubernetes/manifests/*.yaml var/lib/sealcluster/manifests/*.yaml var/lib/sealcluster/manifests/healthy/*.yaml
set -f
if [ "${#managed}" -gt 30000 ]; then
	printf '%s\n' "$managed" | cut -c 68- | print_listed_digests 2>/dev/null
else
	for line in $managed; do set -- "$@" "${line#*/}"; done
fi
# shellcheck disable=SC2086 # the paths are lines
print_digests $FILES "$@" 2>/dev/null
set +f
IFS=$separators
describe_node_files "$WANT_CERTS" 2>/dev/null

# `systemctl show` would also tell which units exist, but systemd then sends all their properties, which takes three times as long.
set --
for unit in $UNITS; do
	unit_exists "$unit" && set -- "$@" "$unit"
done
states=''
if [ $# -gt 0 ] && [ -d "$R/run/systemd/system" ]; then
	section units
	states=$(exec systemctl is-active "$@" 2>/dev/null)
	printf '%s\n' "$*" "$states"
fi

read_request_timeout
test_disks 2>/dev/null
# Until kubeadm has set up the kubelet, it fails by design. A join watches the static pods itself.
[ -e "$R/var/lib/kubelet/kubeadm-flags.env" ] && is_node=1 || is_node=''
case "$entries|$running" in *' started kubeadm-join '*'|'*' kubeadm-join '*) is_node='' ;; esac
if [ -n "$is_node" ]; then
	test_units "$states" "$@"
	test_runtime
	test_kubelet
	each_line test_proxy "$PROXIES"
	each_line test_registry "$REGISTRIES"
	ask_queued_ports
	[ -z "$WANT_POD" ] || [ -n "${runtime_silent:-}" ] || test_pod
	each_line test_static_pod "$STATIC_PODS"
fi 2>/dev/null
[ -z "$REGISTRY" ] || has_images "$R$REGISTRY/docker/registry/v2" || section registry-empty
if [ -n "$REGISTRY" ]; then
	describe_data "$VOLUMES" 2>/dev/null
	# Mounts guard an adopted host, or one of 0.3.0, until it has markers. They also tell whether etcd has a disk of its own.
	if [ -n "$WANT_ETCD" ] || [ ! -e "$data_record" ]; then describe_mounts "$REGISTRY"; fi
fi

if [ -n "$IMAGE_SETTINGS" ] && [ -n "$is_node" ]; then
	describe_content "$IMAGE_SOURCES" "$IMAGE_SETTINGS" "$IMAGE_NAMES" "$IMAGE_MODULES" "$entries" 2>/dev/null
	describe_containerd "$IMAGE_ROOT" 2>/dev/null
fi

if [ -n "$DIRECTORIES" ]; then
	section directories-missing
	printf '%s\n' "$DIRECTORIES" | while IFS= read -r directory; do
		[ -d "$R$directory" ] || printf '%s\n' "$directory"
	done
fi

# Connects to all its arguments side by side. bash names the one that was refused in its error.
# shellcheck disable=SC2016 # bash expands them, not this shell
connect_to_all='for target; do { exec 3<>"$target" && echo "$target: open"; } & done
trap "kill \$(jobs -p) 2>/dev/null" TERM
wait'

# add_target <address> <port> [static pod that must be there]
add_target() {
	[ -z "${3-}" ] || [ -e "$R/etc/kubernetes/manifests/$3" ] || return 0
	targets="$targets /dev/tcp/$1/$2"
}

show_reply() {
	case $replies in
	*"/dev/tcp/$1/$2: open"*) printf '%s %s\n' "$1" "$2" ;;
	*"/dev/tcp/$1/$2: Connection refused"*) printf '%s %s refused\n' "$1" "$2" ;;
	esac
}

# Shows the newest container of a load balancer that does not answer, and its last lines.
show_silent_balancer() {
	[ -n "${3-}" ] && [ -e "$R/etc/kubernetes/manifests/$3" ] || return 0
	case $replies in *"/dev/tcp/$1/$2: open"*) return 0 ;; esac
	pod=$(exec timeout 3 crictl pods -q --state ready --label "component=${3%.yaml}")
	[ -n "$pod" ] && container=$(exec timeout 3 crictl ps -a -q --pod "${pod%%"$newline"*}") && [ -n "$container" ] || return 0
	show_container 3 "${container%%"$newline"*}" balancer-container
}

# The probe of the VIP makes the kernel ask the network who has it.
[ -z "$VIP" ] || (address=$VIP && forget_address_owner)

if [ -n "$PROBE" ]; then
	section answers
	targets='' replies=''
	each_line add_target "$PROBE"
	# shellcheck disable=SC2086 # the targets are words
	[ -z "$targets" ] || replies=$(exec timeout 2 bash -c "$connect_to_all" bash $targets 2>&1)
	each_line show_reply "$PROBE"
	each_line show_silent_balancer "$PROBE" 2>/dev/null
fi

if [ -n "$VIP" ] && command -v ip >/dev/null 2>&1; then
	address=$VIP
	section vip-device
	address_device
	section vip-owner
	address_owner
fi

if [ -n "$NETWORK" ]; then
	section network
	probe_network "$NETWORK"
fi

if [ -n "$PORTS" ]; then
	section holders
	# Listening sockets (0A) and open connections. Ports of closed connections can be used again.
	cat "$R/proc/net/tcp" "$R/proc/net/tcp6" 2>/dev/null | awk -v ports="$PORTS" '
		BEGIN { n = split(ports, list, " "); for (i = 1; i <= n; i++) wanted[list[i]] = 1 }
		{ n = split($2, a, ":"); port = a[n] }
		port in wanted && $4 ~ /^(0A|01|02|08)$/ && $10 > 0 && (!(port in inode) || $4 == "0A") { state[port] = $4; inode[port] = $10 }
		END { for (port in inode) print port, state[port], inode[port] }' | while read -r port state inode; do
		process=$(find /proc/[0-9]*/fd -lname "socket:\[$inode\]" 2>/dev/null | head -n 1 | cut -d / -f 3)
		printf '%s %s %s %s\n' "$port" "$state" "$process" "$(cat "/proc/$process/comm" 2>/dev/null)"
	done
fi

if [ -n "$WANT_ADDRESS" ]; then
	section own-addresses
	# Scripts do not get SSH_CONNECTION, but their shell or sudo has started with it.
	process=$$
	while [ "${process:-0}" -gt 1 ] && ! tr '\000' '\n' <"/proc/$process/environ" | grep '^SSH_CONNECTION='; do
		process=$(sed -n 's/^PPid:.//p' "/proc/$process/status")
	done 2>/dev/null | cut -d ' ' -f 3
	ip -4 route get 203.0.113.1 2>/dev/null | sed -n 's/.* src \([0-9.]*\).*/\1/p' # only asks the kernel
fi

if [ -n "$WANT_REBOOT" ]; then
	section reboot
	if [ -e "$R/run/reboot-required" ] || [ -e "$R/run/reboot-needed" ]; then
		echo required
	elif command -v needs-restarting >/dev/null 2>&1; then
		# Its exit code is 1 too if it fails.
		LC_ALL=C timeout 10 needs-restarting -r 2>/dev/null | grep -m 1 '^Reboot is required'
	fi
fi
section reboot-request
[ -e "$R/run/sealcluster-reboot" ] && reboot_request=yes || reboot_request=''
printf '%s\n' "$reboot_request"
if [ -n "$WANT_REBOOT$reboot_request" ] && shutdown_blocked; then section shutdown-blocked; fi

[ -z "$WANT_NEXT_BOOT" ] || describe_next_boot 2>/dev/null

if [ -n "$WANT_ETCD" ]; then
	show etcd-divergence "$S/etcd-divergence"
	answers=$(ask_etcd)
	case "$? $answers" in
	*' {'*)
		section etcd-status
		printf '%s\n' "$answers"
		;;
	'7 '*) ;; # nothing listens there, so etcdctl would fail too
	*)
		# Without etcd's key, etcdctl would fail. On a new host, a crictl would also be the host's own.
		if [ -r "$R/etc/kubernetes/pki/etcd/server.key" ] && container=$(running_container etcd) && [ -n "$container" ]; then
			section etcd-status
			etcdctl_in "$container" endpoint status -w json 2>/dev/null
			section etcd-members
			if etcdctl_in "$container" member list -w json 2>/dev/null; then
				section etcd-data
				etcdctl_in "$container" get "$identity_key" -w json 2>/dev/null
			fi
		fi
		;;
	esac
fi

if [ -n "$WANT_FITNESS" ]; then
	section tools
	for tool in $TOOLS; do
		command -v "$tool" >/dev/null 2>&1 || printf '%s\n' "$tool"
	done
	section os-release
	grep -h -s -E '^ID(_LIKE)?=' "$R/etc/os-release" || grep -h -s -E '^ID(_LIKE)?=' "$R/usr/lib/os-release"
	section kernel
	release=$(uname -r)
	printf '%s\n' "$release"
	index=$R/lib/modules/$release/modules
	section modules
	unloaded='' loaded=''
	for module in $MODULES; do
		[ ! -e "$R/sys/module/$module/initstate" ] || loaded=${loaded:+$loaded|}$module # one that is built in has no state
		[ -d "$R/sys/module/$module" ] && continue
		case $module in
		overlay) grep -qw overlay "$R/proc/filesystems" && continue ;;
		br_netfilter) [ -e "$R/proc/sys/net/bridge/bridge-nf-call-iptables" ] && continue ;;
		nf_conntrack) [ -e "$R/proc/sys/net/netfilter/nf_conntrack_max" ] && continue ;;
		# Without the index, as in a container, only the kernel's configuration can tell that it lacks any other module.
		*) [ -e "$index.dep" ] || is_configured_out "$module" "$release" || continue ;;
		esac
		if command -v modprobe >/dev/null 2>&1; then
			modprobe -n -q "$module" 2>/dev/null && unloaded="$unloaded $module"
		else
			grep -q -s "/$(printf '%s' "$module" | tr _- ..)\\.ko" "$index.dep" "$index.builtin"
		fi || printf '%s\n' "$module"
	done
	for module in $unloaded; do
		section module-obstacles "$module"
		module_obstacles "$module" 2>/dev/null
	done
	# A rule that is newer than the module's loading takes effect at the next boot. A container's modules are loaded by its host.
	[ -z "$loaded" ] || [ -e "$R/run/systemd/container" ] || ! refusing_rules "($loaded)" >/dev/null || for module in $(printf '%s' "$loaded" | tr '|' ' '); do
		section module-obstacles "$module"
		refusing_rules "$module"
	done
	if [ -e "$R/sys/fs/cgroup/cgroup.controllers" ]; then
		show controllers "$R/sys/fs/cgroup/cgroup.controllers"
	else
		section controllers
		sed -n 's/^\([a-z_]*\)[[:space:]].*[[:space:]]1$/\1/p' "$R/proc/cgroups" 2>/dev/null
	fi
	section namespaces
	for namespace in ipc mnt net pid uts; do
		[ ! -d "$R/proc/self/ns" ] || [ -L "$R/proc/self/ns/$namespace" ] || printf '%s ' "$namespace"
	done
	section read-only
	for directory in $WRITABLE; do
		nearest=$R$directory
		while [ -n "$nearest" ] && ! [ -e "$nearest" ]; do nearest=${nearest%/*}; done
		[ -w "${nearest:-/}" ] || printf '%s\n' "$directory"
	done
	section data-disks
	shared=''
	for found in $(exec stat -L -c %d:/%n var/lib var/lib/kubelet var/lib/containerd var/lib/etcd var/lib/sealos var/lib/sealcluster var/log 2>/dev/null); do
		[ "${found%%:*}" = "${shared:=${found%%:*}}" ] || printf '%s %s\n' "${found#*:}" "$(df -P -k "$R${found#*:}/" | tail -n 1)"
	done
	section inodes
	stat -f -c '%c %d' "$R/var/lib/kubelet/" 2>/dev/null || stat -f -c '%c %d' "$R/var/lib/"
	section swap
	sed -n 's/^SwapTotal: *\([0-9]*\).*/\1/p' "$R/proc/meminfo"
	section noexec
	set -- "$R/var/lib/sealos" "$S" "$R/opt/cni/bin" "$R/usr/bin" "$R/var/lib/kubelet" "$R/var/lib/containerd"
	real_paths=$(exec readlink -m "$@") prefix=$R awk 'BEGIN {
		count = split(ENVIRON["real_paths"], real, "\n")
		while ((getline <"/proc/mounts") > 0) {
			point = $2 == "/" ? "/" : $2 "/"
			for (i = 1; i <= count; i++) if (index(real[i] "/", point) == 1 && length(point) >= longest[i]) { longest[i] = length(point); options[i] = $4 }
		}
		for (i = 1; i <= count; i++) if (options[i] ~ /(^|,)noexec(,|$)/) print substr(ARGV[i], length(ENVIRON["prefix"]) + 1)
	}' "$@"
	describe_additions 2>/dev/null
fi

if [ -n "$WANT_PREFLIGHT" ]; then
	section routes
	cat "$R/proc/net/route" 2>/dev/null
	section route-tables
	ip -4 route show table all 2>/dev/null | grep ' table ' | head -n 5000
	section routes-ipv6
	ip -6 route show table all 2>/dev/null | head -n 5000
	section pod-resolv
	cat "$R/run/systemd/resolve/resolv.conf" 2>/dev/null || cat "$R/etc/resolv.conf" 2>/dev/null
	section name-sources
	sed -n 's/#.*//; s/^ *hosts: *//p' "$R/etc/nsswitch.conf" 2>/dev/null
	section occupied
	for directory in /var/lib/etcd /var/lib/containerd /var/lib/kubelet; do
		# Of kubelet's directory only a whole disk matters: single files in it are saved when it is emptied.
		[ "$directory" != /var/lib/kubelet ] || [ -L "$R$directory" ] || grep -q -F " $R$directory " /proc/mounts || continue
		find "$R$directory/" -mindepth 1 -maxdepth 1 ! -name lost+found -printf "$directory/%f\n" -quit 2>/dev/null
	done
	section leftovers
	for f in "$R"/etc/kubernetes/*.conf "$R"/etc/kubernetes/manifests/* "$R/var/lib/kubelet/config.yaml" "$R/var/lib/etcd/member" \
		"$R/etc/kubernetes/pki/ca.crt" "$R/var/lib/kubelet/pki/kubelet-client-current.pem" \
		"$R"/etc/cni/net.d/*.conf* "$R/etc/rancher" "$R/var/lib/rancher" "$R/var/lib/k0s" "$R/var/run/docker.sock" \
		"$R/etc/systemd/system/kubelet.service" "$R/usr/lib/systemd/system/kubelet.service" "$R/lib/systemd/system/kubelet.service"; do
		[ -e "$f" ] && printf '%s\n' "${f#"$R"}"
	done
	describe_container 2>/dev/null
	[ -e "$S/owner" ] || describe_traces 2>/dev/null
fi

section shutdown-schedule
shutdown_schedule
if shutdown_under_way; then
	section shutting-down
	# It unmounts /var while a connection may still be open, and then looks as if nobody had claimed it.
	[ -e "$S/owner" ] || section stopping
fi
section end
exit 0
