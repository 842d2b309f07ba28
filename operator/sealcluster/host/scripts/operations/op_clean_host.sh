# Removes everything that SealCluster and Kubernetes left on the host. Steps continue after failures; the check at the end decides.
# Uses: kubeadm removal network hosts ports fingerprint firewall timer shared_data
# Inputs: root hosts_names vip_routes subnets only_prepared in/commands in/env

remove_timer
# Stop other jobs: their results are no longer needed. Jobs refuse `systemctl stop`.
systemctl list-units --all --plain --no-legend 'sealcluster-*.service' 2>/dev/null | while read -r unit _; do
	[ "$unit" != "sealcluster-${d##*/}.service" ] || continue
	systemctl stop "$unit" 2>/dev/null && continue
	systemctl kill -s KILL "$unit"
	name=${unit#sealcluster-}
	n=0
	while job_lives "$S/jobs/${name%.service}" && [ "$n" -lt 150 ]; do
		n=$((n + 1))
		sleep 0.1
	done
done
systemctl disable -q sealcluster-address.service 2>/dev/null

if [ -d "$R$root/scripts" ]; then
	PATH="$PATH:$R$root/bin"
fi
# Prints the sysctls of the files in /etc in the order in which they are applied.
# Each line has the path below /proc/sys and the value, with one space between all words.
configured_settings() {
	grep -h -s -a '' "$R"/etc/sysctl.d/*.conf "$R/etc/sysctl.conf" | tr -d '\r' |
		sed -n 's/^[ \t-]*\([A-Za-z0-9_./][A-Za-z0-9_./-]*\)[ \t]*=\([^#]*\).*/\1 \2/p' |
		awk '{ gsub(/\./, "/", $1); $1 = $1; print }'
}
# saved_setting <name>: prints the value that the sysctl had when the host was claimed.
saved_setting() {
	sed -n "s|^/proc/sys/$1:||p" "$S/settings"
}
note_proxy_mode
cilium_settings=''
if [ -e "$R/run/cilium" ] || [ -e "$R/etc/sysctl.d/99-zzz-override_cilium.conf" ]; then
	cilium_settings='net/ipv4/conf/all/rp_filter=0 net/ipv4/fib_multipath_use_neigh=1 kernel/timer_migration=0'
fi
configured_settings | sort -u >in/settings || printf 'the list of kernel settings is incomplete: %s\n' "$(disk_usage "$d")"
if [ -n "$only_prepared" ]; then
	cluster_directories=''
else
	reset_kubeadm
fi

# The image's clean script removes containerd's folders only if they are empty.
cut -c 67- "$S/managed" 2>/dev/null | grep '^/etc/containerd/certs\.d/' | while read -r path; do
	rm -f "$R$path"
	rmdir "$R${path%/*}" 2>/dev/null
done

# The scripts of an earlier image, to which the host has gone back, do not know the read-only registry.
for unit in registry-pull.socket registry-pull.service; do
	[ -e "$R/etc/cluster-registry/server.pem" ] && unit_exists "$unit" || continue
	output=$(systemctl disable --now "$unit" 2>&1) || printf 'stopping %s: %s\n' "$unit" "$output"
done

[ -n "$only_prepared" ] || save_foreign_files
spare_shared_data
number=0
while [ -e "$d/in/commands/$number" ]; do
	if [ -d "$R$root/scripts" ]; then
		in_env "$d/in/commands/$number" "$R$root/scripts" || printf 'clean script %s: exit code %s\n' "$((number + 1))" "$?"
	fi
	number=$((number + 1))
done
restore_links

# Kept in a variable, because a file would be empty on a full disk.
leftovers=''
report_leftover() {
	leftovers="$leftovers$1;"
	printf '%s\n' "$1" >>out
}

# as_claimed <file>: was it there before the claim, with the same content? Then it is not ours.
as_claimed() {
	line=$(printf '%s\t%s' "${1#"$R"/}" "$(sha256sum 2>/dev/null <"$1" | cut -d ' ' -f 1)")
	grep -q -x -F -e "$line" "$S/picture" 2>/dev/null
}

# Stop services that a failed clean script left running.
for unit in kubelet image-cri-shim registry-pull registry containerd; do
	file=$R/etc/systemd/system/$unit.service
	[ -e "$file" ] && ! as_claimed "$file" && grep -q -e "$root" -e /usr/bin "$file" || continue
	grep -q -i -e kube -e sealos -e containerd -e distribution -e registry "$file" || continue
	systemctl disable --now "$unit.service" >/dev/null 2>&1
	rm -f "$file"
	for drop_in in "$file.d"/*; do
		as_claimed "$drop_in" || rm -rf "$drop_in"
	done
	rmdir "$file.d" 2>/dev/null
done
restore=$R/etc/systemd/system/kubelet.service.d/90-sealcluster-hosts.conf
rm -f "$restore"
rmdir "${restore%/*}" 2>/dev/null
as_claimed "$R/etc/sysctl.d/99-zzz-override_cilium.conf" || rm -f "$R/etc/sysctl.d/99-zzz-override_cilium.conf"
# The kubelet writes this file to have time for its pods at a shutdown.
delay=etc/systemd/logind.conf.d/99-kubelet.conf
if [ -e "$R/$delay" ] && ! as_claimed "$R/$delay"; then
	rm -f "$R/$delay"
	cut -f 1 "$S/picture" 2>/dev/null | grep -q -x -F "${delay%/*}" || rmdir "$R/${delay%/*}" 2>/dev/null
	systemctl kill -s HUP --kill-who=main systemd-logind.service 2>/dev/null
fi
remove_copies
systemctl daemon-reload

# Repeat what all clean scripts do, in case one failed half-way.
unmount_below "$R/var/lib/kubelet"
if [ -z "$only_prepared" ] && ! systemctl is-active -q containerd.service; then
	unmount_below "$R/run/containerd"
	remove_tree "$R/var/lib/containerd"
	remove_tree "$R/run/containerd"
fi
remove_hidden_runtime_data

clean_network
systemctl stop kubepods.slice 2>/dev/null

remove_firewall_rules || report_leftover "rules in the firewall"

: >in/block
write_hosts "$hosts_names" "$S/hosts.claimed" || report_leftover /etc/hosts

unmount_below "$R/run/calico"
unmount_below "$R/run/cilium"
for path in $cluster_directories run/image-cri-shim.sock run/sealcluster-tests run/sealcluster-reboot; do
	remove_tree "$R/$path"
done
restore_foreign_files
find "$R/usr/libexec/kubernetes" -depth -type d -empty -delete 2>/dev/null
if ! grep -q -x -F opt/cni "$S/picture" 2>/dev/null; then
	remove_tree "$R/opt/cni/bin" && rmdir "$R/opt/cni" 2>/dev/null
fi
if [ -L "$R/var/lib/registry" ]; then
	case $(readlink "$R/var/lib/registry") in
	"$R$root"/*) rm -f "$R/var/lib/registry" ;;
	esac
fi
for file in "$R/etc/sysctl.conf" "$R/etc/security/limits.conf"; do
	[ -e "$file" ] && grep -q '# sealos' "$file" || continue
	file=$(readlink -f "$file")
	cp -p "$file" "$file.sealcluster" && sed '/# sealos$/d; /^# *sealos/d' "$file" >"$file.sealcluster" && sync "$file.sealcluster" &&
		mv "$file.sealcluster" "$file" || rm -f "$file.sealcluster"
done

if [ -e "$S/etcd-user" ]; then userdel etcd; fi
release_ports
rm -f "$R/etc/sysctl.d/90-sealcluster-ipv6.conf"
# Restore the saved kernel settings: those from removed configuration files, and those that kubelet and kube-proxy change.
if [ -s "$S/settings" ]; then
	configured_settings | sort -u >in/settings.left
	{
		comm -23 in/settings in/settings.left | while read -r name value; do
			[ "$name" != "$reserved" ] || continue
			# If the owner's files name it too, the removed value must still be in force, and their last line must ask for the saved one.
			last_line=$(configured_settings | awk -v name="$name" '$1 == name' | tail -n 1)
			if [ -n "$last_line" ]; then
				[ "$(tr '\t' ' ' 2>/dev/null <"$R/proc/sys/$name")" = "$value" ] || continue
				[ "$last_line" = "$name $(saved_setting "$name" | tr '\t' ' ')" ] || continue
			fi
			printf '%s\n' "$name"
		done
		for name in kernel/panic kernel/panic_on_oops kernel/keys/root_maxkeys kernel/keys/root_maxbytes vm/overcommit_memory vm/panic_on_oom \
			net/ipv4/ip_forward net/ipv4/conf/all/route_localnet net/netfilter/nf_conntrack_max \
			net/netfilter/nf_conntrack_tcp_timeout_established net/netfilter/nf_conntrack_tcp_timeout_close_wait; do
			printf '%s\n' "$name"
		done
		# Cilium's agent sets these values. Any other one is the owner's choice, and stays.
		for setting in $cilium_settings; do
			if grep -q -s -x "${setting#*=}" "$R/proc/sys/${setting%=*}"; then printf '%s\n' "${setting%=*}"; fi
		done
		# It comes last, because the kernel turns it on when forwarding ends. ufw and hardened hosts have it off.
		echo net/ipv4/conf/all/accept_redirects
	} | while read -r name; do
		old=$(saved_setting "$name")
		[ -n "$old" ] && [ -w "$R/proc/sys/$name" ] && [ "$(cat "$R/proc/sys/$name")" != "$old" ] || continue
		printf '%s\n' "$old" >"$R/proc/sys/$name" || printf 'setting %s: not restored to %s\n' "$name" "$old"
	done
fi
cd / || exit 1
case $root in
/*/*/*) for path in "$root" "$root.new" "$root.old"; do remove_tree "$R$path"; done ;;
esac
cluster_dir=${root%/*}
case $cluster_dir in
/var/lib/sealos/data/?*)
	# Remove the entries one by one first, because the root file system's directory may be a mount point.
	for path in "$R$cluster_dir"/*; do remove_tree "$path"; done
	remove_tree "$R$cluster_dir"
	;;
esac
rmdir "$R/var/lib/sealos/data" "$R/var/lib/sealos" 2>/dev/null
cd "$d" || exit 1

[ -n "$only_prepared" ] || for path in /etc/kubernetes /etc/cni /var/lib/etcd /var/lib/kubelet /var/log/pods /run/calico /run/cilium "$root"; do
	removed "$R$path" || { [ -L "$R$path" ] && ! behind_our_link "${path#/}"; } || report_leftover "$path"
done
report_network_leftovers
points=$(mounts_below "$R/var/lib/kubelet" | tr '\n' ' ')
[ -z "$points" ] || report_leftover "mounts $points"
for process in kubelet kube-apiserver kube-controller-manager kube-scheduler kube-proxy etcd; do
	for status in "$R"/proc/[0-9]*/comm; do
		read -r comm 2>/dev/null <"$status" || continue
		[ "$comm" = "$(printf '%.15s' "$process")" ] || continue
		# An etcd outside of every pod is somebody else's.
		[ "$process" != etcd ] || grep -q -s kubepods "${status%comm}cgroup" || continue
		report_leftover "process $process"
	done
done
if [ -e "$R/etc/systemd/system/kubelet.service" ]; then report_leftover kubelet.service; fi
# Its unit file may be gone by now. Only a socket that is stopped frees the port.
if [ -e "$R/etc/cluster-registry/server.pem" ] && [ "$(systemctl is-active registry-pull.socket 2>/dev/null)" = active ]; then
	systemctl stop registry-pull.socket || report_leftover registry-pull.socket
fi
remove_timer || report_leftover "$timer.timer"
if [ -e "$restore" ]; then report_leftover "${restore#"$R"}"; fi
[ -z "$leftovers" ] || fail "cleaning the host: these are left: $(printf '%s' "$leftovers" | cut -c 1-1000)"

take_lock || fail "cleaning the host: its lock is held by another process" 75
cut -c 67- "$S/managed" 2>/dev/null | while read -r path; do rm -f "$R$path"; done
rmdir "$R/etc/cluster-registry" "$R/etc/systemd/system/registry.service.d" 2>/dev/null
differences >out
remove_own_files
release_lock
