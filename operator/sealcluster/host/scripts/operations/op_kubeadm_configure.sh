# Applies changed documents of kubeadm to the host's static pods and its kubelet.
# Uses: kubeadm kubelet kubelet_settings leave staging upgrade api_server_files trials
# Inputs: root node hardened patches states in/config in/trial in/files in/patch-defaults in/patch-host in/registration in/flag-names in/flags

# A phase that is run by its name ignores skipPhases.
without_kube_proxy() {
	grep -q -E '^ *- addon(/kube-proxy)?$' in/config || grep -A 1 '^proxy:' in/config | grep -q 'disabled: true' || lacks daemonset kube-proxy
}

# The copies tell our manifests from edited ones. So they follow every replacement of the pods, even if the job fails later.
renew_copies() {
	rm -rf "$S/manifests/healthy" && keep_manifests || fail "changing settings: copying the static pod manifests failed"
}

# Starts this host's static pods with the new files and flags before the cluster stores anything. So no host that joins or is upgraded gets refused ones.
# A configuration that cannot be staged is left to kubeadm, which says what is wrong.
try_api_files() {
	stage_from in/trial || return 0
	is_staged etcd && tried=etcd || tried=''
	: >"$S/on-trial" && sync "$S" || fail "changing settings: the disk may be full: $(disk_usage "$S")"
	replace_static_pods
	replaced=$?
	rm -f "$S/on-trial"
	[ -z "$tried" ] || keep_etcd_manifest
	if [ "$replaced" = 0 ]; then
		renew_copies
		return
	fi
	await_restart
	remove_unused_api_files
	[ "${crashed:-kube-apiserver}" = kube-apiserver ] || [ "$crashed" = "$tried" ] || exit 1
	cancel_kubelet_change
	exit 65
}

# exit_if_half_applied <exit code>: changes that of a failure, other than a refusal, to 125 if a manifest differs from its copy. A rollback spares an
# etcd that works, and an earlier job may have been stopped. Such a manifest is no edit, but must not replace the copy that is known to work.
exit_if_half_applied() {
	case $1 in 0 | 65 | 78) return 0 ;; esac
	for pod in $watched_pods; do
		[ ! -e "$S/manifests/$pod.yaml" ] || cmp -s "$S/manifests/$pod.yaml" "$pod_manifests/$pod.yaml" || exit 125
	done
}

# Prints kubeadm's file with the flags of in/flags in place of those named in in/flag-names. A word without dashes belongs to the flag before it.
with_new_flags() {
	awk '
		FILENAME == ARGV[1] { named[$0]; next }
		FILENAME == ARGV[2] { added = $0; next }
		!sub(/^KUBELET_KUBEADM_ARGS=/, "") { others = others $0 "\n"; next }
		{
			sub(/[ \t]+$/, "")
			if (sub(/^"/, "")) sub(/"$/, "")
			kept = ""
			is_named = 0
			for (i = 1; i <= NF; i++) {
				if ($i ~ /^--/) { name = $i; sub(/=.*/, "", name); gsub(/_/, "-", name); is_named = name in named }
				if (!is_named) kept = kept " " $i
			}
		}
		END { printf "KUBELET_KUBEADM_ARGS=\"%s\"\n%s", substr(kept (added == "" ? "" : " " added), 2), others }' in/flag-names in/flags "$kubelet_flags"
}

# This comes last, because kubeadm may rewrite the file, and a kubelet that restarts for the static pods must have the former flags.
change_kubelet_flags() {
	if [ -s in/flag-names ]; then
		[ -e "$kubelet_flags" ] || : >"$kubelet_flags"
		keep_kubelet_flags
		cp -p "$kubelet_flags" "$kubelet_flags.new" && with_new_flags >"$kubelet_flags.new" && sync "$kubelet_flags.new" &&
			mv "$kubelet_flags.new" "$kubelet_flags" && sync "${kubelet_flags%/*}" ||
			fail "changing settings: writing $kubelet_flags failed: $(disk_usage "$R/var/lib/kubelet")"
	elif ! cmp -s in/registration "$S/registration" && [ -e "$kubelet_flags" ]; then
		keep_kubelet_flags
	fi
	note_registration
}

trap 'exit_if_half_applied $?' EXIT
kubeadm=$R$root/bin/kubeadm
[ -x "$kubeadm" ] || fail "changing settings: $kubeadm is missing"
require_patches
put_all "$R" || fail "changing settings: writing the API server's files failed: $(disk_usage "$R/etc")"
undo_interrupted_trials
begin_kubelet_change "$states"
put_kubelet_patches
combine_patches
await_restart
[ ! -s in/trial ] || try_api_files
if [ -s in/config ]; then
	keep_stored_kubelet_settings
	store_api_files in/config
	as_node "$kubeadm" init phase upload-config all --config in/config || exit
	without_kube_proxy || as_node "$kubeadm" init phase addon kube-proxy --config in/config || exit
fi
# Reads the documents that are stored in the cluster, and changes only what differs.
pods_replaced=''
upgrade_by_stages node || {
	failure=$?
	[ -z "$pods_replaced" ] || renew_copies
	exit "$failure"
}
if [ -s in/config ]; then
	renew_copies
	delete_stored_api_files_except in/config
	remove_unused_api_files
fi
[ -z "$hardened" ] || protect_node_files
change_kubelet_flags
end_kubelet_change
