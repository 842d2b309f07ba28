# Finds the interfaces that pods use, and tells whether our rules in the firewall still admit all of them.
# Uses: base firewall_state

# Has `pods NETWORKS`, and a line for each admitted interface: `given NAME`, or `device NAME` or `link NAME` if a route has shown it.
firewall_interfaces=$S/firewall-interfaces
guard_script=$S/firewall-guard
guard_table='inet sealcluster-pods'

# unlisted_interfaces <file like $firewall_interfaces>: prints its line for each further interface to which the host routes pods.
# A VPN or a provider may use the same addresses. So a device without hardware addresses does not count, nor does the network of an
# address or a lease, unless a bridge has it, or the name is a known plugin's. The devices of single pods are listed by their prefix.
unlisted_interfaces() {
	read -r _ routed <"$1" || return 1
	for network in $routed; do
		case $network in *:*) ip -o -6 route show root "$network" ;; *) ip -o -4 route show root "$network" ;; esac
	done | awk -v file="$1" '
		function covered(name,    pattern) {
			for (pattern in listed) if (pattern == name || (pattern ~ /\+$/ && index(name, substr(pattern, 1, length(pattern) - 1)) == 1)) return 1
		}
		BEGIN {
			listed["lo"]
			while ((getline <file) > 0) listed[$2]
			while (("ip -o -d link show" | getline) > 0) {
				sub(/[:@].*/, "", $2)
				kind[$2] = / link\/(none|ppp)/ ? "vpn" : / bridge forward_delay/ ? "bridge" : ""
			}
		}
		{
			for (i = 1; i < NF; i++) if ($i == "dev") {
				name = $(i + 1)
				of_plugin = name ~ /^(antrea|kilo|kube-|ovn|tun-|weave)/
				of_others = kind[name] == "vpn" || (kind[name] != "bridge" && / proto (kernel|dhcp|ra)/)
				if (covered(name) || (of_others && !of_plugin)) continue
				if ($1 !~ /\// && !/ via / && match(name, /[0-9a-f]+$/) && RLENGTH >= 8 && RSTART > 2) name = substr(name, 1, RSTART - 1) "+"
				listed[name]
				print (/ via / && !of_plugin ? "link" : "device"), name
			}
		}'
}

# Prints a command that gives its input to nftables. A host with firewalld may lack nft, but its Python has the library.
nft_command() {
	IFS= read -r shebang <"$(command -v firewall-cmd)" &&
		printf "%s -c '%s'\n" "${shebang#??}" 'import sys, nftables; code, _, error = nftables.Nftables().cmd(sys.stdin.read()); sys.exit(code and error)'
}

has_guard() {
	python_nft=$(nft_command) && echo "list table $guard_table" | sh -c "$python_nft" 2>/dev/null
}

# Succeeds if our rules are as the last job has left them, and admit all interfaces that pods use.
firewall_intact() {
	[ -e "$S/firewall" ] && stored_rules | cmp -s - "$S/firewall" || return 1
	[ ! -e "$guard_script" ] || ! firewalld_on || has_guard || return 1
	[ ! -e "$firewall_interfaces" ] || [ -z "$(unlisted_interfaces "$firewall_interfaces")" ]
}
