# Removes the sandboxes of the pods in the host's network, except those of static pods. The kubelet then starts them anew.
# Waits up to a minute for that. A pod may be gone for good meanwhile, so the time running out is no failure.
# Inputs: none
doing="restarting the pods in the host's network"
ready=$(crictl pods -q --state ready) || fail "$doing: the container runtime does not answer; containerd must run" 69
restarted=''
for pod in $ready; do
	crictl inspectp "$pod" >in/pod 2>/dev/null || continue # it has ended meanwhile
	grep -q '"network": "NODE"' in/pod && ! grep -q '"kubernetes.io/config.source": "file"' in/pod || continue
	restarted="$restarted $(sed -n 's/^ *"io.kubernetes.pod.uid": *"\([^"]*\)".*/\1/p' in/pod | head -n 1)"
	crictl ps -q --pod "$pod" | xargs -r crictl stop --timeout 10 >/dev/null
	# The kubelet may restart a container at the same moment.
	for _ in 1 2 3; do
		crictl rmp -f "$pod" >/dev/null || [ -z "$(crictl pods -q --id "$pod")" ] && continue 2
	done
	fail "$doing: the sandbox $pod cannot be removed"
done
waited=0
for uid in $restarted; do
	while [ -z "$(crictl ps -q --label "io.kubernetes.pod.uid=$uid")" ] && [ "$waited" -lt 60 ]; do
		sleep 1
		waited=$((waited + 1))
	done
done
