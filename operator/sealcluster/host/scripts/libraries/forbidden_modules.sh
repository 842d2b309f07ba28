# Finds what keeps a kernel module from loading although the kernel has it. A dry run of modprobe succeeds in all these cases.

# modprobe_rules <pattern>: prints FILE:LINE for each line of modprobe's configuration that begins so. Fails if there is none.
modprobe_rules() {
	(cd "${R:-/}" && grep -s -H -n -E "^[[:space:]]*$1([[:space:]]|\$)" etc/modprobe.d/*.conf run/modprobe.d/*.conf \
		usr/local/lib/modprobe.d/*.conf lib/modprobe.d/*.conf) | cut -d : -f 1,2 | sed 's#^#/#' | grep .
}

# Other install rules load the module themselves, as firewalld's for nf_conntrack does.
refusing_command='[/a-z]*(true|false)'

# refusing_rules <pattern of modules>: as modprobe_rules, for the install rules that keep one of them from loading.
refusing_rules() {
	modprobe_rules "install[[:space:]]+${1}[[:space:]]+$refusing_command"
}

# is_configured_out <module> <release>: succeeds if the kernel shows its configuration, and that lacks the module.
# It knows those that kube-network-policies needs, which kernels for containers and small VMs often go without.
is_configured_out() {
	case $1 in
	nft_ct) kernel_option=NFT_CT ;;
	nft_queue) kernel_option=NFT_QUEUE ;;
	nfnetlink_queue) kernel_option=NETFILTER_NETLINK_QUEUE ;;
	nf_conntrack_netlink) kernel_option=NETFILTER_NETLINK_GLUE_CT ;; # the part of it that tells the queue of connections
	*) return 1 ;;
	esac
	{ gzip -d -c "$R/proc/config.gz" || cat "$R/boot/config-$2"; } 2>/dev/null |
		awk -F = -v option="CONFIG_$kernel_option" '$1 == option { found = 1 } END { exit found || !NR }'
}

# module_obstacles <module>: prints one obstacle a line, as FILE:LINE or as the name of a setting.
module_obstacles() {
	load_steps=$(modprobe -n -v "$1")
	[ -n "$load_steps" ] || return 0 # it is loaded, built in or missing
	# A rule against a module that this one needs has the same effect. In the names, - and _ are the same.
	with_dependencies=$(modprobe -C /dev/null --show-depends "$1" | sed -n 's#^insmod .*/\([^/]*\)\.ko.*#|\1#p' | tr -d '\n')
	with_dependencies=$(printf '(%s)' "$1$with_dependencies" | sed 's/[-_]/[-_]/g')
	if printf '%s\n' "$load_steps" | grep -q -E "^install[[:space:]]+$refusing_command"; then
		refusing_rules "$with_dependencies" || echo modprobe.d
	fi
	# `blacklist` only stops the loading on demand, and nothing loads these by name.
	case $1 in
	veth | vxlan | xt_*) modprobe_rules "blacklist[[:space:]]+$1" ;;
	esac
	if grep -q -s -E "(^| )module_blacklist=([^ ]*,)?$with_dependencies(,| |\$)" "$R/proc/cmdline"; then echo module_blacklist; fi
	if grep -q -s -x 1 "$R/proc/sys/kernel/modules_disabled"; then echo kernel.modules_disabled; fi
}
