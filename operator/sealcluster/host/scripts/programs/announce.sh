# Shows the host a generation of the cluster's records. Prints `shown`, or why not.
# Uses: base owner journal generation
# Inputs: R cluster generation
check_owner
take_lock 10 || exit 75
# Again under the lock: the host may have been released meanwhile.
check_owner
if keep_generation; then printf 'shown\n'; else printf 'managed %s\n' "$seen_manager"; fi
