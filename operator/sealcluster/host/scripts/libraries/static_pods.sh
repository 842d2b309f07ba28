# Watches the control plane's static pods while kubeadm runs. kubeadm waits minutes for a pod that crashes at its start, and does not
# say why. Only pods whose manifests have changed count: one that crashed before may be about to be repaired.
# A kubelet that kubeadm has just set up is watched in the same way.
watched_pods='etcd kube-apiserver kube-controller-manager kube-scheduler'
pod_manifests=$R/etc/kubernetes/manifests

# watching_pods <command>...: runs the command, and ends it when a pod keeps crashing. Sets `crashed` to that pod. Its last lines
# then end the log, and the function fails even if the command did not: kubeadm does not wait for every pod.
watching_pods() {
	crashed=''
	rm -rf in/pods && mkdir in/pods && copy_manifests in/pods || return 1
	control_plane_containers -a >in/pods/seen
	[ -e "$R/var/lib/kubelet/config.yaml" ] && new_kubelet='' || new_kubelet=1
	"$@" &
	watched=$!
	(
		looks=0
		until [ -s in/pods/crashing ]; do
			sleep 2
			looks=$((looks + 1))
			# Every fifth look does not trust the logs, because a container may fail before it has one.
			if [ $((looks % 5)) = 0 ] || pod_may_have_restarted; then look_at_pods; fi
			look_at_kubelet
		done
		kill_tree "$watched"
	) >/dev/null 2>&1 &
	watcher=$!
	wait "$watched" 2>/dev/null
	watched_rc=$?
	kill_tree "$watcher"
	wait "$watcher" 2>/dev/null
	if [ "$watched_rc" = 0 ]; then
		await_doubtful_pods
	elif ! [ -s in/pods/crashing ]; then
		look_at_pods # at what has failed since the watcher's last look
	fi
	[ "$watched_rc" != 0 ] || [ -s in/pods/crashing ] || return 0
	[ -s in/pods/crashing ] && read -r crashed <in/pods/crashing || crashed=$(pod_that_ended_twice)
	[ -n "$crashed" ] || return "$watched_rc"
	report_crash "$crashed" >&2
	return 1
}

# copy_manifests <directory>: copies those of the watched pods that the host has.
copy_manifests() {
	for pod in $watched_pods; do
		[ ! -e "$pod_manifests/$pod.yaml" ] || set -- "$pod_manifests/$pod.yaml" "$@"
	done
	[ $# -eq 1 ] || cp -p "$@"
}

# control_plane_containers <option of crictl ps>...
control_plane_containers() {
	timeout 10 crictl ps -q --label io.kubernetes.pod.namespace=kube-system "$@" 2>/dev/null
}

# Notes the containers that have failed since the last look. A pod is crashing when its third container too has failed within 10 seconds
# of its start: kubelet starts that one after about 15. Slower failures are normal while etcd or the API server is starting.
# One failure is enough if its words show that the next would be the same.
look_at_pods() {
	has_watched_pods || return 0
	for ended in $(control_plane_containers -a --state exited | grep -v -x -F -f in/pods/seen); do
		status=$(timeout 10 crictl inspect "$ended" 2>/dev/null) || continue
		pod=$(status_field io.kubernetes.container.name)
		if [ "$(status_field exitCode)" != 0 ] && pod_has_changed "$pod"; then note_failure "$pod" "$ended"; fi
		printf '%s\n' "$ended" >>in/pods/seen
	done
}

# Tells without a process whether containerd is worth asking. The kubelet restarts a container at once after its first failure, and names
# each log by the number of restarts. It may be set to keep the logs elsewhere.
pod_may_have_restarted() {
	[ -d "$R/var/log/pods" ] || return 0
	for pod in $watched_pods; do
		for pod_log in "$R/var/log/pods/kube-system_$pod"-*/"$pod"/[1-9]*.log; do
			[ ! -e "$pod_log" ] || return 0
		done
	done
	return 1
}

# A worker has none, and each question to containerd starts a large program.
has_watched_pods() {
	for pod in $watched_pods; do
		[ ! -e "$pod_manifests/$pod.yaml" ] || return 0
	done
	return 1
}

# status_field <name>: the text or number with this name in the JSON in $status.
status_field() {
	printf '%s\n' "$status" | sed -n "s/^ *\"$1\": *//p" | sed 's/,$//; s/^"\(.*\)"$/\1/; q'
}

pod_has_changed() {
	case " $watched_pods " in
	*" $1 "*) ! cmp -s "$pod_manifests/$1.yaml" "in/pods/$1.yaml" ;;
	*) false ;;
	esac
}

