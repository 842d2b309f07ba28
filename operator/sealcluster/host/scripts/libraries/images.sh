# Pulls container images through the host's own image service, several at a time. Some images' services rename them, so kubeadm cannot do it.
pull() {
	if [ -d "$S/mirror/${1%%/*}" ]; then # an adopted host's containerd does not know the cluster's registry
		ctr -n k8s.io content fetch --hosts-dir "$S/mirror" "$1" >/dev/null
	elif command -v crictl >/dev/null 2>&1; then
		crictl pull "$1" >/dev/null
	else
		# An image that is there is pulled too, because its tag may name another digest now. One that the init script imported cannot be.
		ctr -n k8s.io images pull --hosts-dir /etc/containerd/certs.d "$1" >/dev/null || [ -n "$(ctr -n k8s.io images ls -q "name==$1")" ]
	fi
}

pull_again() {
	for pause in 1 3 0; do
		if output=$(pull "$1" 2>&1); then
			printf 'pulled %s\n' "$1"
			return 0
		fi
		printf '%s: %s\n' "$1" "$output" >&2
		sleep "$pause"
	done
	return 1
}

pull_missing() {
	crictl inspecti -q "$1" >/dev/null 2>&1 || pull_again "$1"
}

# Waits for the running pulls.
wait_for_batch() {
	for one in $batch; do
		wait "${one%%=*}" || failed="$failed${one#*=} "
	done
	batch='' running=0
}

# pull_images <kubeadm>: the images that this kubeadm lists for $version, filtered by $role, and those in $images. With $only_missing, a tag
# that the host has goes on naming the same image. Lists are kept in variables, because containerd may have filled the disk.
pull_images() {
	wanted=$("$1" config images list --kubernetes-version "$version") || fail "listing the images of $version: kubeadm failed"
	[ "$role" != worker ] || wanted=$(printf '%s\n' "$wanted" | grep -E '/(kube-proxy|pause):')
	wanted=$(printf '%s\n' "$wanted" "$images" | sort -u)
	[ -n "$wanted" ] || fail "pulling images: kubeadm listed none"
	batch='' running=0 failed=''
	for image in $wanted; do
		[ -z "${only_missing-}" ] || ! crictl inspecti -q "$image" >/dev/null 2>&1 || continue
		pull_again "$image" &
		batch="$batch $!=$image"
		running=$((running + 1))
		[ "$running" -lt 3 ] || wait_for_batch
	done
	wait_for_batch
	[ -z "$failed" ] || fail "pulling images: these failed: $failed"
}

# Prints `<name>:<tag> <id>` of the host's images.
tagged_images() {
	crictl images --no-trunc 2>/dev/null | awk 'NR > 1 && $2 != "<none>" { print $1 ":" $2, $3 }'
}

# Before a pull on a host of the cluster: notes what the tags name, for `stop_replaced_containers`.
note_tagged_images() {
	[ ! -e "$R/var/lib/kubelet/config.yaml" ] || [ -s "$S/tagged-images" ] || tagged_images >"$S/tagged-images"
}

# Stops the containers of images whose tag names another image by now. kubelet would leave them running, and starts them from the new one.
stop_replaced_containers() {
	[ -s "$S/tagged-images" ] || return 0
	tagged_images | awk 'NR == FNR { was[$1] = $2; next } $1 in was && was[$1] != $2 { print was[$1] }' "$S/tagged-images" - | sort -u |
		while read -r replaced; do crictl ps -q --image "$replaced"; done | xargs -r crictl stop --timeout 20 >/dev/null && rm -f "$S/tagged-images"
}
