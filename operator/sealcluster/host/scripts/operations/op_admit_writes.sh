# Lets a restored etcd with one member accept writes.
# Uses: etcd_writes
# Inputs: default_quota full_percent
doing='making the restored etcd writable'
read_space || fail "$doing: etcd does not answer on this host" 69
admit_writes
