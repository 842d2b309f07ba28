# Creates new keys for the kubelet, with requests for its certificates. The present ones stay in use until the new ones are installed.
# Inputs: root in/config
kubeadm=$R$root/bin/kubeadm
[ -x "$kubeadm" ] || kubeadm=kubeadm
requests=$S/kubelet-requests
rm -rf "$requests" && mkdir -m 700 "$requests" || fail "making $requests: the disk may be full: $(disk_usage "$S")"
"$kubeadm" certs generate-csr --config in/config --cert-dir "$requests/pki" --kubeconfig-dir "$requests" >/dev/null ||
	fail "creating keys and requests: kubeadm certs generate-csr failed"
# kubeadm knows no serving certificate of kubelets. Only the key of a request counts, so that of the API server's does as well.
awk '$1 == "client-key-data:" { print $2 }' "$requests/kubelet.conf" | base64 -d >"$requests/client.key" &&
	mv "$requests/pki/apiserver.key" "$requests/server.key" &&
	{ printf '== client\n' && cat "$requests/kubelet.conf.csr" && printf '== server\n' && cat "$requests/pki/apiserver.csr"; } >out &&
	flush_tree "$requests" || fail "keeping keys and requests: the disk may be full: $(disk_usage "$S")"
