# Restarts this host's etcd with another tag of its image.
# Uses: images staging
# Inputs: tag node
await_restart
image=$(image_in "$pod_manifests/etcd.yaml") && [ -n "$image" ] || fail "updating etcd: $pod_manifests/etcd.yaml names no image" 66
pull_again "${image%:*}:$tag" || fail "updating etcd: pulling ${image%:*}:$tag failed"
mkdir in/staged && sed "s#image: $image\$#image: ${image%:*}:$tag#" "$pod_manifests/etcd.yaml" >in/staged/etcd.yaml ||
	fail "updating etcd: the disk may be full: $(disk_usage "$S")"
# The copy tells that nobody has edited the manifest. It is made however the job ends, also after a rollback.
trap 'cp -p "$pod_manifests/etcd.yaml" "$S/manifests/" && rm -f "$S/manifests/healthy/etcd.yaml" && flush_tree "$S/manifests"' EXIT
replace_static_pods || exit
