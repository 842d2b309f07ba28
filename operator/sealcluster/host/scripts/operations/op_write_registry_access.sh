# Writes a host's keys and logins of the cluster's registry, and lets the image put them to use.
# Uses: managed registry_unit registry_users
# Inputs: root server config must_reach in/files in/remove
access=$R/etc/cluster-registry
local_unit=$R/etc/systemd/system/registry.service.d/10-sealcluster-local.conf
doing="writing the registry's keys"

for target in $must_reach; do
	# shellcheck disable=SC2016 # the inner shell expands them
	timeout 10 bash -c ': <>"/dev/tcp/${0%:*}/${0##*:}"' "$target" 2>/dev/null ||
		fail "this host cannot connect to $target, and pulls without TLS until it can: open that port, or set spec.registry.pullPort"
done

put_all "$R" || fail "$doing: the disk may be full: $(disk_usage "${R:-/}")"
while read -r path; do
	rm -f "$R$path" || fail "removing $path: $?"
done <in/remove

# This comes before the record, which tells others that they can pull without TLS again.
wanted_address=any
[ ! -e "$local_unit" ] || wanted_address=loopback
if [ -n "$config" ] && [ "$(push_address "${server##*:}")" != "$wanted_address" ]; then
	output=$(systemctl daemon-reload 2>&1) || fail "$doing: reloading systemd: $output"
	restart_registry "${server##*:}"
fi

record_managed
for folder in "$access" "${local_unit%/*}"; do
	[ ! -d "$folder" ] || rmdir --ignore-fail-on-non-empty "$folder" || fail "removing $folder: $?"
done

# The next two steps are not left to the image, because the host may have gone back to one without TLS.
users=$R$config/registry_htpasswd
if [ -n "$config" ] && [ -e "$users" ] && [ -e "$access/push.htpasswd" ]; then
	merged_users "$access/push.htpasswd" "$users" >in/users || fail "$doing: reading $users failed"
	cmp -s in/users "$users" || { install -m 600 in/users "$users.tmp" && replace_with_tmp "$users"; } || fail "$doing: replacing $users failed"
fi
if [ ! -e "$access/server.pem" ] && [ -e "$R/etc/systemd/system/registry-pull.socket" ]; then
	output=$(systemctl disable --now registry-pull.socket registry-pull.service 2>&1) || fail "stopping the read-only registry: $output"
fi

[ -e "$R$root/scripts/registry-hosts.sh" ] || exit 0
cd "$R$root/scripts" && bash registry-pull.sh && bash registry-hosts.sh "$server"
