# Opens firewalld and ufw, whichever is on, for the cluster's hosts and pods, and the API server's port for everybody.
# Uses: firewall
# Inputs: pods pods6 port in/addresses

# put_xml <file>: writes standard input there, if it differs. firewalld reads only names that end in .xml.
put_xml() {
	{ printf '<?xml version="1.0" encoding="utf-8"?>\n' && cat; } >in/xml || return 1
	cmp -s in/xml "$1" && return 0
	[ "$1" = "$firewalld_ipset" ] || [ "$1" = "$firewalld_ipset6" ] || : >"$S/firewalld" || return 1
	mkdir -p "${1%/*}" && cp in/xml "$1.new" && sync "$1.new" && mv "$1.new" "$1"
}

# policy <egress zone> <more elements>. Unlike a zone, a policy takes no address out of the zone that the host gives it.
policy() {
	[ -z "$pods6" ] || set -- "$1" "$(printf '<rule family="ipv6"><source %s/><accept/></rule>' 'ipset="sealcluster6"' "address=\"$pods6\"")$2"
	cat <<-XML
		<policy target="CONTINUE" priority="-100">
		  <description>Written by SealCluster, which removes it when the host is released.</description>
		  <ingress-zone name="ANY"/>
		  <egress-zone name="$1"/>
		  <rule family="ipv4"><source ipset="sealcluster"/><accept/></rule>
		  <rule family="ipv4"><source address="$pods"/><accept/></rule>
		  $2
		</policy>
	XML
}

# firewalld 2 applies no policy between two interfaces that have no zone, so the pods need one of their own. A network
# can be in only one: if somebody has given it one already, that stays.
put_zone() {
	source6=${pods6:+"<source address=\"$pods6\"/>"}
	[ -e "$firewalld_zone" ] || ! firewall-cmd --permanent --get-zone-of-source="$pods" >/dev/null 2>&1 || return 0
	put_xml "$firewalld_zone" <<-XML
		<zone target="ACCEPT">
		  <description>Written by SealCluster, which removes it when the host is released.</description>
		  <source address="$pods"/>$source6
		  <forward/>
		</zone>
	XML
}

# A reload drops what others have not made permanent, in some versions also their iptables rules. So only new policies
# cause one, and changes of the hosts do not. $S/firewalld has text once firewalld has loaded the policies.
open_firewalld() {
	firewall-cmd --help | grep -q -e --get-policies ||
		fail "opening firewalld: it is older than 0.9 and has no policies; update it, or set the variable manageFirewall to false" 69
	grep -v : in/addresses >in/sealcluster
	grep : in/addresses >in/sealcluster6
	ipset_xml sealcluster '' | put_xml "$firewalld_ipset" || return 1
	[ -z "$pods6" ] || ipset_xml sealcluster6 '<option name="family" value="inet6"/>' | put_xml "$firewalld_ipset6" || return 1
	api=''
	[ -z "$port" ] || api="<port port=\"$port\" protocol=\"tcp\"/>"
	policy HOST "$api" | put_xml "$firewalld_input" || return 1
	policy ANY '' | put_xml "$firewalld_forward" || return 1
	put_zone || return 1
	[ -s "$S/firewalld" ] && update_ipset sealcluster && { [ -z "$pods6" ] || update_ipset sealcluster6; } && return
	firewall-cmd -q --reload && firewall-cmd --info-policy=sealcluster >/dev/null && echo loaded >"$S/firewalld"
}

# ipset_xml <name> <options>
ipset_xml() {
	echo "<ipset type=\"hash:ip\">$2" && sed 's#.*#  <entry>&</entry>#' "in/$1" && echo '</ipset>'
}

# update_ipset <name>: changes the entries of the set that firewalld has loaded.
update_ipset() {
	firewall-cmd --ipset="$1" --get-entries >in/entries || return 1
	grep -v -x -F -f in/entries "in/$1" >in/add
	grep -v -x -F -f "in/$1" in/entries | grep . >in/remove
	[ ! -s in/add ] || firewall-cmd -q --ipset="$1" --add-entries-from-file="$d/in/add" || return 1
	[ ! -s in/remove ] || firewall-cmd -q --ipset="$1" --remove-entries-from-file="$d/in/remove"
}

open_ufw() {
	{
		sed 's/^/allow from /' in/addresses
		for subnet in $pods $pods6; do
			printf '%s\n' "allow from $subnet" "route allow from $subnet" "route allow to $subnet"
		done
		[ -z "$port" ] || echo "allow $port/tcp"
	} >in/ufw.wanted && ufw_rules in/ufw.wanted && sync "$R"/etc/ufw/user*.rules
}

! firewalld_on || open_firewalld || fail "opening firewalld failed; see journalctl -u firewalld"
! ufw_on || open_ufw || fail "opening ufw failed"
stored_rules >"$S/firewall.tmp" && replace_with_tmp "$S/firewall" || fail "writing $S/firewall failed: $(disk_usage "$S")"
