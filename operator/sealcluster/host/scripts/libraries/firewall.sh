# Changes our rules in firewalld and ufw. The rules of other people stay as they are.
# Uses: firewall_state firewall_interfaces firewall_guard firewalld_reload

# ufw_rules <file>: makes the lines of the file, such as `allow from 10.0.0.1`, our rules. It adds before it deletes.
ufw_rules() {
	ufw show added >in/ufw.added || return 1
	sed -n "s/^ufw \(.*\) comment 'sealcluster'\$/\1/p" in/ufw.added >in/ufw.ours &&
		sed -n -E "s/ comment '.*//; s/ (deny|reject|limit) / allow /; s/^ufw //p" in/ufw.added >in/ufw.all || return 1
	# ufw would overwrite somebody else's rule for the same traffic. That one stays, also if it denies.
	while read -r rule; do
		! printf '%s\n' "$rule" | sed 's/ deny / allow /' | grep -q -x -F -f in/ufw.all || continue
		# Rules for the cluster's own traffic come first, so that no rule that denies a port splits the cluster.
		case $rule in
		route\ allow\ in\ *) rule="route prepend ${rule#route }" ;;
		allow*\ from\ *) rule="prepend $rule" ;;
		esac
		# shellcheck disable=SC2086 # the rule is words
		ufw $rule comment sealcluster </dev/null || exit 1
	done <"$1" || return 1
	grep -v -x -F -f "$1" in/ufw.ours | while read -r rule; do
		case $rule in
		route\ *) rule="route delete ${rule#route }" ;;
		*) rule="delete $rule" ;;
		esac
		# shellcheck disable=SC2086 # the rule is words
		ufw $rule </dev/null || exit 1
	done
}

# Removes all our rules. Fails if one is left.
remove_firewall_rules() {
	if command -v ufw >/dev/null 2>&1 && stored_rules | grep -q '^### tuple'; then
		: >in/ufw.none && ufw_rules in/ufw.none
	fi
	if [ -e "$firewalld_ipset" ] || [ -e "$S/firewalld" ]; then
		# The policies go first: without the set that they name, firewalld would not start.
		for file in "$firewalld_input" "$firewalld_forward" "$firewalld_zone" "$firewalld_ipset6" "$firewalld_ipset"; do
			rm -f "$file" "$file.old"
		done
		! firewalld_on || reload_firewalld || return 1
	fi
	remove_guard && [ -z "$(stored_rules)" ]
}
