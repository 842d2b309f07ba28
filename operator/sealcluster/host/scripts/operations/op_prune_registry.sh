# Deletes deliveries from a docker-distribution tree, and records since when others are unneeded.
# Uses: registry deliveries registry_unit
# Inputs: root port doomed in/unneeded
tree=$R$root
doing='pruning the registry'

# Writes our own links that no remaining delivery has to in/spare.
find_spare_links() {
	cp in/pushed in/needed || return 1
	for record in "$records/deliveries"/*; do
		[ ! -e "$record" ] || has_line "$doomed" "${record##*/}" || cat "$record" >>in/needed || return 1
	done
	lines_without in/needed <"$records/own" >in/spare
}

# Prints the spare links that no remaining image of their repository refers to. An image that somebody has pushed may be built on one of
# ours, or be one of ours under another tag. A repository with a manifest that cannot be read stays whole.
unreferenced_links() {
	tree=$tree awk '
		function repository_of(path) { sub(/\/_(layers|manifests)\/.*/, "", path); return path }
		function keep(repository, hex,    file, line, status) {
			if ((repository, hex) in kept) return
			kept[repository, hex] = 1
			if (!((repository "/_manifests/revisions/sha256/" hex "/link") in present)) return
			file = ENVIRON["tree"] "/docker/registry/v2/blobs/sha256/" substr(hex, 1, 2) "/" hex "/data"
			while ((status = (getline line <file)) > 0) keep_named(repository, line)
			close(file)
			if (status < 0) whole[repository] = 1
		}
		function keep_named(repository, text,    pieces, count, i) {
			count = split(text, pieces, "sha256:")
			for (i = 2; i <= count; i++) keep(repository, substr(pieces[i], 1, 64))
		}
		FILENAME == "in/spare" { spare[$0] = 1; next }
		{ present[$0] = 1 }
		END {
			for (path in present) {
				if (path in spare || path !~ /\/_manifests\/(revisions\/.*|tags\/[^\/]*\/current)\/link$/) continue
				file = ENVIRON["tree"] "/" path
				if ((getline target <file) > 0) keep_named(repository_of(path), target); else whole[repository_of(path)] = 1
				close(file)
			}
			for (path in spare) {
				count = split(path, names, "/")
				is_referenced = path !~ /\/_manifests\/tags\// && (repository_of(path), names[count - 1]) in kept
				if (!is_referenced && !(repository_of(path) in whole)) print path
			}
		}' in/spare in/present
}

# Hosts may still have the image of a deleted tag, and must pull it again if the tag returns with another one (`record_moved_tags`).
record_deleted_tags() {
	while read -r link; do
		case $link in
		*/current/link) [ ! -f "$tree/$link" ] || printf '%s %s\n' "$link" "$(cat "$tree/$link")" >>"$records/deleted" || return 1 ;;
		esac
	done <in/gone
}

# The registry would list a tag whose directory is left. Directories with anything else in them stay, and rmdir fails for these.
remove_empty_directories() {
	sed "s#^$repositories/##; s#/link\$##" in/gone | (cd "$tree/$repositories" && xargs -r rmdir -p 2>/dev/null)
	return 0
}

if [ -n "$doomed" ]; then
	list_links && find_spare_links && unreferenced_links >in/gone || fail "$doing: reading $tree failed: $(disk_usage "$S")"
	record_deleted_tags && forget <in/gone && remove_empty_directories && remove_unused_blobs ||
		fail "$doing: deleting failed: $(disk_usage "$S")"
	sync -f "$tree" || fail "$doing: writing the deletions to the disk failed: $(disk_usage "$S")"
	# The registry remembers its blobs, and would tell a client that pushes a deleted layer that it has it already.
	restart_registry "$port"
	# The records go last, so that an interrupted deletion is planned again.
	lines_without in/gone <"$records/own" >in/own && store_lines "$records/own" <in/own || fail "$doing: writing $records/own failed"
	for id in $doomed; do
		rm -f "$records/deliveries/$id" || fail "$doing: deleting the record $id failed"
	done
fi
store_lines "$records/unneeded" <in/unneeded || fail "$doing: writing $records/unneeded failed: $(disk_usage "$S")"
