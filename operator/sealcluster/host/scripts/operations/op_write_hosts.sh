# Replaces our block in /etc/hosts, also in the copies that pods have, and keeps it for the next boot.
# Uses: hosts clients
# Inputs: api_address api_name in/block in/files
! grep -q -s -x -F -e "$api_address $api_name" "$R/etc/hosts" && moved=$api_address || moved=''

# Save the copy first: the kubelet's next start restores it, so it must never be older than /etc/hosts.
put_all "$R" || fail "saving the entries of /etc/hosts for the next boot: the disk may be full: $(disk_usage "$S")"
if unit_exists kubelet.service && grep -q /kubelet.service.d/ in/moves; then systemctl daemon-reload; fi
write_hosts "" || fail "writing /etc/hosts: the disk may be full, or the file is not writable"
! command -v nscd >/dev/null 2>&1 || nscd -i hosts 2>/dev/null # it keeps names for an hour
update_pod_copies || fail "updating the copies of /etc/hosts in pods on the host's network: the disk may be full"
[ -z "$moved" ] || reconnect_clients "$moved"
