# Prints the lines of sha256sum for those of many files that can be read. The sha256sum of the Rust coreutils ends at the first that cannot.

# print_digests <file>...
print_digests() {
	for digested; do
		shift
		[ ! -f "$digested" ] || set -- "$@" "$digested"
	done
	[ $# -gt 0 ] || return 0
	sha256sum -- "$@" && return
	for digested; do sha256sum -- "$digested"; done
}

# print_listed_digests: for the files in the lines of its input. A long list would take the shell long, and may not fit into one command line.
# It leaves out missing files too, but does not try again after a read error.
# shellcheck disable=SC2016 # the inner shell expands them
print_listed_digests() {
	xargs -d '\n' -r sh -c 'exec find -L "$@" -maxdepth 0 -type f -exec sha256sum -- {} +' sh
}
