# Installs files of the image again that are missing, and programs that are empty or not executable. Anything else at these paths stays.
# Inputs: scripts plugins in/list

# The pod network has put its own plugin into the same folder, with an init container. That runs again only in a new sandbox.
restart_installers_of_plugins() {
	for container in $(crictl ps -a -q); do
		crictl inspect "$container" >in/container 2>/dev/null && grep -q -F "\"hostPath\": \"$plugins\"" in/container || continue
		sed -n 's/^ *"sandboxID": "\([0-9a-f]*\)".*/\1/p' in/container
	done | sort -u | while read -r pod; do
		crictl stopp "$pod" || printf 'the pod with the sandbox %s does not stop, so its network plugin may still be missing\n' "$pod"
	done
}

# This comes first: once the files are back, nothing would tell a later attempt that it is still to do.
if grep -q -F " $plugins/" in/list && [ -z "$(ls -A "$R$plugins" 2>/dev/null)" ]; then restart_installers_of_plugins; fi

while read -r part mode source target; do
	if [ "$mode" = 0755 ] && { [ ! -s "$R$target" ] || [ -z "$(find -L "$R$target" -perm -u+x)" ]; }; then rm -f "$R$target"; fi
	[ ! -e "$R$target" ] || continue
	# The image's own function keeps the records by which its clean script removes the file, and sets the label for SELinux.
	# shellcheck disable=SC2016 # bash expands them
	(cd "$R$scripts" && bash -e -c '. ./files.sh; log() { :; }; STATE=$0; put "$@"' "$S/image" "$part" "$R$source" "$R$target" "$mode") </dev/null &&
		sync "$R$target" || fail "restoring $target from $source failed: $(disk_usage "$R${target%/*}" 2>&1)"
	printf 'restored %s\n' "$target"
done <in/list
! grep -q -F ' /etc/systemd/' in/list || systemctl daemon-reload || fail "restoring units: systemctl daemon-reload failed"
