# Runs `kubeadm join` on a worker or a control-plane host.
# Uses: kubeadm managed
# Inputs: role server hardened in/config in/discovery in/files in/remove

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

put_all "$R" || fail "joining: writing the files of the static pods failed"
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
fi
# The configuration contains the bootstrap token, so it stays in the job's inputs, which are deleted when the job ends.
watching_pods kubeadm join --config in/config --ignore-preflight-errors="$ignored" ${skip:+"$skip"} || exit
if [ "$role" = control-plane ]; then
	keep_manifests || fail "joining: copying the static pod manifests failed"
	admin_kubeconfig || fail "joining: writing /root/.kube/config failed"
fi
[ -z "$hardened" ] || harden
