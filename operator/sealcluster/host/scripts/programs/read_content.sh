# Prints a part from the store or a blob from the registry's tree, after a line `content`. The reader verifies it.
# Uses: base owner
# Inputs: R cluster digest tree
check_owner
for file in "$S/store/$digest" "$R$tree/docker/registry/v2/blobs/sha256/${digest%"${digest#??}"}/$digest/data"; do
	[ -f "$file" ] || continue
	# Another job may delete it meanwhile. Open files stay readable.
	exec 7<"$file"
	printf 'content\n'
	cat <&7
	exit
done
printf 'none\n'