# note_failure <pod> <container>: keeps its log, because kubelet removes the container soon. One that could not start has a message instead.
note_failure() {
	said=$(timeout 10 crictl logs --tail 400 "$2" 2>&1) || said=''
	[ -n "$said" ] || said=$(status_field message)
	[ -z "$said" ] || printf '%s\n' "$said" >"in/pods/$1.log"
	status_field exitCode >>"in/pods/$1.codes"
	if printf '%s\n' "$said" | grep -q -E -e '^Error: (unknown (shorthand )?flag|invalid argument ")' \
		-e '^flag provided but not defined|exec format error|executable file not found'; then
		printf '%s\n' "$1" >>in/pods/crashing
	fi
	began=$(date -d "$(status_field startedAt)" +%s) && finished=$(date -d "$(status_field finishedAt)" +%s) || return 0
	[ "$began" -le 0 ] || [ $((finished - began)) -lt 10 ] || return 0
	restarts=$(status_field io.kubernetes.container.restartCount)
	if [ -e "in/pods/$1.quick" ] && number "$restarts" && [ "$restarts" -ge 2 ]; then printf '%s\n' "$1" >>in/pods/crashing; fi
	: >"in/pods/$1.quick"
}

# Until kubeadm has written its configuration, the kubelet fails by design. systemd counts from zero again when kubeadm restarts it.
look_at_kubelet() {
	[ -n "$new_kubelet" ] && [ -e "$R/var/lib/kubelet/config.yaml" ] || return 0
	restarts=$(systemctl show -p NRestarts --value kubelet.service) && number "$restarts" || return 0
	[ "$restarts" -ge "${restarts_before:=$restarts}" ] || restarts_before=$restarts
	[ $((restarts - restarts_before)) -ge 3 ] || return 0
	said=$(journalctl -u kubelet.service -n 400 --no-pager -o cat)
	printf '%s\n' "$said" | grep -v -E '^(kubelet\.service: |St(arted|arting|opped) )' >in/pods/kubelet.log # without systemd's own lines
	printf '%s\n' "$said" | sed -n 's/^kubelet\.service: .*status=\([0-9]*\).*/\1/p' >in/pods/kubelet.codes
	echo kubelet >>in/pods/crashing
}

# Waits until each pod that has failed at its start runs, or is crashing.
await_doubtful_pods() {
	for _ in $(seq 20); do
		look_at_pods
		doubtful=''
		for pod in $watched_pods; do
			[ ! -e "in/pods/$pod.quick" ] || [ -n "$(control_plane_containers --name "^$pod\$")" ] || doubtful=$pod
		done
		[ -n "$doubtful" ] && ! [ -s in/pods/crashing ] || return 0
		sleep 2
	done
}

# The pods need each other in this order, so the first one is the likeliest cause.
pod_that_ended_twice() {
	for pod in $watched_pods; do
		[ -e "in/pods/$pod.codes" ] && [ "$(wc -l <"in/pods/$pod.codes")" -ge 2 ] && printf '%s\n' "$pod" && return
	done
}

# report_crash <pod>: its last lines, then one line with the cause. A help text may follow the cause in the log.
report_crash() {
	touch "in/pods/$1.log"
	[ "$1" = kubelet ] && kind=service || kind=container
	printf 'last lines of the %s %s:\n' "$kind" "$1"
	tail -n 15 "in/pods/$1.log" | cut -c 1-1000
	cause=$(grep -E '^(Error:|panic:|F[0-9]{4} |flag provided but not defined|invalid value)|"(command failed|Failed to start ContainerManager)"|"level":"(fatal|panic)"' "in/pods/$1.log" | tail -n 1)
	[ -n "$cause" ] || cause=$(grep . "in/pods/$1.log" | tail -n 1)
	printf '%s keeps crashing (exit code %s): %.1000s\n' "$1" "$(tail -n 1 "in/pods/$1.codes")" "${cause:-it printed nothing}"
}

# kill_tree <process>: kills it and its descendants.
kill_tree() {
	kill -STOP "$1" 2>/dev/null || return 0
	# shellcheck disable=SC2013 # the paths are words
	for child in $(grep -l -s "^PPid:.$1\$" /proc/[0-9]*/status); do
		child=${child%/status}
		kill_tree "${child#/proc/}"
	done
	kill -KILL "$1" 2>/dev/null
}

# Puts back the manifests from before `watching_pods`, as kubeadm would have after its timeout. Like kubeadm, it keeps a new etcd
# that works: its data may not fit the old one any more.
roll_back_pods() {
	for pod in $watched_pods; do
		[ -e "in/pods/$pod.yaml" ] && pod_has_changed "$pod" || continue
		[ "$pod" != etcd ] || [ "$crashed" = etcd ] || ! [ -e "$pod_manifests/etcd.yaml" ] || continue
		put_manifest "in/pods/$pod.yaml" "$pod" || return 1
	done
	: >"$S/restarting"
}

# put_manifest <file> <pod>
put_manifest() {
	new=$R/etc/kubernetes/.sealcluster.manifest
	cp "$1" "$new" && chmod 600 "$new" && sync "$new" && mv "$new" "$pod_manifests/$2.yaml"
}
