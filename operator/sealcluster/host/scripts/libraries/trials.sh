# Takes back the static pods of a trial of settings that was interrupted.
# Uses: staging api_server_files

# A power cut during a trial of settings may have left an API server that cannot start.
undo_interrupted_api_trial() {
	working=$S/manifests/kube-apiserver.yaml
	[ -e "$S/restarting" ] && [ -e "$working" ] || return 0
	[ "$(named_api_files "$working")" != "$(named_api_files "$pod_manifests/kube-apiserver.yaml")" ] || return 0
	put_manifest "$working" kube-apiserver || fail "changing settings: restoring the API server's manifest failed: $(disk_usage "$R/etc")"
	systemctl restart kubelet.service # without an API server, the running one would not remove the refused pod
}

# The same for etcd. One of another version stays: its data may not fit the former one any more.
undo_interrupted_etcd_trial() {
	working=$S/manifests/etcd.yaml present=$pod_manifests/etcd.yaml
	[ -e "$S/restarting" ] && [ -e "$working" ] && [ -e "$present" ] || return 0
	[ "$(image_in "$working")" = "$(image_in "$present")" ] && [ "$(etcd_tuning "$working")" != "$(etcd_tuning "$present")" ] || return 0
	put_manifest "$working" etcd || fail "changing settings: restoring etcd's manifest failed: $(disk_usage "$R/etc")"
	systemctl restart kubelet.service
}

undo_interrupted_trials() {
	# Other jobs, such as a move, may have restarted the control plane since a trial was interrupted.
	[ ! -e "$S/on-trial" ] || : >"$S/restarting"
	undo_interrupted_etcd_trial
	undo_interrupted_api_trial
	rm -f "$S/on-trial"
}
