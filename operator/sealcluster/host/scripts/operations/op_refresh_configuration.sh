# Writes again what kubeadm keeps in the cluster, after a restore of etcd has taken it back. Static pods and kubelets stay as they are.
# Uses: store kubeadm api_server_files client_authorities
# Inputs: root node version addons rotated parts in/ca in/config in/files
doing="bringing kubeadm's configuration up to date"

system() {
	kubectl --kubeconfig "$R/etc/kubernetes/admin.conf" --cache-dir /dev/null --request-timeout 20s -n kube-system "$@"
}

# kubeadm_phase <word>...: runs this phase of `kubeadm init`.
kubeadm_phase() {
	as_node "$kubeadm" init phase "$@" --config in/config || exit
}

# People may run their clusters without these two, and may have changed CoreDNS. kube-proxy tells whether an upgrade has replaced both since.
refresh_addons() {
	proxy=$(system get daemonset kube-proxy --ignore-not-found -o 'jsonpath={.spec.template.spec.containers[0].image}') || exit
	dns=$(system get deployment coredns --ignore-not-found -o name) || exit
	had=${proxy:-$stored}
	[ -z "$dns" ] || [ "${had##*:}" = "$version" ] || kubeadm_phase addon coredns
	[ -n "$proxy" ] || return 0
	before=$(system get configmap kube-proxy -o 'jsonpath={.data}') || exit
	kubeadm_phase addon kube-proxy
	# kube-proxy reads its configuration only at its start.
	[ "$(system get configmap kube-proxy -o 'jsonpath={.data}')" = "$before" ] || system rollout restart daemonset kube-proxy || exit
}

publish_authority
[ -z "$rotated" ] || withdraw_former_authorities
system get configmap kubeadm-config -o yaml >in/stored || fail "$doing: reading the ConfigMap kubeadm-config failed"
stored=$(sed -n 's/^ *kubernetesVersion: *//p' in/stored | head -n 1)
if ! [ -s in/config ]; then
	sed "s/^\( *kubernetesVersion:\) .*/\1 $version/" in/stored | system replace -f - || fail "$doing: writing the ConfigMap kubeadm-config failed"
	exit 0
fi

kubeadm=$R$root/bin/kubeadm
if [ -n "$parts" ]; then
	mkdir in/tools || fail "$doing: the disk may be full"
	unpack_parts in/tools
	kubeadm=$PWD/in/tools/bin/kubeadm
fi
[ -z "$addons" ] || refresh_addons
put_all "$R" || fail "$doing: writing the API server's files failed: $(disk_usage "$R/etc")"
store_api_files in/config
kubeadm_phase upload-config all
delete_stored_api_files_except in/config
remove_unused_api_files
delete_parts
