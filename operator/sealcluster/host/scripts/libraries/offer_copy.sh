# Functions that make a backup of a snapshot, and put it into this host's registry. backup/host_copies.py describes its format.
# The manifest carries the signed lines, so a worker learns with one small request whether there is something new.
# Uses: base op snapshot store retention offered_copy
# Variables: tree repository file_prefix all_series members about listing own_keys reserve_mib
v2=$tree/docker/registry/v2
own=$v2/repositories/$repository

# place_of <digest>: prints the directory of that blob.
place_of() {
	printf '%s\n' "$v2/blobs/sha256/${1%"${1#??}"}/$1"
}

# is_offered <number of a snapshot>: does the manifest behind the tag name it?
is_offered() {
	read -r taken revision _ <"$snapshots/$1.proof" && tagged=$(cat "$R$own/_manifests/tags/newest/current/link" 2>/dev/null) &&
		grep -q -s -F -e "-$taken-$revision-" "$R$(place_of "${tagged#sha256:}")/data"
}

# Makes the user's own keys for Secrets a member of the archive. Without that file, a snapshot is still worth saving.
add_own_keys() {
	kept_keys=$sealing/own-encryption.yaml
	rm -f "$kept_keys"
	[ -n "$own_keys" ] && [ -s "$R$own_keys" ] || return 0
	cat "$R$own_keys" >"$kept_keys" && digest_of "$kept_keys" >/dev/null || return 1
	members="$members ${kept_keys##*/}"
	listing="$listing, \"${kept_keys##*/}\": {\"size\": $(stat -c %s "$kept_keys"), \"sha256\": \"$hash\"}"
}

# seal <number> <time> <revision> <bytes> <version>: prints the encrypted archive. A pipeline tells only its last exit code, so tar leaves a mark.
seal() {
	add_own_keys || return 1
	rm -f "$sealing/packed" && ln -sf "$snapshots/$1.db" "$sealing/etcd.db" && digest_of "$snapshots/$1.db" >/dev/null || return 1
	printf '{%s, "time": %s, "revision": %s, "version": "%s", "files": {%s, "etcd.db": {"size": %s, "sha256": "%s"}}}\n' \
		"$about" "$2" "$3" "$5" "$listing" "$4" "$hash" >"$sealing/backup.json" || return 1
	# shellcheck disable=SC2086 # the names are words
	{ tar -c -h -C "$sealing" -f - backup.json $members etcd.db && : >"$sealing/packed"; } |
		openssl enc -aes-256-ctr -pbkdf2 -iter 10000 -md sha256 -pass "file:$sealing/passphrase" && [ -e "$sealing/packed" ]
}

# signed_line <file> <bytes> <digest>
signed_line() {
	statement="sealcluster-copy-1 $*"
	signature=$(printf '%s' "$statement" | openssl dgst -sha256 -sign "$sealing/signing.key" | openssl base64 -A) && [ -n "$signature" ] &&
		printf '%s %s' "$statement" "$signature"
}

# add_blob <file> <directory of its link in the repository>: moves the file into the registry. Sets `blob` to its digest.
add_blob() {
	blob=$(digest_of "$1") || return 1
	blob_path=$(place_of "$blob")
	printf '%s\n' "$blob_path" >>"$offered_paths" && sync "$offered_paths" "$1" &&
		mkdir -p "$R$blob_path" && mv "$1" "$R$blob_path/data" && add_link "$2/sha256/$blob"
}

# add_link <directory in the repository>: lets it name `blob`.
add_link() {
	mkdir -p "$R$own/$1" && printf 'sha256:%s' "$blob" >"$R$own/$1/link.tmp" && replace_with_tmp "$R$own/$1/link"
}

# publish <name without its series>: the tag comes last.
publish() {
	sealed_size=$(stat -c %s "$R$own/sealed") && add_blob "$R$own/sealed" _layers || return 1
	layer="{\"mediaType\": \"application/octet-stream\", \"size\": $sealed_size, \"digest\": \"sha256:$blob\"}"
	lines=''
	for series in $all_series; do
		suffix=_$series
		line=$(signed_line "$1${suffix#_0}.age" "$sealed_size" "$blob") || return 1
		lines="$lines${lines:+, }\"io.sealcluster.copy.$series\": \"$line\""
	done
	printf '{"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json", "config": %s, "layers": [], "annotations": {%s}}\n' \
		"$layer" "$lines" >"$R$own/manifest" && add_blob "$R$own/manifest" _manifests/revisions && add_link _manifests/tags/newest/current
}

# check_members <number of a snapshot> <its bytes>: workers cannot look inside a backup, so one that does not open would displace their good ones.
# An interrupted command may have replaced the records, and not yet this script.
check_members() {
	[ "$(stat -c %s "$snapshots/$1.db")" = "$2" ] || fail "$doing: $snapshots/$1.db has changed since it was verified" 65
	for sealed_member in $members; do
		digest_of "$sealing/$sealed_member" >/dev/null && [ "${listing#*"$hash"}" != "$listing" ] ||
			fail "$doing: $sealing/$sealed_member has changed since the timer was set" 65
	done
}

# offer_copy <number of a snapshot>: the former offer goes first, so that only one takes room.
offer_copy() {
	doing='offering a backup to the workers'
	command -v openssl >/dev/null 2>&1 || fail "$doing: openssl is missing" 69
	[ -d "$R$v2" ] || fail "$doing: the registry's content is missing in $tree" 66
	read -r taken revision size of_version <"$snapshots/$1.proof" || fail "$doing: the snapshot $1 is gone" 66
	check_members "$1" "$size"
	withdraw_copy || fail "$doing: deleting the former one failed"
	spare=$(spare_kib "$R$v2" "$reserve_mib") && [ "$spare" -gt $((size / 1024 + 4096)) ] ||
		fail "$doing: it needs $((size / 1048576 + 4)) MiB above the kubelet's eviction threshold: $(disk_usage "$R$v2")" 73
	printf '%s\n' "$own" >"$offered_paths" && mkdir -p "$R$own" && seal "$1" "$taken" "$revision" "$size" "$of_version" >"$R$own/sealed" &&
		publish "$file_prefix$taken-$revision-$of_version" && return
	withdraw_copy
	fail "$doing: encrypting or storing it failed: $(disk_usage "$R$v2")"
}
