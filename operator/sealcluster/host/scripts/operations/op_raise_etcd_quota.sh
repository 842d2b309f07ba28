# Restarts this host's etcd with another quota. kubeadm cannot: it first stores its configuration, and a full etcd refuses that.
# Uses: staging
# Inputs: quota node
await_restart
mkdir in/staged && with_quota "$quota" "$pod_manifests/etcd.yaml" >in/staged/etcd.yaml ||
	fail "raising etcd's quota: the disk may be full: $(disk_usage "$S")"
grep -q -e "--quota-backend-bytes=$quota\$" in/staged/etcd.yaml || fail "raising etcd's quota: $pod_manifests/etcd.yaml does not run the command etcd" 66
trap keep_etcd_manifest EXIT
replace_static_pods || exit
