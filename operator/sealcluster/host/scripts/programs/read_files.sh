# Prints `files`, then a line `<path> <content in base64>` for each of these small files that exists.
# Uses: base owner
# Inputs: R cluster paths
check_owner
printf 'files\n'
for path in $paths; do
	[ -f "$R$path" ] || continue
	[ -r "$R$path" ] || exit 66
	printf '%s ' "$path"
	head -c 4194304 "$R$path" | base64 | tr -d '\n'
	printf '\n'
done
