# Opens firewalld and ufw, whichever is on, for the cluster's hosts and pods, and the API server's port for everybody.
# Pods are admitted only on the cluster's interfaces: `devices` belong to the pod network, and `links` are the host's own.
# Uses: firewall
# Inputs: pods pods6 port devices link_addresses in/addresses
subnets="$pods${pods6:+ $pods6}"

# Adds to `devices` and `links` what the host's routes show, and keeps what they have shown before: after a boot, routes come late.
find_interfaces() {
	links=$(ip -o address show | awk -v own=" $link_addresses " '{ sub(/\/.*/, "", $4) } $2 != "lo" && index(own, " " $4 " ") { print $2 }')
	{
		printf 'pods %s\n' "$subnets"
		for name in $devices $links; do printf 'given %s\n' "$name"; done
		grep -s -E '^(device|link) ' "$firewall_interfaces"
	} >"$firewall_interfaces.tmp"
	unlisted_interfaces "$firewall_interfaces.tmp" >in/unlisted && cat in/unlisted >>"$firewall_interfaces.tmp" || return 1
	devices=$({ printf '%s\n' "$devices" | tr ' ' '\n' && sed -n 's/^device //p' "$firewall_interfaces.tmp"; } | sort -u)
	links=$({ printf '%s\n' "$links" && sed -n 's/^link //p' "$firewall_interfaces.tmp"; } | grep . | sort -u)
}

# put_xml <file>: writes standard input there, if it differs. firewalld reads only names that end in .xml.
put_xml() {
	{ printf '<?xml version="1.0" encoding="utf-8"?>\n' && cat; } >in/xml || return 1
	cmp -s in/xml "$1" && return 0
	[ -e "$1" ] || : >"$S/firewalld" || return 1
	mkdir -p "${1%/*}" && cp in/xml "$1.new" && sync "$1.new" && mv "$1.new" "$1"
}

# Sets `zoned` to the devices for our zone, and `reach` to the host's addresses at which the policy admits pods by their source.
# An interface or a network can be in only one zone: if somebody has given it one, that stays. Where such a zone does not accept
# everything, the policies admit pods at `any` address.
plan_zone() {
	zoned='' reach=''
	firewall-cmd --permanent --list-all-zones >in/zones || return 1
	awk '/^[^ ]/ { zone = $1 } $1 == "target:" { target = $2 }
		zone != "sealcluster-pods" && ($1 == "interfaces:" || $1 == "sources:") { for (i = 2; i <= NF; i++) print $i, target }' in/zones >in/bound
	for name in $devices $subnets; do
		# What the policies admit from links, they admit from tunnels too. firewalld 2 makes rules for each pair of a zone's
		# interfaces, and in a container cannot load those of eight.
		case $name in flannel+ | tunl0 | *.calico | *.cali) [ -z "$links" ] || continue ;; esac
		target=$(awk -v name="$name" '$1 == name || (name ~ /\+$/ && index($1, substr(name, 1, length(name) - 1)) == 1) { print $2 }' in/bound)
		if printf '%s\n' "$target" | grep -q -v -x -e ACCEPT -e ''; then reach=any; fi
		case $name in */*) ;; *) cut -d ' ' -f 1 in/bound | grep -q -x -F "$name" || zoned="$zoned $name" ;; esac
	done
	# Without our zone, firewalld would have to be reloaded. A zone for the whole network comes before those of interfaces anyway.
	if [ ! -e "$firewalld_zone" ] && cut -d ' ' -f 1 in/bound | grep -q -x -F "$pods"; then zoned=''; fi
	[ -n "$reach" ] || [ -z "$links" ] || reach=$(own_networks)
}

# Prints the networks of the links, in which a VIP lies too, and the addresses of the devices.
own_networks() {
	ip -o address show scope global | awk -v devices="$devices" -v links="$links" '
		function listed(name, list,    patterns, n, i) {
			n = split(list, patterns)
			for (i = 1; i <= n; i++) if (patterns[i] == name || (sub(/\+$/, "", patterns[i]) && index(name, patterns[i]) == 1)) return 1
		}
		/ temporary / { next }
		listed($2, links) { print $4; next }
		listed($2, devices) { sub(/\/.*/, "", $4); print $4 }' | sort -u
}

# rich_rules <HOST or ANY>: prints the rules of the policy with this egress zone, as firewalld lists them.
rich_rules() {
	for subnet in $subnets; do
		case $subnet in *:*) family=ipv6 ipset=sealcluster6 ;; *) family=ipv4 ipset=sealcluster ;; esac
		printf 'rule family="%s" source ipset="%s" accept\n' "$family" "$ipset"
		from_pods="rule family=\"$family\" source address=\"$subnet\""
		if [ "$reach" = any ]; then
			printf '%s accept\n' "$from_pods"
		elif [ -n "$reach" ]; then
			[ "$1" = HOST ] && destinations=$(of_family "$subnet" "$reach") || destinations=$subnet
			for destination in $destinations; do printf '%s destination address="%s" accept\n' "$from_pods" "$destination"; done
		fi
	done
}

# policy <egress zone> <more elements>. Unlike a zone, a policy takes no address out of the zone that the host gives it.
policy() {
	cat <<-XML
		<policy target="CONTINUE" priority="-100">
		  <description>Written by SealCluster, which removes it when the host is released.</description>
		  <ingress-zone name="ANY"/>
		  <egress-zone name="$1"/>
		$(rich_rules "$1" | sed -E 's#^rule ([^ ]*) #  <rule \1>#; s#(source|destination) ([^ ]*) #<\1 \2/>#g; s#accept$#<accept/></rule>#')
		  $2
		</policy>
	XML
}

