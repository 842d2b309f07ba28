# Receives one content part on standard input and puts it into the store of a host of this cluster.
# Prints how many bytes it already has, reads the rest, verifies the digest, and gives the file its final name.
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
printf 'from %s\n' "$have"
head -c "$((size - have))" >>"$part" # not `cat`: terminals, which some settings of sudo need, transmit no end-of-file
got=$(stat -c %s "$part")
if [ "$got" -ne "$size" ]; then
	printf 'short %s %s\n' "$got" "$(df -P -k "$S/store" | tail -n 1)"
elif [ "$(digest_of "$part")" != "$digest" ]; then
	rm -f "$part"
	printf 'corrupt\n'
else
	mv "$part" "$S/store/$digest" && printf 'stored\n'
fi
