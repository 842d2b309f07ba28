# Receives one content part on standard input and puts it into the store of a host of this cluster.
# Prints how many bytes it already has and whether it has gzip, reads the rest, verifies the digest, and gives the file its final name.
# The rest comes in frames: a line `plain <bytes>` or `gzip <bytes>`, then these bytes. Each is confirmed with `got`. The line `end` follows the
# last one, because the input goes on with the next request. The file holds unpacked bytes, so any upload resumes it.
# Uses: base journal owner store
# Inputs: R cluster digest size
check_owner
# Check again under the lock: nothing must be created on a host that was released in the meantime.
if ! take_lock; then
	printf 'the lock of the host is held by another process\n' >&2
	exit 75
fi
check_owner
[ -d "$S/store" ] || mkdir -p "$S/store" || exit 73
release_lock
verify_store || exit 73
part=$S/store/$digest.part
if [ -f "$S/store/$digest" ]; then
	printf 'have\n'
	exit 0
fi
exec 7>>"$part"
if ! flock -w 30 7; then
	printf 'busy\n'
	exit 0
fi
if [ -f "$S/store/$digest" ]; then
	printf 'have\n'
	exit 0
fi
have=0
[ ! -s "$part" ] || have=$(stat -c %s "$part")
if [ "$have" -gt "$size" ]; then
	: >"$part"
	have=0
fi
if command -v gzip >/dev/null; then
	printf 'from %s gzip\n' "$have"
else
	printf 'from %s\n' "$have"
fi

# frame <bytes>: copies so many bytes of the input. Not every `head` leaves the bytes behind them unread.
frame() {
	dd bs=131072 count="$1" iflag=count_bytes,fullblock 2>/dev/null
}

cannot_store() {
	printf 'short %s %s\n' "$(stat -c %s "$part")" "$(df -P -k "$S/store" | tail -n 1)"
	exit 0
}

while :; do
	read -r kind count || exit 74 # the connection is lost: what has arrived stays
	number "$count" || break
	case $kind in
	plain) frame "$count" >>"$part" || cannot_store ;;
	gzip) frame "$count" | gzip -d -c | cat >>"$part" || cannot_store ;; # only `cat` fails for a full disk; the digest judges the data
	*) break ;;
	esac
	printf 'got\n'
done
if ! has_digest "$part" "$digest"; then
	rm -f "$part"
	printf 'corrupt\n'
else
	mv "$part" "$S/store/$digest" && printf 'stored\n'
fi
