# Puts signed certificates next to their keys, and into the kubeconfigs.
# Uses: kubeadm
# Inputs: server in/ca in/complete in/certificates in/certificates.list
requests=$S/requests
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

while read -r number name; do
	case $name in
	*.conf)
		base=$etc/$name
		if ! [ -s "$base" ] || ! grep -q 'client-key-data:' "$base"; then base=$requests/$name; fi
		[ -s "$base" ] || fail "completing $name: the host has neither this file nor a request for it" 66
		new=$etc/.$name.new
		rm -f "$new"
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
