#!/bin/bash
# Offers the parts of this host's store to the other hosts of its cluster: offer_parts <address:port>, the main process of a systemd unit that may
# write only in its own directory. It ends when nobody has been connected for a while. `offer_parts answer` serves one connection on standard
# input and output. A client sends the token, then any number of these lines:
#   want <part> <number>...   answer: the number of one of these pieces that this host has, or `none`
#   get <part> <number>       answer: the bytes of that piece
# The client verifies each piece. A part that is still being received is offered too, and so are the blobs of a registry on this host.
# Inputs: none
cd "${0%/*}" || exit 1
piece_size=$(<piece_size)
store=../store

# As many as there are slots may be connected.
take_slot() {
	for slot in slot.*; do
		exec 9<"$slot" && flock -n 9 && return 0
	done
	return 1
}

# find <part> <number>...: sets `found` to a piece that nobody has got from here yet, or else to any.
find_piece() {
	local part=$1 complete=0 number
	found=none
	shift
	if [ -f "$store/$part" ] || [ -f "blobs/${part:0:2}/$part/data" ]; then
		complete=9999999
	elif [ -f "$store/$part.part" ]; then
		complete=$(($(stat -c %s "$store/$part.part" 2>/dev/null || echo 0) / piece_size))
	fi
	for number in "$@"; do
		[ "$number" -lt "$complete" ] || [ -e "$store/.pieces/$part/$number" ] || continue
		[ -e "sent/$part.$number" ] || { found=$number && return; }
		[ "$found" != none ] || found=$number
	done
}

send_piece() {
	local file blob=blobs/${1:0:2}/$1/data
	for file in "$store/$1" "$blob" "$store/$1.part" "$store/$1.get" "$store/$1" "$blob"; do # its name changes once it is complete
		{ exec 8<"$file"; } 2>/dev/null || continue
		: >"sent/$1.$2"
		dd bs="$piece_size" skip="$2" count=1 status=none <&8
		exec 8<&-
		sleep 0.02 # the limit of a connection: 50 pieces a second
		return
	done
	exit 1
}

if [ "$1" = answer ]; then
	IFS= read -r -t 5 -n 100 token && [ "$token" = "$(<token)" ] && take_slot || exit 1
	echo ready
	while read -r -t 60 -n 100000 verb part numbers; do
		[[ $part =~ ^[0-9a-f]{64}$ && $numbers =~ ^[0-9]{1,6}(\ [0-9]{1,6})*$ ]] || exit 1
		case $verb in
		want)
			# shellcheck disable=SC2086 # the numbers are words
			find_piece "$part" $numbers
			echo "$found"
			;;
		get) send_piece "$part" "${numbers%% *}" ;;
		*) exit 1 ;;
		esac
	done
	exit 0
fi

systemd-socket-activate --accept --inetd -l "$1" /bin/bash "$PWD/${0##*/}" answer >/dev/null 2>&1 &
listener=$!
trap 'kill "$listener" 2>/dev/null; rm -rf "$PWD"/*' EXIT
trap 'exit 0' TERM
idle=0
while [ "$idle" -lt 12 ] && kill -0 "$listener" 2>/dev/null; do
	sleep 5 &
	wait -n
	idle=$((idle + 1))
	for slot in slot.*; do
		flock -n 9 9<"$slot" || { idle=0 && break; }
	done
done
