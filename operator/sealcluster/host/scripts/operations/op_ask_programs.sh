# Starts programs of the next Kubernetes version with arguments that end them at once, and prints `<number> <exit code> <its error>` for each.
# Inputs: directory version programs in/arguments
bin=$R$directory/bin

# in_container <number> <program>: runs it from its container image, without a network and without the host's files. It is not run as a pod, because
# the kubelet would stop a pod that it does not know.
in_container() {
	wanted=$(printf '%s\n' "$listed" | grep -e "/$2:")
	# An image service in front of containerd stores images under the name of the cluster's registry.
	image=$(ctr -n k8s.io images ls -q | awk -v wanted="${wanted#*/}" 'substr($0, index($0, "/") + 1) == wanted { print; exit }')
	[ -n "$image" ] || fail "Error: ctr finds no container image of $2"
	container=sealcluster-ask-$1
	remove_container
	trap remove_container EXIT
	xargs -0 timeout -k 5 60 ctr -n k8s.io run --read-only ${snapshotter:+"--snapshotter=$snapshotter"} "$image" "$container" "$2" <"in/arguments/$1"
}

remove_container() {
	ctr -n k8s.io tasks delete --force "$container" >/dev/null 2>&1
	ctr -n k8s.io containers delete "$container" >/dev/null 2>&1
}

# ask <number> <program>
ask() {
	case $2 in
	kubeadm | kubelet) xargs -0 timeout -k 5 60 "$bin/$2" <"in/arguments/$1" ;;
	*) (in_container "$1" "$2") ;;
	esac >"in/said-$1" 2>&1
	code=$?
	# Some programs print their whole help around the error.
	said=$(grep -m 1 -E '"command failed"|^([Ee]rror:|flag provided|invalid value|panic:)' "in/said-$1" || grep -v "^xargs: " "in/said-$1" | tail -n 1)
	printf '%s %s %.2000s\n' "$1" "$code" "$said" >"in/answer-$1"
}

listed=$("$bin/kubeadm" config images list --kubernetes-version "$version") || fail "listing the images of $version: kubeadm failed"
snapshotter=$(containerd config dump 2>/dev/null | sed -n 's/^ *snapshotter = .\([a-z][a-z0-9_.-]*\).$/\1/p' | head -n 1)
count=0
for program in $programs; do
	ask "$count" "$program" &
	count=$((count + 1))
done
wait
cat in/answer-* >out || fail "collecting the answers: the disk may be full: $(disk_usage "$d")"
