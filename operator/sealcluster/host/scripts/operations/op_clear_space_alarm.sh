# Clears etcd's alarm NOSPACE.
# Uses: etcd
# Inputs: none
doing='clearing the alarm NOSPACE of etcd'
container=$(running_container etcd)
[ -n "$container" ] || fail "$doing: etcd does not run on this host" 69

alarms=$(etcdctl_in "$container" alarm list) || fail "$doing: listing the alarms failed"
# etcdctl can only clear all alarms at once, and the others protect the data.
if other=$(printf '%s\n' "$alarms" | grep 'alarm:' | grep -v NOSPACE); then fail "$doing: there is another one: $other"; fi
etcdctl_in "$container" alarm disarm
