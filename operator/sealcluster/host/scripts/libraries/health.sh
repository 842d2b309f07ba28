# Tests the parts of a joined host, and collects the words of those that fail. Logs are read only after a failed test.
# Uses: manifest_copies test_pod

# listens <port>: is it among the hexadecimal ports in $listening?
listens() {
	case $listening in
	*"$1"*) return 0 ;;
	esac
	return 1
}

test_disks() {
	section unwritable
	for directory in /var/lib/kubelet /var/lib/containerd /var/lib/etcd; do
		[ ! -d "$R$directory" ] || [ -w "$R$directory" ] || printf '%s\n' "$directory"
	done
	[ -e "$S/owner" ] || return 0
	# After an error, XFS and newer versions of ext4 refuse writes but stay mounted as writable. This opens a file and writes nothing.
	case $(LC_ALL=C exec timeout 3 dd if=/dev/null of="$S/owner" conv=nocreat,notrunc 2>&1) in
	*'Read-only file system'* | *'Input/output error'*) echo /var/lib/sealcluster ;;
	esac
}

# containerd stays up without its CRI plugin, as with a damaged database. A crictl that does not fit the runtime gets the same answer, so the log decides.
test_runtime() {
	[ -S "$R/run/containerd/containerd.sock" ] || return 0
	said=$(cri 7 pods -q --latest 2>&1)
	case "$? $said" in
	'124 '* | *'code = DeadlineExceeded'* | *'code = Unavailable'* | *'server is not initialized'*) ;;
	*'code = Unimplemented'*)
		said=$(timeout 3 journalctl -q -o cat "_SYSTEMD_INVOCATION_ID=$(systemctl show -p InvocationID --value containerd.service)" |
			grep -m 1 'failed to load plugin.*\.cri') || return 0
		section unit-log containerd
		printf '%s\n' "$said"
		;;
	*) return 0 ;;
	esac
	runtime_silent=1
	section silent containerd
}

# Any answer at its health port will do: a kubelet calls itself unhealthy for causes that lie elsewhere, too.
test_kubelet() {
	[ -s "$R/var/lib/kubelet/config.yaml" ] || return 0
	while read -r key value; do
		[ "$key" != resolvConf: ] || resolver=$value
	done <"$R/var/lib/kubelet/config.yaml"
	case ${resolver:=/etc/resolv.conf} in
	/*) [ -r "$R$resolver" ] || grep -q -e --resolv-conf "$R/var/lib/kubelet/kubeadm-flags.env" || { section missing-resolver && echo "$resolver"; } ;;
	esac
	listens 2808 || return 0
	timeout 5 bash -c 'exec 3<>/dev/tcp/127.0.0.1/10248 && printf "GET /healthz HTTP/1.0\r\n\r\n" >&3 && read -r _ <&3'
	[ $? != 124 ] || section silent kubelet
}

# test_units <their states> <unit>...
test_units() {
	states=$1
	shift
	for state in $states; do
		case "$1 $state" in
		*' activating' | *' failed') show_unit_log "$1" ;;
		'kubelet.service active') kubelet_listens || show_unit_log "$1" ;;
		esac
		shift
	done
}

# A kubelet that crashes is active for a moment after each start. One with a port of its own is not tested.
kubelet_listens() {
	listens 280A || grep -q -s -E '^port:|--port[= ]' "$R/var/lib/kubelet/config.yaml" "$R/var/lib/kubelet/kubeadm-flags.env"
}

show_unit_log() {
	section unit-log "${1%.service}"
	timeout 3 journalctl -q -u "$1" -n 50 --no-pager -o cat | cut -c 1-1000
}

# test_static_pods <lines with name and hexadecimal port>
test_static_pods() {
	printf '%s\n' "$1" | while read -r name port; do
		[ -f "$R/etc/kubernetes/manifests/$name.yaml" ] && ! listens "$port" || continue
		if manifest_is_damaged "$name.yaml"; then
			section damaged-manifest "$name.yaml"
		elif [ -z "${runtime_silent:-}" ]; then
			container=$(timeout 2 crictl ps -a -q --name "^$name\$" --label io.kubernetes.pod.namespace=kube-system | head -n 1)
			[ -z "$container" ] || show_container 2 "$container" static-pod "$name"
		fi
	done
	section own-elections
	(cd "$R/etc/kubernetes/manifests" && exec grep -l -E -e '^[^#]*--leader-elect(=[fF0]|-resource-name)' kube-*.yaml)
}

# show_container <seconds> <id> <title>...: its name, restarts, exit code and the runtime's message, then why it ended, else its last lines.
# Go prints the cause first, and then a stack trace that may have thousands of lines.
show_container() {
	seconds=$1 container=$2
	shift 2
	section "$@"
	timeout "$seconds" crictl inspect -o go-template \
		--template '{{with .status}}{{.metadata.name}} {{.metadata.attempt}} {{.exitCode}} {{.message}}{{end}}' "$container" &&
		said=$(timeout "$seconds" crictl logs --tail 5000 "$container" 2>&1) || return
	echo
	printf '%s\n' "$said" | grep -a -m 1 -E '^(panic: |\{"level":"(panic|fatal)")' | cut -c 1-1000 | grep -a . ||
		printf '%s\n' "$said" | grep -a -m 2 -o -E '^fatal error: .{1,200}|signal SIGBUS: bus error' ||
		printf '%s\n' "$said" | tail -n 3 | cut -c 1-1000
}

# has_images <directory of a registry's tree>: does it have a blob, and a repository besides that of our parts?
has_images() {
	found=''
	for repository in "$1"/repositories/* "$1"/repositories/sealcluster/*; do
		case ${repository#"$1"/repositories/} in
		sealcluster | sealcluster/parts) ;;
		*) [ ! -d "$repository" ] || found=1 ;;
		esac
	done
	[ -n "$found" ] || return 1
	for prefix in "$1"/blobs/sha256/*; do
		for blob in "$prefix"/*/data; do [ ! -f "$blob" ] || return 0; done
	done
	return 1
}
