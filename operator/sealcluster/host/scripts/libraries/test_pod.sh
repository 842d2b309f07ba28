# Tests whether a pod can start: containerd starts a sandbox from its own pause image, which is removed at once. The API server never sees it.
# Uses: pod_sandboxes timed_tests
cri_endpoint=unix://$R/run/containerd/containerd.sock

# cri <seconds> <argument>...: asks containerd itself, whatever crictl's configuration names.
cri() {
	limit=$1
	shift
	timeout $((limit + 1)) crictl -r "$cri_endpoint" -i "$cri_endpoint" -t "${limit}s" "$@"
}

# crictl waits only five seconds for containerd's greeting, whatever its limit. The kubelet has its connection already, so this tries again.
# The arguments of `ask`: input, then those of crictl. $0 is the endpoint.
# shellcheck disable=SC2016 # the inner shell expands them
patient_crictl='ask() { input=$1
	shift
	until said=$([ -n "$input" ] || exec crictl -r "$0" -i "$0" "$@" 2>&1; echo "$input" | crictl -r "$0" -i "$0" "$@" 2>&1); do
		case $said in
		*"server preface"*"use of closed network connection"*) sleep 1 ;;
		*) printf "%s\n" "$said"; exit 1 ;;
		esac
	done; }
'

# Its arguments: endpoint, seconds, configuration. It prints containerd's refusal. The kubelet removes a sandbox that is left behind.
# shellcheck disable=SC2016 # the inner shell expands them
run_sandbox=$patient_crictl'ask "$2" -t "$1s" runp -T "$1s" /dev/stdin
timeout 31 crictl -r "$0" -i "$0" -t 30s rmp -f "${said##*[!0-9a-f]}" >/dev/null 2>&1
exit 0'

# test_sandbox <name of the test> <0: with a network of its own; 2: in the host's>. For a sandbox, the kubelet and crictl double their limits.
# The request stays open five times as long as the kubelet's: the plugins of a cancelled one go on waiting, and later take an address for nobody.
# Like each sandbox of the kubelet, it gets the runtime's seccomp profile, for which a kernel can run out of memory.
test_sandbox() {
	read -r uid </proc/sys/kernel/random/uuid
	sandbox='{"metadata": {"name": "sealcluster-test", "namespace": "kube-system", "uid": "'$uid'"}, "dns_config": {"servers": ["127.0.0.1"]},
		"linux": {"cgroup_parent": "system.slice", "security_context": {"namespace_options": {"network": '$2'}, "seccomp": {"profile_type": 0}}}}'
	await_test "$1" "$POD_WAIT" "$((2 * request_timeout))" sh -c "$run_sandbox" "$cri_endpoint" "$((5 * request_timeout))" "$sandbox"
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
	if can_test_network; then
		test_sandbox pod-network 0
		[ "$code" != 0 ] || return 0
		[ -n "$code" ] || show_cni_processes
		section leaked-addresses
		leaked_addresses || { section unlisted-sandboxes && echo yes; }
	fi
	test_sandbox pod 2
}

# Prints the name of each running CNI plugin. If it waits for a lock, the holder's process ID and name follow.
show_cni_processes() {
	section cni-processes
	timeout 2 find /proc/[0-9]*/exe -maxdepth 0 -lname "$R/*/cni/*" | head -n 30 | while IFS=/ read -r _ _ process _; do
		read -r plugin <"/proc/$process/comm" || continue
		holder=$(awk -v waiter="$process" '$2 != "->" { holder = $5 } $2 == "->" && $6 == waiter { print holder; exit }' /proc/locks)
		[ -n "$holder" ] && read -r holder_name <"/proc/$holder/comm" || holder_name=''
		printf '%s %s %s\n' "$plugin" "$holder" "$holder_name"
	done
}

# Prints the files with which host-local reserves an address for a sandbox that containerd does not have. One that is starting is not listed yet,
# so the kubelet must have given up on it. It fails if containerd does not list the sandboxes.
leaked_addresses() {
	find_cni_configuration
	network=$(tr -d ' \t\r\n' <"$configuration" | grep -o '"name":"[A-Za-z0-9][A-Za-z0-9._-]*"' | head -n 1 | cut -d '"' -f 4)
	[ -n "$network" ] || return 0
	sandboxes=$(cri 4 pods -q) || return 1
	find "$R/var/lib/cni/networks/$network" -maxdepth 1 -type f -name '[0-9a-f]*[.:]*' -mmin "+$((request_timeout / 30 + 1))" | while read -r reservation; do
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
