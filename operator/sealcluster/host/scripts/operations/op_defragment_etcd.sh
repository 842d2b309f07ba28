# Defragments the etcd member of this host, after a compaction if one is asked for.
# Uses: etcd_space
# Inputs: used compact
doing='defragmenting etcd'
container=$(running_container etcd)
[ -n "$container" ] || fail "$doing: etcd does not run on this host" 69
defragment
