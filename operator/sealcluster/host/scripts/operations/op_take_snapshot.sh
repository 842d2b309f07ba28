# Saves a snapshot of this host's etcd member, proves it, and deletes old ones.
# Uses: take_snapshot
# Inputs: version keep spared reserve_mib urgent data_uid least_revision
find_etcd
take_snapshot "$urgent"
