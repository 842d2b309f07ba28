# Replaces all static pods of the control plane in one restart. kubeadm would restart etcd under the running API server and then wait for each pod in
# turn, for three minutes. It still writes the manifests, into in/staged, and finds them in place when it upgrades.
# Uses: kubeadm kubelet upgrade leave node_lease static_pods api_server_files

cluster() {
	kubectl --kubeconfig "$R/etc/kubernetes/admin.conf" --cache-dir /dev/null --request-timeout 20s -n kube-system "$@"
}

image_in() {
	sed -n 's/^ *image: //p' "$1" | head -n 1
}

# etcd_tuning <manifest>: prints the flags of etcd that may change in a running cluster.
etcd_tuning() {
	grep -E '^ *- --(quota-backend-bytes|heartbeat-interval|election-timeout|listen-metrics-urls)=' "$1" | sort
}

# with_quota <bytes> <manifest>: prints etcd's manifest with this quota.
with_quota() {
	sed -e '/^ *- --quota-backend-bytes=/d' -e "s/^\( *\)- etcd\$/&\n\1- --quota-backend-bytes=$1/" "$2"
}

# An upgrade keeps the quota that etcd runs with. That of a full etcd is raised before the cluster can store it.
keep_running_quota() {
	running_quota=$(sed -n 's/^ *- --quota-backend-bytes=//p' "$pod_manifests/etcd.yaml" | tail -n 1)
	number "$running_quota" && ! grep -q -e "--quota-backend-bytes=$running_quota\$" in/staged/etcd.yaml || return 0
	with_quota "$running_quota" in/staged/etcd.yaml >in/etcd.yaml && mv in/etcd.yaml in/staged/etcd.yaml
}

# The copy tells that nobody has edited etcd's manifest. So it is made however a change ends, also after a rollback.
keep_etcd_manifest() {
	cp -p "$pod_manifests/etcd.yaml" "$S/manifests/" && rm -f "$S/manifests/healthy/etcd.yaml" && flush_tree "$S/manifests"
}

# stage_static_pods [version]: lets $kubeadm write the manifests from the cluster's stored configuration, for this version or the stored one.
stage_static_pods() {
	cluster get configmap kubeadm-config -o 'jsonpath={.data.ClusterConfiguration}' >in/stored || return 1
	fetch_api_files in/stored
	stage_from in/stored "$@"
}

# stage_from <ClusterConfiguration> [version]
stage_from() {
	endpoint=$(sed -n 's/^ *kubeadm.kubernetes.io\/kube-apiserver.advertise-address.endpoint: //p' "$pod_manifests/kube-apiserver.yaml")
	[ -n "$endpoint" ] && rm -rf in/staged && mkdir in/staged || return 1
	{
		sed "${2:+s/^kubernetesVersion:.*/kubernetesVersion: $2/}" "$1"
		printf -- '\n---\n%s\nkind: InitConfiguration\n' "$(grep '^apiVersion: ' "$1")"
		printf 'localAPIEndpoint: {advertiseAddress: "%s", bindPort: %s}\n' "${endpoint%:*}" "${endpoint##*:}"
		printf 'nodeRegistration: {name: "%s", criSocket: "unix:///run/containerd/containerd.sock"}\n' "$node"
		[ -z "$patches" ] || printf "patches: {directory: '%s'}\n" "$(printf '%s' "$R$patches" | sed "s/'/''/g")"
	} >in/staged.yaml || return 1
	# shellcheck disable=SC2016 # the inner shell expands them
	unshare --mount sh -c 'mount --bind in/staged "$1" && "$0" init phase control-plane all --config in/staged.yaml &&
		"$0" init phase etcd local --config in/staged.yaml' "$kubeadm" "$pod_manifests" >/dev/null || return 1
	[ -z "${2-}" ] || keep_running_quota || return 1
	keep_newer_etcd || return 1
	# etcd reads its first members only at its first start, so they are no reason to restart it.
	if [ "$(grep -v -e --initial-cluster "$pod_manifests/etcd.yaml")" = "$(grep -v -e --initial-cluster in/staged/etcd.yaml)" ]; then
		rm in/staged/etcd.yaml
	fi
}

