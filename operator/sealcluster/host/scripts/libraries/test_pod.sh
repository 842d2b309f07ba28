# Tests whether a pod can start: containerd starts a sandbox from its own pause image, which is removed at once. The API server never sees it.
# Uses: pod_sandboxes

# cri <seconds> <argument>...: asks containerd itself, whatever crictl's configuration names.
cri() {
	limit=$1 endpoint=unix://$R/run/containerd/containerd.sock
	shift
	timeout $((limit + 1)) crictl -r "$endpoint" -i "$endpoint" -t "${limit}s" "$@"
}

# start_sandbox <0: with a network of its own; 2: in the host's>: prints containerd's refusal. The kubelet removes a sandbox that is left behind.
start_sandbox() {
	read -r uid </proc/sys/kernel/random/uuid
	said=$(printf '{"metadata": {"name": "sealcluster-test", "namespace": "kube-system", "uid": "%s"}, "dns_config": {"servers": ["127.0.0.1"]},
		"linux": {"cgroup_parent": "system.slice", "security_context": {"namespace_options": {"network": %s}}}}' "$uid" "$1" |
		cri 13 runp -T 12s /dev/stdin 2>&1) && cri 4 rmp -f "${said##*[!0-9a-f]}" >/dev/null 2>&1
	# A crictl that fails by itself, a plugin's policy, and pods that need all addresses are no faults of the host.
	case $said in
	*' NRI '*) return 0 ;;
	*'no IP addresses available'*) [ -n "$(leaked_addresses)" ] || return 0 ;;
	*'run pod sandbox: rpc error'*) ;;
	*) return 0 ;;
	esac
	printf '%s\n' "${said##*run pod sandbox: rpc error: }"
}

# can_test_network: does the pod network serve a sandbox that has no Pod? Calico, Cilium and Multus look each one up in the API.
# A host without a configuration has lost it only if it has served a pod before.
can_test_network() {
	find_cni_configuration
	[ -r "$configuration" ] || [ -d "$R/var/lib/cni/results" ] || return 1
	for program in $(cni_programs "$configuration"); do
		case $program in
		flannel | bridge | ptp | host-local | portmap | bandwidth | firewall | tuning | loopback) ;;
		*) return 1 ;;
		esac
	done
}

# A runtime that starts nothing also keeps the network's own pod from running, so it is the cause if both fail.
test_pod() {
	of_network=''
	if can_test_network; then
		of_network=$(start_sandbox 0)
		[ -n "$of_network" ] || return 0
	fi
	section pod-failure
	start_sandbox 2
	section pod-network-failure
	printf '%s\n' "$of_network"
}

# Prints the files with which host-local reserves an address for a sandbox that containerd does not have. One that is starting is not listed yet.
leaked_addresses() {
	find_cni_configuration
	network=$(tr -d ' \t\r\n' <"$configuration" | grep -o '"name":"[A-Za-z0-9][A-Za-z0-9._-]*"' | head -n 1 | cut -d '"' -f 4)
	[ -n "$network" ] && sandboxes=$(cri 4 pods -q) || return 0
	find "$R/var/lib/cni/networks/$network" -maxdepth 1 -type f -name '[0-9a-f]*[.:]*' -mmin +1 | while read -r reservation; do
		IFS= read -r holder <"$reservation"
		holder=${holder%%[!0-9a-f]*}
		case $sandboxes in
		*"${holder:-nobody}"*) ;;
		*) printf '%s\n' "$reservation" ;;
		esac
	done
}

# sandboxes_that_mount <directory of the host>: prints their IDs. The network's pod fills the CNI's directories when it starts in a new sandbox.
sandboxes_that_mount() {
	for container in $(cri 10 ps -a -q); do
		cri 10 inspect "$container" >in/container 2>/dev/null || continue
		! grep -q -F -e "\"hostPath\": \"$1\"" -e "\"hostPath\": \"$1/\"" in/container || sed -n 's/^ *"sandboxID": "\([0-9a-f]*\)".*/\1/p' in/container
	done | sort -u
}
