# Copies manifests whose pods run well. The copies that kubeadm's join or init left stay too: they tell whether somebody edited a manifest.
# Inputs: in/manifests
healthy=$S/manifests/healthy
mkdir -p "$healthy" && chmod 700 "$S/manifests" "$healthy" || fail "copying static pods: making $healthy failed: $(disk_usage "$S")"
while read -r sum name; do
	new=$healthy/.new
	cp -p "$R/etc/kubernetes/manifests/$name" "$new" && sync "$new" || {
		rm -f "$new"
		fail "copying static pods: writing $healthy/$name failed: $(disk_usage "$S")"
	}
	if [ "$(sha256sum <"$new" | cut -c 1-64)" = "$sum" ]; then
		mv "$new" "$healthy/$name" || fail "copying static pods: writing $healthy/$name failed"
	else
		rm -f "$new"
		printf '%s has changed again and is copied later\n' "$name"
	fi
done <in/manifests
