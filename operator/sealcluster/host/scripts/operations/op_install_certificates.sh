# Puts signed certificates next to their keys, and into the kubeconfigs.
# Uses: kubeadm
# Inputs: server key_set in/ca in/complete in/certificates in/certificates.list
requests=$S/requests
new_keys=$S/new-keys/$key_set
etc=$R/etc/kubernetes
ca=$(cat in/ca) complete=$(cat in/complete)
remember_kubeconfig

# put <new> <file>: moves the new file into place, or deletes it on failure because it may contain a key.
put() {
	sync "$1" && mv -f "$1" "$2" || give_up "$1" "installing $2: the disk may be full"
}

# give_up <new> <message>: deletes the new file and fails.
give_up() {
	rm -f "$1"
	fail "$2"
}

# keep_request <path>: keeps the request for the new key on standard input, so that later renewals need no openssl.
keep_request() {
	rm -f "$requests/$1.sum" "$requests/$1.key" "$requests/$1"
	cp "$new_keys/$1.csr" "$requests/$1.csr" && sync "$requests/$1.csr" && sha256sum | cut -c 1-64 >"$requests/$1.sum"
}

# with_new_key <name>: prints the kubeconfig with its new key. The rest stays, such as the address of the server.
with_new_key() {
	present=$etc/$1
	grep -q -s 'client-key-data:' "$present" || present=$new_keys/$1
	awk 'NR == FNR { if ($1 == "client-key-data:") key = $2; next }
		$1 == "client-key-data:" { sub(/data:.*/, "data: " key) } { print }' "$new_keys/$1" "$present"
}

# put_pair <name> <certificate>: installs the certificate and its new key. Nothing starts with only one of them, so both
# are on disk before one process renames them.
put_pair() {
	folder=$(dirname "$etc/pki/$1")
	pair=$folder/.new-pair/${1##*/}
	(umask 077 && mkdir -p "${pair%/*}" && cp "$new_keys/pki/$1.key" "$pair.key" && cp "$2" "$pair.crt") &&
		chmod 644 "$pair.crt" && sync "$pair.key" "$pair.crt" && keep_request "pki/$1" <"$pair.key" &&
		mv -f "$pair.key" "$pair.crt" "$folder/" && sync "$folder"
	pair_rc=$?
	rm -rf "${pair%/*}"
	[ "$pair_rc" = 0 ] || fail "installing $etc/pki/$1.key: the disk may be full: $(disk_usage "$etc")"
}

[ -z "$key_set" ] || [ -d "$new_keys" ] || fail "installing certificates: their new keys are not on the host" 66
while read -r number name; do
	case $name in
	*.conf)
		base=$etc/$name
		if ! [ -s "$base" ] || ! grep -q 'client-key-data:' "$base"; then base=$requests/$name; fi
		if [ -n "$key_set" ]; then
			base=in/kubeconfig
			(umask 077 && with_new_key "$name" >"$base") &&
				awk '$1 == "client-key-data:" { print $2 }' "$base" | base64 -d | keep_request "$name" ||
				fail "giving $name its new key: the disk may be full: $(disk_usage "$S")"
		fi
		[ -s "$base" ] || fail "completing $name: the host has neither this file nor a request for it" 66
		new=$etc/.$name.new
		[ ! -e "$new" ] || rm -f "$new"
		# The file contains a private key, so it must never be readable by others.
		(
			umask 077
			awk -v ca="$ca" -v certificate="$(cat "in/certificates/$number")" -v server="$server" "$complete" <"$base" >"$new"
		) || give_up "$new" "completing $name: it does not have kubeadm's format, or the disk is full: $(disk_usage "$etc")"
		put "$new" "$etc/$name"
		rm -f "$requests/$name"
		[ "$name" != admin.conf ] || follow_admin_kubeconfig
		;;
	*)
		crt=$etc/pki/$name.crt
		key=$etc/pki/$name.key
		[ -d "${crt%/*}" ] || mkdir -p "${crt%/*}"
		if [ -n "$key_set" ]; then
			put_pair "$name" "in/certificates/$number"
			continue
		fi
		if ! [ -s "$key" ]; then
			[ -s "$requests/pki/$name.key" ] || fail "installing certificate $name: its key is not on the host" 66
			cp "$requests/pki/$name.key" "$key.new" && chmod 600 "$key.new" || give_up "$key.new" "installing $key: the disk may be full"
			put "$key.new" "$key"
			rm -f "$requests/pki/$name.key"
		fi
		cp "in/certificates/$number" "$crt.new" && chmod 644 "$crt.new" || give_up "$crt.new" "installing $crt: the disk may be full"
		put "$crt.new" "$crt"
		;;
	esac
done <in/certificates.list
