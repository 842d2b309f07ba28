#!/bin/bash
# Keeps the newest backup that the registries of the control-plane hosts offer, and deletes old ones. A systemd timer runs it on a worker.
# Only a copy that the cluster has signed and that is newer than all here is fetched. So whoever can push to a registry displaces none.
# It needs no lock: a copy appears as a whole, and one of a manager with the same name has the same snapshot.
# Uses: base op store retention timer
# Inputs: R cluster sources domain plain_port plain_login repository key_id verifier keep spared reserve_mib
export LC_ALL=C
umask 077
backups=$S/backups
part=$backups/.fetched
access=$R/etc/cluster-registry

# connect <seconds> <address>: passes the input to the registry there, and prints its answer. Many hosts lack curl.
connect() {
	if [ -e "$access/pull-login" ]; then
		timeout "$1" openssl s_client -quiet -verify_quiet -verify_return_error -CAfile "$access/ca.crt" -verify_hostname "$domain" \
			-servername "$domain" -connect "$2:$(<"$access/port")"
	else
		# shellcheck disable=SC2016 # the inner shell expands them
		timeout "$1" bash -c 'exec 3<>"/dev/tcp/$0/$1" && cat >&3 && cat <&3' "$2" "$plain_port"
	fi
}

# get <seconds> <most bytes> <address> <path in the repository>: prints the content. Returns 4 if the registry has none.
get() {
	local login=$plain_login status='' line
	[ ! -e "$access/pull-login" ] || login=$(<"$access/pull-login")
	printf 'GET /v2/%s/%s HTTP/1.0\r\nHost: %s\r\nAuthorization: Basic %s\r\nAccept: application/vnd.oci.image.manifest.v1+json\r\n\r\n' \
		"$repository" "$4" "$domain" "$(printf '%s' "$login" | openssl base64 -A)" | connect "$1" "$3" 2>/dev/null | head -c $(($2 + 8192)) | {
		read -r -n 200 _ status _
		[ "$status" != 404 ] || exit 4
		[ "$status" = 200 ] || { echo "the registry on $3 ${status:+answers with the status }${status:-does not answer}" >&2 && exit 1; }
		while IFS= read -r -n 8192 line && [ "$line" != $'\r' ]; do :; done
		cat
	}
}

# Reads lines that begin with the file of a backup. Prints `<series> <revision> <time> <line>` for each, the newest first.
in_order() {
	sed -n -E 's/^[0-9a-f]{8}-[0-9a-f]+-([0-9]+)-([0-9]+)-[-.+0-9A-Za-z]+(_([0-9]+))?\.age( .*)?$/0\4 \2 \1 &/p' | sort -k1,1nr -k2,2nr -k3,3nr
}

# Prints the copies here in the same way, with their sizes. Those for another key come last.
kept() {
	local all
	all=$(cd "$backups" 2>/dev/null && stat -c '%n %s' -- *.age 2>/dev/null | in_order)
	grep -F " $key_id-" <<<"$all"
	grep -v -F -e " $key_id-" <<<"$all" | grep .
}

# offer_of <address>: prints `<file> <bytes> <digest> <signature>` of the copy there that continues the series of this host, if there is one.
offer_of() {
	local manifest offer
	manifest=$(get 20 16384 "$1" manifests/newest) || return $(($? != 4))
	offer=$(grep -o -E "sealcluster-copy-1 $key_id-[^ \"]+ [0-9]{1,15} [0-9a-f]{64} [+/=0-9A-Za-z]+" <<<"$manifest" | cut -d ' ' -f 2- | in_order |
		awk -v least="$series" '$1 + 0 >= least + 0 { found = $4 " " $5 " " $6 " " $7 } END { print found }')
	[ -n "$offer" ] || return 0
	printf 'sealcluster-copy-1 %s' "${offer% *}" |
		openssl dgst -sha256 -verify <(printf '%s' "$verifier") -signature <(openssl base64 -d -A <<<"${offer##* }") >/dev/null 2>&1 ||
		{ echo "the registry on $1 offers a backup that the cluster has not signed" >&2 && return 1; }
	printf '%s %s\n' "$offer" "$1"
}

# unneeded <number that stay> <bytes of the next copy>: prints the copies to delete. Fails if that leaves no room for the next one.
unneeded() {
	local spare
	spare=$(spare_kib "$backups" "$reserve_mib") || return 1
	kept | awk -v spared=" $spared " '{ print $4, $3, $5, index(spared, " " $4 " ") ? "spared" : "" }' | surplus "$1" $((spare - $2 / 1024))
}

delete_copy() {
	rm -f "$backups/$1"
}

# fetch <file> <bytes> <digest> <signature> <address>
fetch() {
	local line="sealcluster-copy-1 $1 $2 $3 $4" gone
	mkdir -p "$backups" || fail "making $backups failed"
	gone=$(unneeded "$keep" "$2") || gone=$(unneeded 1 "$2") ||
		fail "it needs $(($2 / 1048576 + 1)) MiB above the kubelet's eviction threshold: $(disk_usage "$backups")"
	each_line delete_copy "$gone"
	{ printf '%s\n' "$line" && get $((120 + $2 / 262144)) "$2" "$5" "blobs/sha256:$3"; } >"$part" &&
		has_digest <(tail -c "+$((${#line} + 2))" "$part") "$3" || fail "the backup from $5 has not arrived whole: $(disk_usage "$backups")"
	sync "$part" && mv "$part" "$backups/$1" && sync "$backups" || fail "flushing $1 to the disk failed"
	each_line delete_copy "$(unneeded "$keep" "$2")"
}

# A registry that is down is no failure while another one answers.
renew() {
	local newest offers='' offer answered='' address revision taken
	command -v openssl >/dev/null 2>&1 || fail 'openssl is missing'
	newest=$(kept | grep -m 1 -F " $key_id-" | cut -d ' ' -f 1-3)
	read -r series revision taken <<<"$newest"
	for address in $sources; do
		offer=$(offer_of "$address") && answered=1 && offers=$offers$offer$newline
	done
	[ -n "$answered" ] || exit 69
	while read -r offer; do
		# shellcheck disable=SC2086 # the fields are words
		set -- $offer
		[ "$(printf '%s\n' "$newest" "$1 $2 $3" | sort -k1,1n -k2,2n -k3,3n | tail -n 1)" != "$newest" ] || break
		# A series outranks the revision, but an old backup may have been signed for that of another worker.
		[ "$2" -gt "${revision:--1}" ] || [ "$3" -gt "$taken" ] || continue
		(fetch "${@:4}") </dev/null && return 0
		answered=''
	done < <(in_order <<<"$offers")
	[ -n "$answered" ]
}

read -r owner _ 2>/dev/null <"$S/owner" && [ "$owner" = "$cluster" ] || exit 0
rm -f "$part"
said=$(renew 2>&1)
rc=$?
rm -f "$part"
note_result "$rc" "fetching a backup: ${said##*"$newline"}"
[ "$rc" = 0 ] || fail "fetching a backup: $said" "$rc"
