# Installs certificates where the kubelet keeps those that it has renewed itself. It reads them at its start.
# Uses: kubeadm kubelet
# Inputs: in/ca in/certificates in/files
requests=$S/kubelet-requests
pki=/var/lib/kubelet/pki
for kind in client server; do
	current=$pki/kubelet-$kind-current.pem
	# Without a serving certificate from the cluster's CA, the kubelet signs its own.
	[ "$kind" = client ] || [ -L "$R$current" ] || continue
	[ -s "$requests/$kind.key" ] || fail "installing the kubelet's certificates: their keys are not on the host" 66
	new=$pki/kubelet-$kind-$(date -u +%Y-%m-%d-%H-%M-%S).pem
	(umask 077 && cat "in/certificates/$kind" "$requests/$kind.key" >"$R$new") && sync "$R$new" &&
		ln -sfn "$new" "$R$current.new" && mv -fT "$R$current.new" "$R$current" || fail "installing $new: the disk may be full: $(disk_usage "$R$pki")"
done
put_all "$R" || fail "writing the CA: the disk may be full"
trust_in_kubeconfigs
restart_kubelet
rm -rf "$requests"
