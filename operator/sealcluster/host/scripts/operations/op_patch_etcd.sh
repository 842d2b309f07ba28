# Restarts this host's etcd with another tag of its image.
# Uses: images staging
# Inputs: tag node
await_restart
image=$(image_in "$pod_manifests/etcd.yaml") && [ -n "$image" ] || fail "updating etcd: $pod_manifests/etcd.yaml names no image" 66
pull_again "${image%:*}:$tag" || fail "updating etcd: pulling ${image%:*}:$tag failed"
mkdir in/staged && sed "s#image: $image\$#image: ${image%:*}:$tag#" "$pod_manifests/etcd.yaml" >in/staged/etcd.yaml ||
	fail "updating etcd: the disk may be full: $(disk_usage "$S")"
trap keep_etcd_manifest EXIT
replace_static_pods || exit
