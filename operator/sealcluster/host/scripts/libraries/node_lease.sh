# Keeps the Node of a control-plane host Ready while its API server restarts. The kubelet talks to that one alone. After 40 seconds without a
# renewed Lease, the Node would turn NotReady, and its pods, which run on, would leave their Services.
# Uses: etcd leadership

# keep_node_ready <port of the API servers, or empty>: from now until the job ends, renews the Lease whenever this host's API server does not serve.
# Call it while etcd still runs, which names the other hosts.
keep_node_ready() {
	[ -z "${lease_servers-}" ] || return 0
	container=$(running_container etcd) && [ -n "$container" ] || return 0
	lease_servers=$(others "$container" | cut -d ' ' -f 2) port=${1:-6443}
	[ -n "$lease_servers" ] || return 0
	while sleep 5 && kill -0 "$$"; do
		serves "$(own_server)" || renew_node_lease
	done >/dev/null 2>&1 &
}

# Acts as the kubelet, which may change no other Node's Lease. kubeadm names etcd's member after the Node.
renew_node_lease() {
	lease=$(sed -n 's/^ *- --name=//p' "$R/etc/kubernetes/manifests/etcd.yaml")
	for server in $lease_servers; do
		kubectl --kubeconfig "$R/etc/kubernetes/kubelet.conf" --cache-dir /dev/null --request-timeout 3s \
			--server "https://$server:$port" --tls-server-name kubernetes -n kube-node-lease patch lease "$lease" --type=merge \
			-p "{\"spec\":{\"renewTime\":\"$(date -u +%Y-%m-%dT%H:%M:%S.000000Z)\"}}" && return
	done
}
