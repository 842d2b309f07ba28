# Takes the manifests of the control plane's static pods aside and waits until their containers have ended. With `version`, those of this earlier
# version take their place.
# Uses: etcd restore
# Inputs: version
doing='stopping the control plane'
mkdir -p "$aside" && chmod 700 "$aside" && rm -f "$aside/emptied" || fail "$doing: making $aside failed: $(disk_usage "$S")"

# return_to_version: makes the manifests of the earlier version the copies that kubeadm wrote last. The API server's tells that it is done.
return_to_version() {
	if ! runs_version "$version"; then
		previous=$S/manifests/$version
		for pod in etcd kube-controller-manager kube-scheduler kube-apiserver; do
			cp -p "$previous/$pod.yaml" "$S/manifests/.new" && sync "$S/manifests/.new" && mv "$S/manifests/.new" "$S/manifests/$pod.yaml" || return 1
		done
		[ ! -e "$previous/etcdutl" ] || { rm -f "$snapshots/etcdutl" && ln "$previous/etcdutl" "$snapshots/etcdutl"; } || return 1
	fi
	rm -rf "$S/manifests/healthy" && sync "$S/manifests"
}
[ -z "$version" ] || return_to_version || fail "$doing: restoring the static pods of $version failed: $(disk_usage "$S")"

# is_untried <pod>: an interrupted trial of settings may have left a manifest with which it cannot start. One of another version stays.
is_untried() {
	[ -e "$S/on-trial" ] && [ -e "$S/manifests/$1.yaml" ] || return 1
	[ "$(grep '^ *image:' "$S/manifests/$1.yaml")" = "$(grep '^ *image:' "$(manifest_of "$1")")" ]
}

for pod in $pods; do
	file=$R/etc/kubernetes/manifests/$pod.yaml
	kept=$aside/$pod.yaml
	source=$S/manifests/$pod.yaml
	[ -n "$version" ] || is_untried "$pod" || source=$(manifest_of "$pod")
	[ -e "$source" ] || fail "$doing: there is no manifest $file, and no copy of it" 66
	[ "$source" = "$kept" ] || { cp -p "$source" "$kept.new" && sync "$kept.new" && mv "$kept.new" "$kept"; } ||
		fail "$doing: copying $source failed: $(disk_usage "$S")"
	sync "$aside" && rm -f "$file"
done

running() {
	for pod in $pods; do
		running_container "$pod" || return 1
	done
}
waited=0
while :; do
	# Containers outlive containerd, so its silence does not mean that they have ended.
	left=$(running) || fail "$doing: the container runtime does not answer; containerd must run" 69
	[ -n "$left" ] || break
	# A kubelet that has not reached the API since it started ignores removed manifests. It would start the old pods again, and never new ones.
	if [ "$waited" = 60 ]; then systemctl try-restart kubelet.service; fi
	# A kubelet that does not run does not end them.
	if [ "$waited" -ge 60 ] && command -v crictl >/dev/null 2>&1; then printf '%s\n' "$left" | xargs crictl stop >/dev/null 2>&1; fi
	[ "$waited" -lt 120 ] || fail "$doing: its containers still run: $(printf '%s' "$left" | tr '\n' ' ')"
	sleep 1
	waited=$((waited + 1))
done
