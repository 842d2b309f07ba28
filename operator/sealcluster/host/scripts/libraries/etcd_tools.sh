# Functions that run the program which reads and restores snapshots of etcd: a copy on the host, or the one in etcd's image.
# Variables: tool (a path on the host, or the name of a program in $image); for a container also image, database and data.

# Names of that program in the official images, the best first. Most images before 3.6.5 have no etcdutl. etcdctl has its commands before 3.6,
# and the first images of 3.6 also have the etcdctl of 3.5. Some images have no shell, so nothing can search them from within.
tool_names='etcdutl etcdctl etcdctl-3.5.21'
image='' database='' data=''

# run_tool <argument>...: prints all its output.
run_tool() {
	case $tool in
	/*) ETCDCTL_API=3 "$tool" "$@" 2>&1 ;;
	*) run_in_container "$@" ;;
	esac
}

# unsupported <output>: does it say that the tool is missing, or lacks the command? The etcdctl of 3.6 prints its help.
unsupported() {
	printf '%s\n' "$1" | grep -q -i -E 'unknown (flag|shorthand flag|command)|executable file not found|^usage:'
}

# json <name>: the number with this name in JSON from standard input.
json() {
	sed -n "s/.*\"$1\":\([0-9]*\).*/\1/p" | head -n 1
}

# reason <output of a command>: the line that tells why it failed. A Go panic has hundreds.
reason() {
	printf '%s\n' "$1" | grep -m 1 -E '^(Error|panic|fatal error):' || printf '%s\n' "$1" | tail -n 1
}

# revision_of <database>: its revision; 0 if the tool cannot tell.
revision_of() {
	found=$(run_tool snapshot status "$1" -w json | json revision)
	printf '%s\n' "${found:-0}"
}

# run_in_container <argument>...: the container needs no network, and has the snapshot and etcd's data directory at the host's paths.
run_in_container() (
	logs=$PWD/in/tool
	rm -rf "$logs" && mkdir -p "$logs" && : >"$logs/log" && id=$(image_id) || exit 1
	cat >in/pod.json <<-END
		{"metadata": {"name": "rebuild-etcd", "namespace": "kube-system", "uid": "$digest", "attempt": 1}, "log_directory": "$logs",
		 "linux": {"cgroup_parent": "system.slice", "security_context": {"namespace_options": {"network": 2}}}}
	END
	cat >in/container.json <<-END
		{"metadata": {"name": "etcdutl"}, "image": {"image": "$id"}, "command": ["$tool"], "args": $(json_list "$@"), "log_path": "log",
		 "mounts": [{"host_path": "$database", "container_path": "$database", "readonly": true},
		  {"host_path": "$data", "container_path": "$data"}]}
	END
	remove_pod
	trap remove_pod EXIT
	pod=$(crictl runp in/pod.json) && container=$(crictl create "$pod" in/container.json in/pod.json) &&
		crictl start "$container" >/dev/null || exit 1
	while [ -z "$(crictl ps -a -q --id "$container" --state Exited)" ]; do sleep 1; done
	cut -d ' ' -f 4- "$logs/log"
	[ "$(crictl inspect "$container" | sed -n 's/^ *"exitCode": *\([0-9]*\).*/\1/p' | head -n 1)" = 0 ]
) 2>&1

# An image service in front of containerd may store the image under another name. Only the ID means the same to both.
image_id() {
	inspect_image 2>/dev/null || { crictl pull "$image" >/dev/null && inspect_image; }
}

inspect_image() {
	crictl inspecti -q -o go-template --template '{{.status.id}}' "$image" | grep .
}

# json_list <word>...: a JSON array. The words have no quotes and no backslashes.
json_list() {
	list=
	for word; do list="$list${list:+, }\"$word\""; done
	printf '[%s]' "$list"
}

# remove_pod: removes the container's pod, also that of an interrupted attempt.
remove_pod() {
	crictl pods -q --name '^rebuild-etcd$' | xargs -r crictl rmp -f >/dev/null 2>&1
}
