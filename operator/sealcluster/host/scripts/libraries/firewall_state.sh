# Reads the state of firewalld and ufw, and of our rules in them.
firewalld_ipset=$R/etc/firewalld/ipsets/sealcluster.xml
firewalld_ipset6=$R/etc/firewalld/ipsets/sealcluster6.xml
firewalld_input=$R/etc/firewalld/policies/sealcluster.xml
firewalld_forward=$R/etc/firewalld/policies/sealcluster-route.xml
firewalld_zone=$R/etc/firewalld/zones/sealcluster-pods.xml

# A firewalld that is about to start counts too: its files are what matters.
firewalld_on() {
	[ -d "$R/etc/firewalld" ] || return 1
	case $(systemctl is-active firewalld.service 2>/dev/null) in
	active | activating | reloading) return 0 ;;
	esac
	return 1
}

ufw_on() {
	[ -e "$R/etc/ufw/ufw.conf" ] && command -v ufw >/dev/null 2>&1 || return 1
	while IFS= read -r ufw_line || [ -n "$ufw_line" ]; do
		case $ufw_line in ENABLED=[Yy][Ee][Ss]* | ENABLED=[\"\'][Yy][Ee][Ss]*) return 0 ;; esac
	done <"$R/etc/ufw/ufw.conf"
	return 1
}

# Prints our rules as the firewalls store them. ufw writes the comment of a rule in hexadecimal: this is "sealcluster".
stored_rules() {
	cat "$firewalld_ipset" "$firewalld_ipset6" "$firewalld_input" "$firewalld_forward" "$firewalld_zone" 2>/dev/null
	grep -s -h ' comment=7365616c636c7573746572$' "$R/etc/ufw/user.rules"
	# Without those for a port, which ufw adds for both families: the record of a cluster with IPv4 alone has none from this file.
	grep -s -h ' comment=7365616c636c7573746572$' "$R/etc/ufw/user6.rules" | grep -v ' tcp '
	return 0
}
