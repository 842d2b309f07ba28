# Binds to interfaces what firewalld admits by its source, which a rule of firewalld cannot do.
# It is a table of nftables, because a reload of firewalld can delete all rules of iptables.
# Uses: base journal firewall_interfaces

guard_unit=$R/etc/systemd/system/sealcluster-firewall.service
guard_link=$R/etc/systemd/system/firewalld.service.wants/sealcluster-firewall.service

# of_family <network> <addresses>: prints those of the network's family.
of_family() {
	for candidate in $2; do
		case "$1 $candidate" in *:*' '*:* | *.*' '*.*) printf '%s\n' "$candidate" ;; esac
	done
}

# guard_chain <input or forward> <pod networks> <interfaces> <destinations, or `any`>
# It drops only what our rules in firewalld would admit, so that the host's other addresses keep the rules of their zones.
guard_chain() {
	printf '%s\n' "chain $1 {" "type filter hook $1 priority 0;" 'ct state established,related accept'
	for interface in lo $3; do printf 'iifname "%s" accept\n' "$interface"; done | tr + '*'
	for guarded in $2; do
		case $guarded in *:*) header=ip6 ;; *) header=ip ;; esac
		[ "$4" != any ] || echo "$header saddr $guarded drop"
		for destination in $(of_family "$guarded" "$4"); do echo "$header saddr $guarded $header daddr $destination drop"; done
	done
	echo '}'
}

# put_guard <pod networks> <interfaces> <own addresses, or `any`>: replaces the table in one step, now and whenever firewalld starts.
put_guard() {
	[ "$3" = any ] && forwarded=any || forwarded=$1
	{
		printf '%s\n' "$(nft_command) <<END" "add table $guard_table" "delete table $guard_table" "table $guard_table {"
		guard_chain input "$1" "$2" "$3"
		guard_chain forward "$1" "$2" "$forwarded"
		printf '%s\n' '}' END
	} >"$guard_script.tmp" && replace_with_tmp "$guard_script" && sh "$guard_script" || return 1
	mkdir -p "${guard_link%/*}" && cat >"$guard_unit.tmp" <<-UNIT || return 1
		[Unit]
		Description=Admits the pod network only on the cluster's interfaces (SealCluster)
		RequiresMountsFor=$S

		[Service]
		Type=oneshot
		ExecStart=/bin/sh $guard_script
	UNIT
	replace_with_tmp "$guard_unit" && ln -s -f "$guard_unit" "$guard_link" && systemctl daemon-reload
}

# Removes the table and its unit. Until its reload, systemd would run the unit with each start of firewalld.
remove_guard() {
	[ -e "$guard_script" ] || return 0
	! has_guard || echo "delete table $guard_table" | sh -c "$(nft_command)" || return 1
	rm -f "$guard_link" "$guard_unit"
	rmdir "${guard_link%/*}" 2>/dev/null
	systemctl daemon-reload && rm -f "$guard_script"
}
