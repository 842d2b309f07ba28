# For operations that run a script or command of somebody else, whose exit code is in `rc`. Their own failures must not be taken for that one's.
rc=0

fail() {
	[ "$rc" != 0 ] || printf 'own-failure\n' >"$d/out"
	printf '%s\n' "$1" >&2
	exit "${2:-1}"
}