# Like kubeadm, never goes back to an older etcd. A later patch version gets the rest of the staged manifest. A later minor version, for which this
# kubeadm's flags are not meant, gets it only for the sake of other tuning.
keep_newer_etcd() {
	running=$(image_in "$pod_manifests/etcd.yaml") && staged=$(image_in in/staged/etcd.yaml) || return 1
	running_tag=${running##*:} staged_tag=${staged##*:}
	running_tag=${running_tag#v} staged_tag=${staged_tag#v}
	[ "$(printf '%s\n' "$running_tag" "$staged_tag" | sort -V | tail -n 1)" != "$staged_tag" ] || return 0
	if [ "${running_tag%.*}" != "${staged_tag%.*}" ] && [ "$(etcd_tuning "$pod_manifests/etcd.yaml")" = "$(etcd_tuning in/staged/etcd.yaml)" ]; then
		cp "$pod_manifests/etcd.yaml" in/staged/etcd.yaml
	else
		sed -i "s#image: $staged\$#image: $running#" in/staged/etcd.yaml
	fi
}

is_staged() {
	[ -e "in/staged/$1.yaml" ] && ! cmp -s "in/staged/$1.yaml" "$pod_manifests/$1.yaml"
}

# put_kubelet <file>
put_kubelet() {
	cp "$1" "$kubelet.new" && chmod 755 "$kubelet.new" && sync "$kubelet.new" && mv "$kubelet.new" "$kubelet" && return
	rm -f "$kubelet.new"
	return 1
}

# A kubelet of another version restarts all static pods, so it starts together with the new ones. One that needs what the image's init script has yet
# to bring, such as a newer containerd, waits for that script.
start_next_kubelet() {
	kubelet=$(path_of kubelet) && [ -x "${next_kubelet-}" ] && [ ! -L "$kubelet" ] && ! cmp -s "$next_kubelet" "$kubelet" || return 0
	stop_container etcd 15
	rm -f "$S/kubelet" && { ln "$kubelet" "$S/kubelet" 2>/dev/null || { cp "$kubelet" "$S/kubelet.new" && mv "$S/kubelet.new" "$S/kubelet"; }; } &&
		put_kubelet "$next_kubelet" || return 0
	(restart_kubelet) || return_to_former_kubelet
}

return_to_former_kubelet() {
	[ -e "$S/kubelet" ] && kubelet=$(path_of kubelet) || return 0
	put_kubelet "$S/kubelet" && rm "$S/kubelet" && systemctl restart kubelet.service
}

# Returns when the new pods run and the API server is ready.
exchange_static_pods() {
	if is_staged etcd; then
		leave_control_plane etcd
	elif is_staged kube-apiserver; then
		leave_control_plane
	fi
	for pod in $watched_pods; do
		! is_staged "$pod" || put_manifest "in/staged/$pod.yaml" "$pod" || return 1
	done
	[ ! -e "$S/restarting" ] || start_next_kubelet
	systemctl start kubelet.service || return 1
	port=$(api_server_flag secure-port) server=$(own_server) deadline=$(($(date +%s) + 300))
	while [ "$(date +%s)" -lt "$deadline" ]; do
		sleep 0.4
		serves "$server" && pods_are_mirrored && cluster get --raw /readyz >/dev/null && rm -f "$S/restarting" && return
	done
	return 1
}

# kubeadm judges by the pods in the API whether all hosts are upgraded, and only then upgrades kube-proxy and CoreDNS. kubelet replaces one that it
# could not write at its start only when something happens to the pod, such as the deletion of that copy.
pods_are_mirrored() {
	mirrored=$(cluster get pods -l tier=control-plane --field-selector "spec.nodeName=$node" -o 'jsonpath={range .items[*]}{.spec.containers[0].image} {end}') ||
		return 1
	outdated=''
	for pod in kube-apiserver kube-controller-manager kube-scheduler; do
		case " $mirrored" in
		*" $(image_in "$pod_manifests/$pod.yaml") "*) ;;
		*) outdated="$outdated $pod-$node" ;;
		esac
	done
	[ -n "$outdated" ] || return 0
	# shellcheck disable=SC2086 # the names are words
	[ -e in/mirrors-deleted ] || cluster delete pod $outdated --ignore-not-found --wait=false >in/mirrors-deleted
	return 1
}

# Puts the staged manifests in place. If the pods do not start, puts the former ones back, sets `crashed` to the pod at fault, and fails.
replace_static_pods() {
	keep_node_ready "$(api_server_flag secure-port)"
	watching_pods exchange_static_pods && rm -f "$S/kubelet" && return
	cause=$crashed
	[ -n "$crashed" ] || [ -n "$(running_container etcd)" ] || crashed=etcd
	roll_back_pods || printf 'restoring the static pods failed: %s\n' "$(disk_usage "$R/etc")"
	return_to_former_kubelet
	# A kubelet that has not reached an API server since its start removes no pod. The refused one would keep the former one from starting.
	systemctl restart kubelet.service
	[ -n "$cause" ] || printf 'replacing the static pods: the control plane was not ready within 5 minutes; the former ones are back\n' >&2
	return 1
}

# upgrade_by_stages <argument>...: as upgrade_offline. If kubeadm cannot write the manifests ahead, it replaces the pods itself, or says what is wrong.
# Sets `pods_replaced` once the staged pods run.
upgrade_by_stages() {
	[ -e "$pod_manifests/kube-apiserver.yaml" ] || {
		upgrade_offline "$@"
		return
	}
	if stage_static_pods "${version-}" && { [ "$1" != apply ] || upgrade_offline "$@" --dry-run >in/checks 2>&1; }; then
		replace_static_pods || exit
		pods_replaced=1
		# The checks have passed. One of them starts a pod, and its result is ignored.
		[ "$1" != apply ] || skipped_phases=preflight
		upgrade_offline "$@" --etcd-upgrade=false
	else
		printf 'kubeadm replaces the static pods one after another\n'
		keep_node_ready "$(api_server_flag secure-port)"
		upgrade_offline "$@"
	fi
}
