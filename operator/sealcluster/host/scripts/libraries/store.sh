# The store of content parts; each file is named by its digest. Parts are not flushed to disk (what is made from them is), so parts from an
# earlier boot must be verified before use.
# The store must exist: its creator makes it under the host's lock. Creating it here could leave files on a host that was just released.
verify_store() {
	read -r boot <"$R/proc/sys/kernel/random/boot_id" && [ -n "$boot" ] || return 1
	store_verified "$boot" && return 0
	(
		flock -w 120 6 || exit 1
		store_verified "$boot" && exit 0
		for file in "$S"/store/*; do
			[ -f "$file" ] || continue
			case $file in
			*.part | *.get) continue ;; # incomplete: verified after their download
			esac
			has_digest "$file" "${file##*/}" || rm -f "$file" || exit 1
		done
		printf '%s\n' "$boot" >"$S/store/.boot"
	) 6>"$S/store/.lock"
}

# store_verified <boot id>: was the store verified since this boot?
store_verified() {
	was=''
	[ ! -e "$S/store/.boot" ] || read -r was <"$S/store/.boot"
	[ "$was" = "$1" ]
}

# digest_of <file>: prints the SHA-256 digest of its content. openssl uses the processor's instructions for that. Debian's sha256sum does not, and
# takes five times as long.
digest_of() {
	hash=$(exec 2>/dev/null && exec openssl dgst -sha256 -r <"$1") || hash=$(sha256sum <"$1") || return 1
	hash=${hash%% *}
	printf '%s\n' "$hash"
}

# has_digest <file> <digest>: sets `hash` to the one that it has.
has_digest() {
	digest_of "$1" >/dev/null && [ "$hash" = "$2" ]
}

# is_kept_part <digest>: does it belong to an image that this host keeps?
is_kept_part() {
	[ -d "$S/kept" ] && grep -q -s -x -F -e "$1" "$S"/kept/*
}

# drop_part <digest>: deletes a part from the store, unless it belongs to an image that this host keeps.
drop_part() {
	is_kept_part "$1" || rm -f "$S/store/$1"
}
