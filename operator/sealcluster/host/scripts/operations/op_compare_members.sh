# Fails unless the voters of etcd, apart from one member, have the same data. It changes nothing.
# Uses: etcd_hashes
# Inputs: member_id
doing='comparing the members of etcd'
require_equal_voters "$member_id"
