#!/bin/bash
# Downloads parts in pieces from several other hosts at the same time: exchange_parts <store> <port> <piece size> <reserve> <address>... The reserve is
# an address, or empty. It is only asked while the others have nothing new. Input files: in/token, and in/parts with a line per part: its digest, its size, the digests of its pieces.
# Each piece is verified before it is offered to others, and each part before it enters the store. Parts that no source has are left out.
# Uses: store
# Inputs: none
set -m
trap '' PIPE
store=$1 port=$2 piece_size=$3 reserve=$4
shift 4
work=$PWD/in/exchange
declare -A size first count
parts=() digests=()

# count_pieces: sets `pieces` to the number of verified pieces.
count_pieces() {
	local marks=("$store"/.pieces/*/*)
	pieces=${#marks[@]}
	[ -e "${marks[0]}" ] || pieces=0
}

# missing_pieces <part>: sets `missing` to the pieces that are neither here nor being downloaded, in order from a random one on. A download that takes
# much longer than others does not count.
missing_pieces() {
	local began step number start=$((RANDOM % count[$1]))
	missing=''
	for ((step = 0; step < count[$1]; step++)); do
		number=$(((start + step) % count[$1]))
		[ -e "$store/.pieces/$1/$number" ] && continue
		{ read -r began <"$work/$1.$number"; } 2>/dev/null && [ $((SECONDS - began)) -le "$patience" ] && continue
		missing+=" $number"
	done
	[ -n "$missing" ]
}

# claim <part>.<number>: marks a piece as being downloaded. Fails if another download has chosen it meanwhile.
claim() {
	local began claimed=''
	set -C
	{ echo "$SECONDS" >"$work/$1"; } 2>/dev/null && claimed=1
	set +C
	[ -n "$claimed" ] && return 0
	read -r began <"$work/$1" && [ $((SECONDS - began)) -gt "$patience" ] && echo "$SECONDS" >"$work/$1"
}

# choose: asks the source for a missing piece, and sets `part` and `number`, or `number` to `none`. Fails if the source does not answer.
choose() {
	number=none
	for part in "${parts[@]}"; do
		[ ! -f "$store/$part" ] && missing_pieces "$part" || continue
		printf 'want %s%s\n' "$part" "$missing" >&3 && read -r -t 10 number <&3 || return 1
		[[ "$missing " == *" $number "* ]] && claim "$part.$number" && return 0
		number=none
	done
}

# take <address>: downloads the chosen piece. Fails if the source is slow or gone. If it sends something else, it is not asked again.
take() {
	local began=$SECONDS length=$((size[$part] - number * piece_size)) file=$work/$BASHPID
	[ "$length" -le "$piece_size" ] || length=$piece_size
	printf 'get %s %s\n' "$part" "$number" >&3 && timeout 30 head -c "$length" <&3 >"$file"
	if ! has_digest "$file" "${digests[first[$part] + number]}"; then
		rm -f "$work/$part.$number"
		[ "$(stat -c %s "$file")" -eq "$length" ] || return 1
		echo "$1 sent a wrong piece of part $part and is not asked again"
		rm -f "$work/from.$1"
		exit 1
	fi
	patience=$((3 * (SECONDS - began) + 3))
	[ -e "$store/.pieces/$part/$number" ] ||
		dd if="$file" of="$store/$part.get" bs="$piece_size" seek="$number" conv=notrunc status=none && : >"$store/.pieces/$part/$number"
}

# download_from <address> [reserve]: takes pieces from this source until the script ends.
download_from() {
	local pause=0.2 before=-1 patience=10
	while sleep "$pause"; do
		pause=2
		if [ $# -gt 1 ]; then
			count_pieces
			[ "$pieces" -eq "$before" ] || { before=$pieces pause=15 && continue; }
		fi
		# Without the first attempt, a firewall that drops packets would hold this one for minutes.
		# shellcheck disable=SC2016 # the other bash expands them
		timeout 5 bash -c ': >"/dev/tcp/$0/$1"' "$1" "$port" 2>/dev/null && exec 3<>"/dev/tcp/$1/$port" || continue
		if cat in/token >&3 && read -r -t 10 answer <&3 && [ "$answer" = ready ]; then
			: >"$work/from.$1"
			while choose; do
				if [ "$number" = none ]; then sleep 0.3; else take "$1" || break; fi
			done
			rm -f "$work/from.$1"
		fi
		exec 3>&-
	done
}

# Moves complete parts into the store. Succeeds once all are there.
collect() {
	local part marks left=0
	for part in "${parts[@]}"; do
		[ -f "$store/$part" ] && continue
		marks=("$store/.pieces/$part"/*)
		if [ "${#marks[@]}" -eq "${count[$part]}" ] && [ -e "${marks[0]}" ]; then
			has_digest "$store/$part.get" "$part" && mv "$store/$part.get" "$store/$part" && echo "fetched $part" && continue
			rm -f "$store/.pieces/$part"/*
		fi
		left=1
	done
	return "$left"
}

# Pieces of an interrupted attempt may not be on the disk.
rm -rf "$store/.pieces" "$store"/*.get "$work"
mkdir -p "$work" || exit 1
while read -r part length words; do
	# shellcheck disable=SC2206 # the digests are words
	words=($words)
	parts+=("$part") size[$part]=$length first[$part]=${#digests[@]} count[$part]=${#words[@]}
	digests+=("${words[@]}")
	mkdir -p "$store/.pieces/$part" || exit 1
	# Reserves the space, where the file system can do that.
	output=$(fallocate -l "$length" "$store/$part.get" 2>&1)
	[[ $output != *'No space left'* ]] || { echo "$output" >&2 && rm -rf "$store/.pieces" "$store"/*.get && exit 1; }
done <in/parts

for source in "$@"; do download_from "$source" & done
[ -z "$reserve" ] || download_from "$reserve" reserve &
before=0 changed=$SECONDS heard=$SECONDS
until collect; do
	sleep 0.3
	count_pieces
	if [ "$pieces" -ne "$before" ]; then
		before=$pieces changed=$SECONDS
		echo "downloaded $pieces of ${#digests[@]} pieces"
	fi
	# Connected sources may wait for parts themselves. One that was slow and has just been left is asked again.
	connected=("$work"/from.*)
	[ ! -e "${connected[0]}" ] || heard=$SECONDS
	[ $((SECONDS - heard)) -le 20 ] || { echo "no other host has offered anything for 20 seconds" && break; }
	[ $((SECONDS - changed)) -le 300 ] || { echo "no other host has sent anything for 300 seconds" && break; }
done
{
	for job in $(jobs -p); do kill -- "-$job"; done
	wait
	set +m # bash reports them before the next command
} 2>/dev/null # some have ended by themselves
rm -rf "$store/.pieces" "$store"/*.get
