# Creates keys and certificate signing requests in a separate directory. Installing a certificate later moves its key into place. So files
# that this host does not need (kubelet.conf on a joining host) never reach /etc/kubernetes.
# Inputs: root key_set ecdsa in/config in/files
kubeadm=$R$root/bin/kubeadm
[ -x "$kubeadm" ] || kubeadm=kubeadm
requests=$S/requests
etc=$R/etc/kubernetes
put_all "$R" || fail "writing the CAs: the disk may be full"

fresh=$S/requests.new
rm -rf "$fresh"
mkdir -p "$fresh/pki/etcd" "$requests/pki/etcd" && chmod 700 "$fresh" "$requests" || fail "making $fresh: the disk may be full"
# Clients outside the cluster, and a later list of ciphers, may need RSA from the API server. kubeadm makes keys of only one type.
if [ -n "$ecdsa" ] && ! said=$(umask 077 && openssl req -new -newkey rsa:2048 -nodes -subj /CN=kube-apiserver \
	-keyout in/apiserver.key -out in/apiserver.csr 2>&1); then
	printf 'all keys are RSA keys, because openssl does not work: %s\n' "$said"
	ecdsa=''
fi
[ -z "$ecdsa" ] || printf 'encryptionAlgorithm: ECDSA-P256\n' >>in/config || fail "writing kubeadm's configuration: the disk may be full"
"$kubeadm" certs generate-csr --config in/config --cert-dir "$fresh/pki" --kubeconfig-dir "$fresh" >/dev/null ||
	fail "creating keys and requests: kubeadm certs generate-csr failed"
[ -z "$ecdsa" ] || mv in/apiserver.key in/apiserver.csr "$fresh/pki/" || fail "keeping the API server's key: the disk may be full"

# request_of <path> <key>: the request for a key that is already in use. Keeps the request made with the key, or creates one with openssl.
request_of() {
	if [ -s "$requests/$1.csr" ] && sha256sum "$2" | cut -c 1-64 | cmp -s - "$requests/$1.sum"; then return 0; fi
	command -v openssl >/dev/null 2>&1 || fail "requesting a certificate for $1: there is no request for its key, and openssl is missing; install openssl or remove $2" 69
	openssl req -new -key "$2" -subj "/CN=${1##*/}" -out "$requests/$1.csr" || fail "requesting a certificate for $1: openssl failed"
	print_digest <"$2" >"$requests/$1.sum" || full
}

# print_digest: prints the digest of the key on standard input.
print_digest() {
	key_digest=$(exec sha256sum) && printf '%s\n' "${key_digest%% *}"
}

# add_to_set <path>
add_to_set() {
	for file in "$1" "$1.key" "$1.csr"; do
		[ ! -f "$fresh/$file" ] || { sync "$fresh/$file" && mv "$fresh/$file" "$new_keys/$file"; } || return 1
	done
}

full() {
	fail "keeping keys and requests: the disk may be full: $(disk_usage "$S")"
}

# A set is made once, because an installation of its certificates may still run or be repeated. Keys that waited here
# before the rotation are never used for it: they may have leaked.
new_keys=$S/new-keys/$key_set
if [ -z "$key_set" ]; then
	rm -rf "$S/new-keys"
elif ! [ -d "$new_keys" ]; then
	rm -rf "$S/new-keys" && mkdir -m 700 "$S/new-keys" && cp -R -p "$fresh" "$new_keys.new" || full
	flush_tree "$new_keys.new" && mv "$new_keys.new" "$new_keys" || full
fi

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
	request=$requests/$path.csr
	if [ -n "$key_set" ]; then
		request=$new_keys/$path.csr
		# A later kubeadm may know a file that the set lacks. Its request comes last, because that tells that it is complete.
		[ -s "$request" ] || add_to_set "$path" || full
	elif [ -s "$used" ]; then
		request_of "$path" "$used"
	elif ! [ -s "$requests/$path.csr" ] || ! { [ -s "$requests/$path.key" ] || [ -s "$requests/$path" ]; }; then
		[ ! -e "$requests/$path.sum" ] || rm -f "$requests/$path.sum"
		case $path in
		*.conf)
			mv "$fresh/$path.csr" "$fresh/$path" "${request%/*}/" || full
			awk '$1 == "client-key-data:" { print $2 }' "$requests/$path" | base64 -d | print_digest >"$requests/$path.sum" || full
			;;
		*)
			mv "$fresh/$path.csr" "$fresh/$path.key" "${request%/*}/" || full
			print_digest <"$requests/$path.key" >"$requests/$path.sum" || full
			;;
		esac
	fi
	printf '== %s\n' "$name" && print_lines "$request" || full
done <in/names >out
rm -rf "$fresh" in/key
flush_tree "$requests" || full
