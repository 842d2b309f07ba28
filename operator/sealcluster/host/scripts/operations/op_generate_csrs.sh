# Creates keys and certificate signing requests in a separate directory. Installing a certificate later moves its key into place. So files
# that this host does not need (kubelet.conf on a joining host) never reach /etc/kubernetes.
# Inputs: root in/config in/files
kubeadm=$R$root/bin/kubeadm
[ -x "$kubeadm" ] || kubeadm=kubeadm
requests=$S/requests
etc=$R/etc/kubernetes
put_all "$R" || fail "writing the CAs: the disk may be full"

fresh=$S/requests.new
rm -rf "$fresh"
mkdir -p "$fresh/pki/etcd" "$requests/pki/etcd" && chmod 700 "$fresh" "$requests" || fail "making $fresh: the disk may be full"
"$kubeadm" certs generate-csr --config in/config --cert-dir "$fresh/pki" --kubeconfig-dir "$fresh" >/dev/null ||
	fail "creating keys and requests: kubeadm certs generate-csr failed"

# request_of <path> <key>: the request for a key that is already in use. Keeps the request made with the key, or creates one with openssl.
request_of() {
	if [ -s "$requests/$1.csr" ] && sha256sum "$2" | cut -c 1-64 | cmp -s - "$requests/$1.sum"; then return 0; fi
	command -v openssl >/dev/null 2>&1 || fail "requesting a certificate for $1: there is no request for its key, and openssl is missing; install openssl or remove $2" 69
	openssl req -new -key "$2" -subj "/CN=${1##*/}" -out "$requests/$1.csr" || fail "requesting a certificate for $1: openssl failed"
	sha256sum "$2" | cut -c 1-64 >"$requests/$1.sum" || full
}

full() {
	fail "keeping keys and requests: the disk may be full: $(disk_usage "$S")"
}

(cd "$fresh" && find . -name '*.csr' | sed 's#^\./##; s#\.csr$##' | sort) >in/names || full
while read -r path; do
	case $path in
	*.conf)
		name=$path
		used=$etc/$path
		if [ -s "$used" ] && ! grep -q 'client-key-data:' "$used"; then continue; fi
		if [ -s "$used" ]; then
			awk '$1 == "client-key-data:" { print $2 }' "$used" | base64 -d >in/key || full
			used=in/key
		fi
		;;
	*)
		name=${path#pki/}
		used=$etc/$path.key
		;;
	esac
	if [ -s "$used" ]; then
		request_of "$path" "$used"
	elif ! [ -s "$requests/$path.csr" ] || ! { [ -s "$requests/$path.key" ] || [ -s "$requests/$path" ]; }; then
		mv "$fresh/$path.csr" "$requests/$path.csr" || full
		rm -f "$requests/$path.sum"
		case $path in
		*.conf)
			mv "$fresh/$path" "$requests/$path" || full
			awk '$1 == "client-key-data:" { print $2 }' "$requests/$path" | base64 -d | sha256sum | cut -c 1-64 >"$requests/$path.sum" || full
			;;
		*)
			mv "$fresh/$path.key" "$requests/$path.key" || full
			sha256sum "$requests/$path.key" | cut -c 1-64 >"$requests/$path.sum" || full
			;;
		esac
	fi
	printf '== %s\n' "$name" && cat "$requests/$path.csr" || full
done <in/names >out
rm -rf "$fresh" in/key
flush_tree "$requests" || full
