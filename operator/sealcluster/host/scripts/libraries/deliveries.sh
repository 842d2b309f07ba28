# Keeps the records of what we have put into the registry's tree:
#   deliveries/<id>  the paths of the links of one delivery
#   own              the paths of the links that we have made. No other link is ever deleted
#   unneeded         `<id> <ID of etcd> <revision> <time>` for each delivery that only snapshots may need
# Our links have the modification time 0. The registry writes a link again when somebody pushes it, and it is theirs from then on.
# Uses: registry
repositories=docker/registry/v2/repositories

# list_links: writes the paths of all links to in/present, and those that are not as we wrote them to in/pushed.
list_links() {
	mkdir -p "$tree/$repositories" "$records/deliveries" && touch "$records/own" "$records/unneeded" || return 1
	(cd "$tree" && find "$repositories" -name _uploads -prune -o -name link -type f -printf '%T@ %p\n') >in/dated || return 1
	cut -d ' ' -f 2- in/dated >in/present && awk '$1 >= 1 { print $2 }' in/dated >in/pushed
}

# store_lines <file>: replaces the file with the lines of the input, each once.
store_lines() {
	sort -u >"$records/new" && sync "$records/new" && mv "$records/new" "$1" && sync "${1%/*}"
}

# needed_again <id>...: forgets since when these deliveries were unneeded.
needed_again() {
	awk -v ids=" $* " '!index(ids, " " $1 " ")' "$records/unneeded" >in/still && store_lines "$records/unneeded" <in/still
}

# Earlier releases kept one list for each Kubernetes version, and one for all applications. These become deliveries.
take_earlier_records() {
	for record in "$records/others" "$records"/v*; do
		[ -s "$record" ] || continue
		id=rootfs..${record##*/}
		[ "$record" != "$records/others" ] || id=application..earlier
		cp "$record" in/earlier || return 1
		[ ! -e "$records/deliveries/$id" ] || cat "$records/deliveries/$id" >>in/earlier || return 1
		needed_again "$id" && store_lines "$records/deliveries/$id" <in/earlier || return 1
		cat "$records/own" "$record" >in/earlier && store_lines "$records/own" <in/earlier && rm -f "$record" || return 1
	done
}

# Records the deliveries in in/deliveries. This must happen before their links are written, while it still shows which are new.
record_deliveries() {
	[ -n "$deliveries" ] || return 0
	list_links || return 1
	# The lists of earlier releases also name what an adopted registry had before.
	[ -n "$adopted" ] || take_earlier_records || return 1
	# shellcheck disable=SC2086 # IDs are words
	needed_again $deliveries || return 1
	for id in $deliveries; do
		[ -e "$records/deliveries/$id" ] || store_lines "$records/deliveries/$id" <"in/deliveries/$id" || return 1
	done
	tar -t -f in/links.tar >in/entries && sed -n '\#/link$#p' in/entries >in/links || return 1
	lines_without in/pushed <"$records/own" >in/own && lines_without in/present <in/links >>in/own && store_lines "$records/own" <in/own
}
