# Makes the host a member of a cluster: records how it was, writes the owner file, reserves ports and sets the hostname.
# Uses: ports fingerprint removal kubeadm marking
# Inputs: cluster name hostname ports adopted ipv6

# An interface that forwards ignores router advertisements, and loses their routes, unless accept_ra is 2. So that comes first.
forward_ipv6() {
	settings=$R/etc/sysctl.d/90-sealcluster-ipv6.conf
	{
		printf '# SealCluster: dual stack\n'
		(cd "$R/proc/sys" && grep -l -x '[12]' net/ipv6/conf/*/accept_ra) | while read -r setting; do
			interface=${setting%/*} && interface=${interface##*/}
			[ -z "$(ip -6 addr show dev "$interface" scope global 2>/dev/null)" ] || printf '%s = 2\n' "$setting"
		done
		printf '%s = 1\n' net/ipv6/conf/all/forwarding net/ipv6/conf/default/forwarding -net/bridge/bridge-nf-call-ip6tables
	} >in/ipv6.conf && mkdir -p "${settings%/*}" && cp in/ipv6.conf "$settings" && sync "$settings" || return 1
	sed '/^#/d; s/^-//' "$settings" | while read -r setting _ value; do
		[ ! -e "$R/proc/sys/$setting" ] || printf '%s\n' "$value" >"$R/proc/sys/$setting" || exit 1
	done
}

take_lock || fail "claiming the host: its lock is held by another process" 75
if [ -e "$S/owner" ]; then
	owner='' old=''
	read -r owner old <"$S/owner"
	if [ "$owner" != "$cluster" ]; then
		printf '%s %s\n' "$owner" "$old" >out
		fail "claiming the host: it belongs to cluster $owner as $old" 77
	fi
fi
# Remove jobs from before a release: their results must not count for this claim.
if ! [ -e "$S/owner" ]; then
	for other in "$S"/jobs/*; do
		[ "$other" = "$d" ] || rm -rf "$other"
	done
	rm -f "$S/managed" "$S/settings" "$S/created"
	unmark_data || fail "claiming the host: removing $data_record failed"
	grep -F " $step $digest $attempt " "$S/journal" >"$S/journal.tmp" && replace_with_tmp "$S/journal" || fail "claiming the host: writing $S/journal failed"
fi
if [ -n "$adopted" ]; then
	mkdir -p "$S/store" && chmod 700 "$S" "$S/store" "$S/jobs" && { [ ! -e "$R/etc/kubernetes/manifests/etcd.yaml" ] || keep_manifests; } &&
		replace "$S/adopted" yes && replace "$S/owner" "$cluster $name" || fail "claiming the host: writing to $S failed: $(disk_usage "$S")"
	release_lock
	exit 0
fi
if ! [ -e "$S/owner" ]; then
	fingerprint >"$S/picture.tmp" && replace_with_tmp "$S/picture" || fail "claiming the host: writing $S/picture failed: $(disk_usage "$S")"
	record_foreign_files && { [ ! -e "$R/etc/hosts" ] || cp "$R/etc/hosts" "$S/hosts.claimed"; } ||
		fail "claiming the host: listing the files that it has failed: $(disk_usage "$S")"
fi
mkdir -p "$S/store" "$S/jobs"
chmod 700 "$S" "$S/store" "$S/jobs"
# Save the kernel settings before we change any. binfmt_misc is excluded because reading it would mount it. `cat` hides the exit code of grep,
# which only reports unreadable settings.
[ -s "$S/settings" ] ||
	{ grep -rs --exclude-dir=binfmt_misc '' /proc/sys/kernel /proc/sys/vm /proc/sys/fs /proc/sys/net | cat >"$S/settings.tmp" && replace_with_tmp "$S/settings"; } ||
	fail "claiming the host: writing $S/settings failed: $(disk_usage "$S")"
[ -z "$ipv6" ] || forward_ipv6 || fail "claiming the host: turning on the forwarding of IPv6 failed"
replace "$S/ports" "$ports" || fail "claiming the host: writing $S/ports failed"
replace "$S/owner" "$cluster $name" || fail "claiming the host: writing $S/owner failed"
release_lock
reserve_ports
if [ -n "$hostname" ]; then
	[ "$(cat "$R/proc/sys/kernel/hostname")" = "$hostname" ] && [ "$(cat "$R/etc/hostname")" = "$hostname" ] ||
		hostnamectl set-hostname "$hostname" || fail "setting the hostname: hostnamectl failed"
fi