zone() {
	cat <<-XML
		<zone target="ACCEPT">
		  <description>Written by SealCluster, which removes it when the host is released.</description>
		$(for name in $zoned; do printf '  <interface name="%s"/>\n' "$name"; done)
		  <forward/>
		</zone>
	XML
}

# A reload drops new connections for a moment, and in some versions for good the
# iptables rules of others. So only a new file causes one. $S/firewalld has text once firewalld has loaded all files.
open_firewalld() {
	firewall-cmd --help | grep -q -e --get-policies ||
		fail "opening firewalld: it is older than 0.9 and has no policies; update it, or set the variable manageFirewall to false" 69
	plan_zone || return 1
	# firewalld 0.9 forwards everybody to a zone that accepts.
	case $(firewall-cmd --version) in 0.*) needs_guard=yes ;; *) needs_guard=$reach ;; esac
	[ -z "$needs_guard" ] || put_guard "$subnets" "$devices $links" "$reach" || return 1
	grep -v : in/addresses >in/sealcluster
	grep : in/addresses >in/sealcluster6
	ipset_xml sealcluster '' | put_xml "$firewalld_ipset" || return 1
	[ -z "$pods6" ] || ipset_xml sealcluster6 '<option name="family" value="inet6"/>' | put_xml "$firewalld_ipset6" || return 1
	api=''
	[ -z "$port" ] || api="<port port=\"$port\" protocol=\"tcp\"/>"
	policy HOST "$api" | put_xml "$firewalld_input" || return 1
	policy ANY '' | put_xml "$firewalld_forward" || return 1
	if [ -n "$zoned" ] || [ -e "$firewalld_zone" ]; then zone | put_xml "$firewalld_zone" || return 1; fi
	if [ ! -s "$S/firewalld" ] || ! update_firewalld; then
		reload_firewalld && firewall-cmd --info-policy=sealcluster >/dev/null && echo loaded >"$S/firewalld" || return 1
	fi
	[ -n "$needs_guard" ] || remove_guard
}

# ipset_xml <name> <options>
ipset_xml() {
	echo "<ipset type=\"hash:ip\">$2" && sed 's#.*#  <entry>&</entry>#' "in/$1" && echo '</ipset>'
}

# Gives the running firewalld what the files have. It adds everything before it removes anything.
update_firewalld() {
	update_ipset sealcluster && { [ -z "$pods6" ] || update_ipset sealcluster6; } || return 1
	: >in/surplus
	if [ -e "$firewalld_zone" ]; then
		# A manager of the network may have put a device into the default zone, so it is changed and not added.
		for name in $zoned; do echo "$name"; done | add_missing --zone=sealcluster-pods interface change || return 1
		: | add_missing --zone=sealcluster-pods source add || return 1
	fi
	rich_rules HOST | add_missing --policy=sealcluster rich-rule add &&
		rich_rules ANY | add_missing --policy=sealcluster-route rich-rule add &&
		printf '%s' "${port:+$port/tcp$newline}" | add_missing --policy=sealcluster port add || return 1
	while read -r object option; do
		firewall-cmd -q "$object" "$option" </dev/null || return 1
	done <in/surplus
}

# add_missing <zone or policy> <kind> <verb>: gives it the lines of standard input, and notes its other ones in in/surplus.
add_missing() {
	cat >in/wanted
	firewall-cmd "$1" "--list-${2}s" >in/listed </dev/null || return 1
	if [ "$2" = rich-rule ]; then grep . in/listed; else tr ' ' '\n' <in/listed | grep .; fi >in/present
	grep -v -x -F -f in/wanted in/present | sed "s/^/$1 --remove-$2=/" >>in/surplus
	grep -v -x -F -f in/present in/wanted | sed "s/^/--$3-$2=/" | xargs -r -d '\n' firewall-cmd -q "$1"
}

# update_ipset <name>: changes the entries of the set that firewalld has loaded.
update_ipset() {
	firewall-cmd --ipset="$1" --get-entries >in/entries || return 1
	grep -v -x -F -f in/entries "in/$1" >in/add
	grep -v -x -F -f "in/$1" in/entries | grep . >in/remove
	[ ! -s in/add ] || firewall-cmd -q --ipset="$1" --add-entries-from-file="$d/in/add" || return 1
	[ ! -s in/remove ] || firewall-cmd -q --ipset="$1" --remove-entries-from-file="$d/in/remove"
}

# What the cluster sends comes before the user's rules, and what others send to pods after them. That is for NodePorts and hostPorts,
# and an address of the pod network cannot use it from another interface.
open_ufw() {
	{
		sed 's/^/allow from /' in/addresses
		for subnet in $subnets; do
			for name in $devices $links; do printf '%s\n' "allow in on $name from $subnet" "route allow in on $name from $subnet"; done
		done
		for subnet in $subnets; do
			echo "route deny from $subnet to $subnet"
			for name in $devices $links; do echo "route allow out on $name to $subnet"; done
		done
		[ -z "$port" ] || echo "allow $port/tcp"
	} >in/ufw.wanted && ufw_rules in/ufw.wanted && sync "$R"/etc/ufw/user*.rules
}

find_interfaces || fail "finding the interfaces of the pod network failed"
! firewalld_on || open_firewalld || fail "opening firewalld failed; see journalctl -u firewalld"
! ufw_on || open_ufw || fail "opening ufw failed"
replace_with_tmp "$firewall_interfaces" && stored_rules >"$S/firewall.tmp" && replace_with_tmp "$S/firewall" ||
	fail "writing $S/firewall failed: $(disk_usage "$S")"
