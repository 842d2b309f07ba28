# Makes the host ready for another `kubeadm join`. Unlike `kubeadm reset`, it empties no directory that may have other people's files: it moves
# only what would be in the join's way. Snapshots, images, the registry and the directories of pods stay. An interrupted run is continued.
# Uses: data_markers kubeadm network restore
# Inputs: subnets vip_routes discard
doing='undoing the join'
kept=$S/before-rejoin.new
umask 077

# set_aside <path>...: moves them below $kept. etcd may have a disk of its own, so an original goes only once its copy is whole and flushed.
set_aside() {
	for path; do
		[ -e "$path" ] || [ -L "$path" ] || continue
		! is_mount "$path" && [ -z "$(mounts_below "$path")" ] || fail "$doing: something is mounted at or below ${path#"$R"}"
		target=$kept${path#"$R"}
		if [ -z "$discard" ] && ! [ -e "$target" ] && ! copy_whole "$path" "$target"; then
			rm -rf "$kept/.copy"
			fail "$doing: keeping ${path#"$R"} failed: $(disk_usage "$S")" 73
		fi
		rm -rf "$path" || fail "$doing: moving ${path#"$R"} failed"
	done
}

# copy_whole <from> <to>: with hard links where that is possible, because they cost no space.
copy_whole() {
	mkdir -p "${2%/*}" && rm -rf "$kept/.copy" || return 1
	cp -a -l "$1" "$kept/.copy" 2>/dev/null || { rm -rf "$kept/.copy" && cp -a "$1" "$kept/.copy"; } || return 1
	flush_tree "$kept/.copy" && mv -T "$kept/.copy" "$2" && sync "${2%/*}"
}

stop_pods() {
	if ! command -v crictl >/dev/null 2>&1; then
		systemctl stop kubepods.slice
		return
	fi
	# A sandbox may refuse to go because its network plugin finds no API. The kubelet removes it later.
	crictl pods -q | xargs -r crictl -t 60s rmp -f >/dev/null
	running=$(crictl ps -q) && [ -z "$running" ]
}

data='' wal=''
if manifest=$(manifest_of etcd); then read_manifest "$manifest"; fi
note_proxy_mode
systemctl stop kubelet.service 2>/dev/null
stop_pods || fail "$doing: stopping the pods failed; containerd must run" 69
remove_kubeconfig
# Without these, no kubelet starts an etcd without data after a power cut.
for name in pki config.yaml instance-config.yaml kubeadm-flags.env; do set_aside "$R/var/lib/kubelet/$name"; done

# kubeadm demands an empty directory for etcd. The manifests go after it, because they tell where that is.
for directory in "$data" "$wal"; do
	[ -n "$directory" ] || continue
	rmdir "$directory/lost+found" 2>/dev/null
	for file in "$directory"/* "$directory"/.[!.]*; do
		# The marker stays until the join, which must not begin without this disk.
		[ "${file##*/}" = "$data_marker" ] && [ -e "$data_record" ] || set_aside "$file"
	done
done
disown_etcd_data
for pod in $pods; do set_aside "$R/etc/kubernetes/manifests/$pod.yaml"; done
for name in admin super-admin kubelet bootstrap-kubelet controller-manager scheduler; do set_aside "$R/etc/kubernetes/$name.conf"; done
pki=$R/etc/kubernetes/pki
for name in ca sa front-proxy-ca front-proxy-client apiserver apiserver-etcd-client apiserver-kubelet-client; do
	set_aside "$pki/$name.crt" "$pki/$name.key" "$pki/$name.pub"
done
set_aside "$pki/etcd" "$pki/successors" "$R"/var/lib/kubelet/*_state
for name in manifests restore requests requests.new restarting on-trial patches registration kubelet-former; do set_aside "$S/$name"; done

# The new Node gets another pod CIDR. With a configuration that names the former one, the first pod would give the bridge a wrong address before
# the network's agent has written the new one.
for file in "$R"/etc/cni/net.d/*.conf*; do
	if grep -q -s '"subnet"' "$file"; then set_aside "$file"; fi
done
# The built-in Flannel's pod writes its configuration again, and the new Node must not be Ready before. Beside that of another network, it
# stays: pods would get that network meanwhile.
flannel=$R/etc/cni/net.d/10-flannel.conflist
configurations=$(printf '%s\n' "$R"/etc/cni/net.d/* | grep -E '\.(conf|conflist|json)$')
if [ "$configurations" = "$flannel" ] && grep -q -F '"sealcluster.io/cni-config-last"' "$flannel"; then set_aside "$flannel"; fi
set_aside "$R/var/lib/cni/networks"
clean_network
rm -f "$R/run/flannel/subnet.env"

[ -d "$kept" ] || exit 0
count=1
while [ -e "$S/before-rejoin.$count" ]; do count=$((count + 1)); done
mv "$kept" "$S/before-rejoin.$count" && sync "$S" || fail "$doing: renaming $kept failed"
printf 'the former files are in %s\n' "${S#"$R"}/before-rejoin.$count"
