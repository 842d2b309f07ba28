# Opens firewalld and ufw, whichever is on, for the cluster's hosts and pods, and the API server's port for everybody.
# Uses: firewall
# Inputs: pods port in/addresses

# put_xml <file>: writes standard input there, if it differs. firewalld reads only names that end in .xml.
put_xml() {
	{ printf '<?xml version="1.0" encoding="utf-8"?>\n' && cat; } >in/xml || return 1
	cmp -s in/xml "$1" && return 0
	[ "$1" = "$firewalld_ipset" ] || : >"$S/firewalld" || return 1
	mkdir -p "${1%/*}" && cp in/xml "$1.new" && sync "$1.new" && mv "$1.new" "$1"
}

# policy <egress zone> <more elements>. Unlike a zone, a policy takes no address out of the zone that the host gives it.
policy() {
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
	[ -e "$firewalld_zone" ] || ! firewall-cmd --permanent --get-zone-of-source="$pods" >/dev/null 2>&1 || return 0
	put_xml "$firewalld_zone" <<-XML
		<zone target="ACCEPT">
		  <description>Written by SealCluster, which removes it when the host is released.</description>
		  <source address="$pods"/>
		  <forward/>
		</zone>
	XML
}

# A reload drops what others have not made permanent, in some versions also their iptables rules. So only new policies
# cause one, and changes of the hosts do not. $S/firewalld has text once firewalld has loaded the policies.
open_firewalld() {
	firewall-cmd --help | grep -q -e --get-policies ||
		fail "opening firewalld: it is older than 0.9 and has no policies; update it, or set the variable manageFirewall to false" 69
	{ echo '<ipset type="hash:ip">' && sed 's#.*#  <entry>&</entry>#' in/addresses && echo '</ipset>'; } |
		put_xml "$firewalld_ipset" || return 1
	api=''
	[ -z "$port" ] || api="<port port=\"$port\" protocol=\"tcp\"/>"
	policy HOST "$api" | put_xml "$firewalld_input" || return 1
	policy ANY '' | put_xml "$firewalld_forward" || return 1
	put_zone || return 1
	if ! [ -s "$S/firewalld" ] || ! firewall-cmd --ipset=sealcluster --get-entries >in/entries; then
		firewall-cmd -q --reload && firewall-cmd --info-policy=sealcluster >/dev/null && echo loaded >"$S/firewalld"
		return
	fi
	grep -v -x -F -f in/entries in/addresses >in/add
	grep -v -x -F -f in/addresses in/entries | grep . >in/remove
	[ ! -s in/add ] || firewall-cmd -q --ipset=sealcluster --add-entries-from-file="$d/in/add" || return 1
	[ ! -s in/remove ] || firewall-cmd -q --ipset=sealcluster --remove-entries-from-file="$d/in/remove"
}

open_ufw() {
	{
		sed 's/^/allow from /' in/addresses
		printf '%s\n' "allow from $pods" "route allow from $pods" "route allow to $pods"
		[ -z "$port" ] || echo "allow $port/tcp"
	} >in/ufw.wanted && ufw_rules in/ufw.wanted && sync "$R/etc/ufw/user.rules"
}

! firewalld_on || open_firewalld || fail "opening firewalld failed; see journalctl -u firewalld"
! ufw_on || open_ufw || fail "opening ufw failed"
stored_rules >"$S/firewall.tmp" && replace_with_tmp "$S/firewall" || fail "writing $S/firewall failed: $(disk_usage "$S")"
