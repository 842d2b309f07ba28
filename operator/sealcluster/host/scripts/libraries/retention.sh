# Functions that decide which copies of etcd stay in a directory. core/etcd/retention.py has the same rule for the other places, and its reasons.

# surplus <keep> <spare KiB>: reads a line `name time bytes [spared]` for each copy, the newest first, and prints the names of those to delete.
# If the spare room is negative, daily copies go too, the oldest first. Fails if even that does not make up for it.
surplus() {
	awk -v keep="$1" -v spare="$2" '
		function drop(place) { print name[place]; spare += size[place] / 1024 }
		{
			name[NR] = $1; size[NR] = $3
			day = int($2 / 86400)
			ends_day = !(days > 0 && day == int(ends[days] / 86400)) && !(days > 1 && day == int(ends[days - 1] / 86400) && $2 < ends[days - 1])
			if (ends_day) ends[++days] = $2 + 0
			if (NR <= keep + 0 || NF > 3) next
			if (ends_day && days <= 9) daily[++count] = NR; else drop(NR)
		}
		END { while (count && spare < 0) drop(daily[count--]); exit spare < 0 }'
}

# spare_kib <directory> <reserve MiB>: the free space there beyond the reserve, which is at least 15% of the disk. It may be negative.
# The reserve comes from the kubelet's thresholds for /var/lib, and means nothing for a disk of another size.
spare_kib() {
	[ "$(stat -L -c %d "$1")" = "$(stat -L -c %d "$R/var/lib")" ] || set -- "$1" 0
	df -P -k "$1" | awk -v reserve="$2" '
		END { if ($4 !~ /^[0-9]+$/) exit 1; least = $2 * 0.15; printf "%.0f\n", $4 - (reserve * 1024 > least ? reserve * 1024 : least) }'
}
