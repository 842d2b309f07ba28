# The newest generation of the cluster's records that this host was shown: `<cluster id> <number> <manager> <digests>` in $S/generation.
# Variables: cluster generation (the same without the cluster id; empty: none).
# Uses: base journal

# keep_generation: call it under the host's lock. Fails if the host has as late a one of another manager, and sets $seen_manager then.
keep_generation() {
	[ -n "$generation" ] || return 0
	seen_owner='' seen_number=0 seen_manager=''
	[ ! -e "$S/generation" ] || read -r seen_owner seen_number seen_manager _ <"$S/generation"
	[ "$seen_owner" = "$cluster" ] && number "$seen_number" || seen_number=0
	if [ "$seen_number" -lt "${generation%% *}" ]; then
		# A full disk must not keep jobs from cleaning up. The host lags until it is shown the generation again.
		replace "$S/generation" "$cluster $generation" 2>/dev/null || rm -f "$S/generation.tmp"
		return 0
	fi
	case "${generation#* } " in
	"$seen_manager "*) ;;
	*) return 1 ;;
	esac
}
