# Runs `kubeadm join` on a worker or a control-plane host.
# Uses: kubeadm managed hosts api_server_files
# Inputs: role server hardened own_address api_name api_port patches in/config in/discovery in/files in/remove in/patch-defaults in/patch-host

# Moves the certificate and the key from kubelet.conf to where kubelet renews them. With them, kubelet registers its Node as soon as an API server
# answers. Otherwise it would first ask for a certificate, with growing delays while the host's own API server starts.
rotated_kubelet_conf() {
	config=$R/etc/kubernetes/kubelet.conf
	keep=/var/lib/kubelet/pki
	pem=kubelet-client-$(date -u +%Y-%m-%d-%H-%M-%S).pem
	mkdir -p "$R$keep" && (
		umask 077
		for part in certificate key; do
			sed -n "s/^ *client-$part-data: *//p" "$config" | base64 -d || exit
		done >"$R$keep/$pem"
		sed "s#^\( *client-[a-z]*\)-data:.*#\1: $keep/kubelet-client-current.pem#${server:+; s#^\( *server:\).*#\1 $server#}" "$config" >"$config.new"
	) && ln -sfn "$pem" "$R$keep/kubelet-client-current.pem" && sync "$config.new" && mv "$config.new" "$config"
}

# past_own_address <command>...: kubelet and kube-proxy keep their first connections, so they get the host's own load balancer or API server from
# their start. Neither runs before kubelet does, so the command alone sees /etc/hosts as it was.
past_own_address() {
	leader=$(awk -v name="$api_name" '$2 == name { print $1 }' "$S/hosts/in/block") && cp -p "$R/etc/hosts" in/hosts.before &&
		point_api_at "$api_name" "$own_address" || fail "joining: writing /etc/hosts failed: the disk may be full"
	[ "$role" != worker ] || await_balancer &
	fallback=$!
	# shellcheck disable=SC2016 # the inner shell expands them
	unshare --mount sh -c 'mount --bind in/hosts.before "$0" && exec "$@"' "$R/etc/hosts" "$@"
	joined=$?
	kill_tree "$fallback"
	return "$joined"
}

# A worker whose load balancer does not start joins through the control-plane host, and the status says what is wrong.
# shellcheck disable=SC2016 # bash expands the words in single quotes, not this shell
await_balancer() {
	for _ in $(seq 20); do
		sleep 1
		! timeout 1 bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$own_address" "$api_port" 2>/dev/null || return 0
	done
	point_api_at "$api_name" "$leader"
}

put_all "$R" || fail "joining: writing the files of the static pods failed"
put_kubelet_patches
combine_patches
ignored=SystemVerification skip=''
if [ "$role" = worker ]; then
	record_managed
	# kubeadm before v1.23 refuses a worker that has any static pod. This one is our load balancer.
	ignored=$ignored,DirAvailable--etc-kubernetes-manifests
else
	ignored=$ignored,FileAvailable--etc-kubernetes-kubelet.conf
	rmdir "$R/var/lib/etcd/lost+found" 2>/dev/null # kubeadm refuses a new disk for it
	skip=$(skipping control-plane-prepare/kubeconfig)
	rotated_kubelet_conf || fail "joining: writing kubelet's certificate failed: the disk may be full"
	# If the configuration cannot be read, kubeadm says why.
	in_kube_system get configmap kubeadm-config -o 'jsonpath={.data.ClusterConfiguration}' >in/stored 2>/dev/null && fetch_api_files in/stored
fi
# Debian's SELinux policy lets nothing be mounted on /etc/hosts. The host then joins through a control-plane host, and its entry changes afterwards.
[ -z "$own_address" ] || unshare --mount mount --bind "$R/etc/hosts" "$R/etc/hosts" || own_address=''
# The configuration contains the bootstrap token, so it stays in the job's inputs, which are deleted when the job ends.
watching_pods ${own_address:+past_own_address} kubeadm join --config in/config --ignore-preflight-errors="$ignored" ${skip:+"$skip"} || exit
if [ "$role" = control-plane ]; then
	keep_manifests || fail "joining: copying the static pod manifests failed"
	remove_unused_api_files
	admin_kubeconfig || fail "joining: writing /root/.kube/config failed"
fi
[ -z "$hardened" ] || harden
