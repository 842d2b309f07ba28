# Reloads firewalld without changing what others have set only at run time, such as the port of SSH or the bans of fail2ban.

# Prints the settings in force, except ours, as `<option of their zone, policy or set> <kind>[=<value>]`. Each of these has a line
# of the kind `exists` too.
firewalld_settings() {
	for firewalld_scope in zone:zones policy:policies; do
		firewall-cmd "--list-all-${firewalld_scope#*:}" >in/firewalld.list || return 1
		awk -v scope="${firewalld_scope%:*}" '
			/^[^ \t]/ { owner = "--" scope "=" $1; print owner, "exists" }
			/^  (interfaces|sources|services|ports|protocols|source-ports|icmp-blocks|ingress-zones|egress-zones):/ {
				for (i = 2; i <= NF; i++) print owner, substr($1, 1, length($1) - 2) "=" $i
			}
			/^  (forward|masquerade|icmp-block-inversion): yes/ { print owner, substr($1, 1, length($1) - 1) }
			/^\tport=/ { print owner, "forward-port=" $1 }
			/^\trule / { print owner, "rich-rule=" substr($0, 2) }
		' in/firewalld.list
	done >in/firewalld.all
	firewalld_sets=$(firewall-cmd --get-ipsets) || return 1
	for firewalld_set in $firewalld_sets; do
		echo "--ipset=$firewalld_set exists"
		firewall-cmd --ipset="$firewalld_set" --get-entries | awk -v owner="--ipset=$firewalld_set" 'NF { print owner, "entry=" $1 }'
	done >>in/firewalld.all
	sed -E '/^--[a-z]+=sealcluster(6|-[a-z]+)? /d' in/firewalld.all
}

# firewalld_change add|remove <settings> <other settings>: does that with those that the others lack, if these have their owner.
# One call takes all of one owner and kind, because there may be thousands.
firewalld_change() {
	awk 'NR == FNR { owners[$1]; known[$0]; next } $1 in owners && !($0 in known)' "$3" "$2" >in/firewalld.changes
	sed -E 's/^([^ ]+ [a-z-]+).*/\1/' in/firewalld.changes | sort -u | while read -r owner kind; do
		# A source or an interface is in one zone. It only moves: pods may depend on a zone that the reload has first given it.
		case $1-$kind in
		remove-source | remove-interface) continue ;;
		add-source | add-interface) verb=change ;;
		*) verb=$1 ;;
		esac
		awk -v owner="$owner" -v kind="$kind" -v verb="$verb" '
			$1 == owner && ($2 == kind || index($2, kind "=") == 1) { print "--" verb "-" substr($0, length(owner) + 2) }
		' in/firewalld.changes | xargs -d '\n' firewall-cmd -q "$owner" || echo "warning: firewalld did not $1 each $kind of $owner again after its reload" >&2
	done
}

# Prints the chains and then the rules of the direct interface, as the options that add them.
firewalld_direct_rules() {
	firewall-cmd --direct --get-all-chains | sed -n 's/^./--add-chain &/p'
	firewall-cmd --direct --get-all-rules | sed -n 's/^./--add-rule &/p'
}

reload_firewalld() {
	if ! firewall-cmd -q --state; then # it has not loaded its files, so its settings are nobody's choice
		firewall-cmd -q --reload
		return
	fi
	firewalld_settings >in/firewalld.before && firewalld_direct_rules >in/firewalld.direct || return 1
	firewall-cmd -q --reload && firewalld_settings >in/firewalld.after || return 1
	firewalld_change remove in/firewalld.after in/firewalld.before
	firewalld_change add in/firewalld.before in/firewalld.after
	firewalld_direct_rules >in/firewalld.kept
	grep -v -x -F -f in/firewalld.kept in/firewalld.direct | xargs -r -L 1 firewall-cmd -q --direct ||
		echo "warning: firewalld did not add each direct rule again after its reload" >&2
}
