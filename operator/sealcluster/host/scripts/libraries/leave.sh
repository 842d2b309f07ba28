# Takes this host's control plane out of service so that no client notices, and brings it back.
# Uses: etcd leadership node_lease

# api_server_flag <name>: its value in the API server's manifest.
api_server_flag() {
	sed -n "s/^ *- --$1=//p" "$R/etc/kubernetes/manifests/kube-apiserver.yaml" 2>/dev/null | tail -n 1
}

# stop_container <name> <seconds until it is killed>
stop_container() {
	stopping=$(running_container "$1") && [ -n "$stopping" ] || return 0
	if command -v crictl >/dev/null 2>&1; then
		crictl stop --timeout "$2" "$stopping" >/dev/null
	else
		ctr -n k8s.io tasks kill "$stopping"
	fi
}

# Hands etcd's leadership over, and sets `grace` to the seconds that the API server gets to end. It fails /readyz at once and serves for its shutdown
# delay, in which the load balancers notice. One without the shutdown flags would then hold its watches for a minute. With no other API server to
# go to, clients gain nothing by a delay.
prepare_to_leave() {
	port=$(api_server_flag secure-port) grace=1
	: "${port:=6443}"
	find_successor || return 0
	! leads || etcdctl_in "$container" move-leader "$ready" >/dev/null || printf 'etcd hands its leadership over when it stops\n'
	delay=$(api_server_flag shutdown-delay-duration)
	delay=${delay:-0s}
	number "${delay%s}" && grace=$((${delay%s} + 3)) || grace=90
}

# Stops the controllers and releases their leases. They keep them when they end, and their successors would wait 15 seconds for them to expire.
stop_controllers() {
	stop_container kube-controller-manager 2 && stop_container kube-scheduler 2 || return 0
	set -- kubectl --kubeconfig "$R/etc/kubernetes/admin.conf" --cache-dir /dev/null --request-timeout 2s -n kube-system
	"$@" get --raw /version >/dev/null || return 0 # the other requests would each try a hung API server several times
	for lease in kube-controller-manager kube-scheduler; do
		holder=$("$@" get lease "$lease" -o 'jsonpath={.spec.holderIdentity}') && [ "${holder%_*}" = "$(cat /proc/sys/kernel/hostname)" ] || continue
		at='"path":"/spec/holderIdentity","value"'
		"$@" patch lease "$lease" --type=json -p "[{\"op\":\"test\",$at:\"$holder\"},{\"op\":\"replace\",$at:\"\"}]" >/dev/null
	done
}

# leave_control_plane [etcd]: stops the controllers and the API server, then etcd if it is named. An API server whose etcd stops first hangs instead of
# closing its connections. kubelet is stopped too, so the manifests stay where they are: its next start brings everything back, also after a power cut.
leave_control_plane() {
	[ -e "$R/etc/kubernetes/manifests/kube-apiserver.yaml" ] || return 0
	: >"$S/restarting"
	systemctl stop kubelet.service
	prepare_to_leave
	if [ "$grace" -gt 3 ]; then # the API server goes on serving for its shutdown delay
		stop_container kube-apiserver "$grace" &
		leaving=$!
		stop_controllers
		wait "$leaving"
	else
		stop_controllers
		stop_container kube-apiserver "$grace"
	fi
	[ "${1-}" != etcd ] || stop_container etcd 15
}

# After a rollback or an interrupted job, waits until the API server is back. Otherwise the next attempt would fail for that, and hide the cause.
await_restart() {
	[ -e "$S/restarting" ] || return 0
	systemctl start kubelet.service
	for _ in $(seq 45); do
		kubectl --kubeconfig "$R/etc/kubernetes/admin.conf" --cache-dir /dev/null --request-timeout 3s get --raw /readyz >/dev/null 2>&1 && break
		sleep 2
	done
	rm -f "$S/restarting"
}

# restart_containers: stops $containers of static pods, the API server before etcd, and waits until kubelet has started them again. They then read
# their files anew.
restart_containers() {
	silent="restarting the control plane: the container runtime does not answer; containerd must run"
	stopped=''
	for name in kube-apiserver etcd kube-controller-manager kube-scheduler; do
		case " $containers " in *" $name "*) ;; *) continue ;; esac
		old=$(running_container "$name") || fail "$silent" 69
		[ -n "$old" ] || continue # Kubelet is about to start it.
		grace=30
		case $name in kube-apiserver | etcd) keep_node_ready "$(api_server_flag secure-port)" ;; esac
		[ "$name" != kube-apiserver ] || prepare_to_leave
		stop_container "$name" "$grace" || fail "restarting $name: its container $old cannot be stopped"
		stopped="$stopped $name=$old"
	done

	for pair in $stopped; do
		name=${pair%%=*}
		until new=$(running_container "$name") && [ -n "$new" ] && [ "$new" != "${pair#*=}" ]; do
			tries=$((${tries:-0} + 1))
			[ "$tries" -lt 360 ] || fail "restarting $name: kubelet did not start it again within 6 minutes"
			sleep 1
		done
	done
}
