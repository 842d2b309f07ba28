# check_owner: ends the script with `free` or `other <cluster id> <name>` on a host that does not belong to $cluster.
check_owner() {
	if ! [ -e "$S/owner" ]; then
		printf 'free\n'
		exit 0
	fi
	owner='' name=''
	read -r owner name <"$S/owner"
	if [ "$owner" != "$cluster" ]; then
		printf 'other %s %s\n' "$owner" "$name"
		exit 0
	fi
}
