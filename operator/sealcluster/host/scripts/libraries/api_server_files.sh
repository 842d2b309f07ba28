# The API server's configuration files from spec.apiServer. Each has the digest of its text in its name.
# kubeadm writes static pods from the configuration that the cluster stores, which may be older or newer than the spec. So the cluster also
# stores each file that this configuration names, in a Secret. A restore of etcd takes both back together.
api_files=/etc/kubernetes/pki/api-server
api_files_label=sealcluster.io/api-server-file

in_kube_system() {
	kubectl --kubeconfig "$R/etc/kubernetes/admin.conf" --cache-dir /dev/null --request-timeout 20s -n kube-system "$@"
}

# named_api_files <file or directory>...: prints the names of the files that these configurations or manifests refer to.
named_api_files() {
	grep -r -h -o -s "$api_files/[a-z-]*-[0-9a-f]\{16\}\.yaml" "$@" | sed 's#.*/##' | sort -u
}

# store_api_files <configuration>: stores this host's copies of the files that it names in the cluster.
store_api_files() {
	for api_file in $(named_api_files "$1"); do
		in_kube_system create secret generic "sealcluster-${api_file%.yaml}" "--from-file=text=$R$api_files/$api_file" --dry-run=client -o yaml |
			in_kube_system label --local -f - "$api_files_label=true" -o yaml |
			in_kube_system apply --server-side --force-conflicts -f - >/dev/null || fail "storing the API server's file $api_file in the cluster failed"
	done
}

# fetch_api_files <configuration>: gets the files that it names and this host lacks from the cluster.
fetch_api_files() {
	for api_file in $(named_api_files "$1"); do
		[ ! -e "$R$api_files/$api_file" ] || continue
		fetched=$R$api_files/.fetched
		mkdir -p "$R$api_files" && (umask 077 && in_kube_system get secret "sealcluster-${api_file%.yaml}" -o 'jsonpath={.data.text}' | base64 -d >"$fetched") &&
			[ "$(sha256sum <"$fetched" | cut -c 1-16).yaml" = "${api_file##*-}" ] && sync "$fetched" && mv "$fetched" "$R$api_files/$api_file" && continue
		rm -f "$fetched"
		fail "getting $api_files/$api_file from the Secret sealcluster-${api_file%.yaml} in kube-system failed; copy it from another control-plane host"
	done
}

# Removes the files that no manifest names. The copies of manifests count: the return to an earlier version puts them back.
remove_unused_api_files() {
	[ -d "$R$api_files" ] || return 0
	used=$(named_api_files "$R/etc/kubernetes/manifests" "$S/manifests")
	for api_file in "$R$api_files"/*.yaml; do
		printf '%s\n' "$used" | grep -q -x -F -e "${api_file##*/}" || rm -f "$api_file"
	done
}

# delete_stored_api_files_except <configuration>: deletes the Secrets of the files that it does not name.
delete_stored_api_files_except() {
	[ -d "$R$api_files" ] || return 0
	unnamed=$(named_api_files "$1" | sed 's/^/metadata.name!=sealcluster-/; s/\.yaml$//' | paste -s -d , -)
	in_kube_system delete secrets -l "$api_files_label" --field-selector "$unnamed" >/dev/null ||
		fail "deleting the API server's former files in the cluster failed"
}
