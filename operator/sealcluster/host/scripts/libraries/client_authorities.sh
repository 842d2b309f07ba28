# The CAs by which the cluster's other servers accept clients.

# in_json <file>: its PEM text as the content of a JSON string.
in_json() {
	awk '{ sub(/\r$/, "") } /^-----BEGIN /, /^-----END / { printf "%s\\n", $0 }' "$1"
}

# withdraw_former_authorities: leaves only this host's CAs in extension-apiserver-authentication.
# The scheduler and aggregated API servers accept the CAs in this ConfigMap. API servers add theirs, but remove only
# expired ones. Hosts that still have the former CAs add them again at once, so they are gone after the last host.
withdraw_former_authorities() {
	pki=$R/etc/kubernetes/pki
	printf '{"data":{"client-ca-file":"%s","requestheader-client-ca-file":"%s"}}' \
		"$(in_json "$pki/ca.crt")" "$(in_json "$pki/front-proxy-ca.crt")" >in/patch || fail "writing a patch: the disk may be full"
	tries=0
	until kubectl --kubeconfig "$R/etc/kubernetes/admin.conf" --cache-dir /dev/null --request-timeout 10s -n kube-system \
		patch configmap extension-apiserver-authentication --type merge --patch-file in/patch >/dev/null 2>in/error; do
		tries=$((tries + 1))
		[ "$tries" -lt 30 ] || fail "writing the ConfigMap extension-apiserver-authentication: $(tail -n 1 in/error)"
		sleep 1
	done
}
