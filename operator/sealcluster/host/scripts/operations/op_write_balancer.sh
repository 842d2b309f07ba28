# Writes and removes the files of a worker's load balancer, and sees to it that its former pod ends.
# A kubelet that has not reached the API since its start ends no pod, and with the former list of API servers it may never reach it.
# Uses: managed kubelet
# Inputs: pod in/files in/remove
doing='writing the load balancer'
former=$S/former-balancer

# Prints the sandboxes from before the change that still run.
left() {
	crictl pods -q --state ready --label "component=$pod" 2>/dev/null | grep -x -F -f "$former"
}

reaches_api() {
	kubectl --kubeconfig "$R/etc/kubernetes/kubelet.conf" --cache-dir /dev/null --request-timeout 3s get --raw /livez >/dev/null 2>&1
}

# An interrupted job has listed them already.
[ -e "$former" ] && changed=1 || changed=''
[ -n "$changed" ] || crictl pods -q --state ready --label "component=$pod" >"$former" 2>/dev/null
put_all "$R" || fail "$doing: the disk may be full: $(disk_usage "${R:-/}")"
! grep -q -s "/$pod.yaml\$" in/moves || changed=1
while read -r path; do
	rm -f "$R$path" || fail "$doing: removing $path failed"
done <in/remove
record_managed

waited=0
while [ -n "$changed" ] && [ -n "$(left)" ] && [ "$waited" -lt 30 ]; do
	# One that is only slow is left alone: all workers get this job at once, and a restart makes their pods unready for a moment.
	if [ "$waited" -ge 10 ] && ! reaches_api && [ -n "$(left)" ]; then
		systemctl stop kubelet.service
		left | xargs -r crictl rmp -f >/dev/null
		restart_kubelet
		break
	fi
	sleep 1
	waited=$((waited + 1))
done
rm -f "$former"
