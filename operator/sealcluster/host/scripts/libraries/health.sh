# Tests the parts of a joined host, and collects the words of those that fail. Logs are read only after a failed test.
# Uses: manifest_copies test_pod timed_tests

# Seconds for which a process may be silent. A Node and the liveness probes of kubeadm get about as long.
process_patience=60

# Asks the ports in its arguments in turn, and prints each that has answered or refused. Any answer will do: a component calls itself unhealthy
# for causes that lie elsewhere, too.
# shellcheck disable=SC2016 # the inner shell expands them
ask_health='trap "" PIPE
for port; do
	{ printf "GET /healthz HTTP/1.0\r\n\r\n" >&3 && read -r _ <&3; } 3<>"/dev/tcp/127.0.0.1/$port"
	echo "<$port>"
done'
queued_tests='' queued_ports=''

# Ends once fewer connections wait at the hexadecimal port $0, by the tables in $1. The kernel completes connections for a process that hangs,
# and a proxy without backends still accepts them. So only this queue tells the two apart.
# shellcheck disable=SC2016 # the inner shell expands them
await_accept='before=0
while :; do
	queued=0
	for queue in $(sed -n "s/.*:$0 0*:0000 0A [0-9A-F]*:\([0-9A-F]*\) .*/\1/p" "$1/tcp" "$1/tcp6"); do queued=$((queued + 0x$queue)); done
	[ "$queued" -gt 0 ] && [ "$queued" -ge "$before" ] || exit 0
	before=$queued
	sleep 1
done'

# Ends once the process $0 is neither stopped nor blocked in the kernel.
# shellcheck disable=SC2016 # the inner shell expands them
await_running='while grep -q "^State:.[TtD]" "/proc/$0/status"; do sleep 1; done'

# Prints the output of the command in its arguments, which inherits nothing of the connection or of a job.
# shellcheck disable=SC2016 # the inner shell expands them
read_output='printf %s "$(exec "$@" 2>&1 3>&- 4>&- 5>&- 6>&- 7>&- 8>&- 9>&-)"'

# Makes and removes a pod's directories in each of its arguments below the prefix $0, and prints the first that refuses, with the error.
# The kubelet makes a missing parent itself, and removes what an interrupted test leaves behind.
# shellcheck disable=SC2016 # the inner shell expands them
make_directories='for given; do
	parent=$0$given
	[ -e "$parent" ] || [ -L "$parent" ] || parent=${parent%/*}
	[ -e "$parent" ] || [ -L "$parent" ] || continue
	pod=$parent/kube-system_sealcluster-test_$$
	error=$(exec mkdir -p "$pod/container" 2>&1)
	rmdir "$pod/container" "$pod" 2>/dev/null
	[ -z "$error" ] || { printf "<%s> %s\n" "$given" "$error"; break; }
done'

# listens <port>: is it among the hexadecimal ports in $listening? With a + after it: do connections wait there?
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
	test_writing disk dd if=/dev/null of="$S/owner" conv=nocreat,notrunc
}

# test_writing <name> <command>...: no signal ends a process that waits for a disk, so only its reader has a time limit.
test_writing() {
	name=$1
	shift
	if ! is_awaited "$name" && said=$(LC_ALL=C exec timeout 3 sh -c "$read_output" sh "$@" </dev/null); then
		code=0
		report_at_once "$name" "$request_timeout"
	else
		test_patiently "$name" "$request_timeout" env LC_ALL=C "$@"
	fi
}

# Sets `runtime_silent` if further requests would be in vain.
test_runtime() {
	[ -S "$R/run/containerd/containerd.sock" ] || return 0
	# The shell in between ends at the time limit, also if crictl waits for a disk.
	set -- sh -c "$patient_crictl ask '' -t $((request_timeout + 5))s pods -q --latest" "$cri_endpoint"
	code=124
	is_awaited containerd || test_in_foreground 3 "$@"
	if [ "$code" = 124 ]; then
		test_patiently containerd "$request_timeout" "$@"
	else
		report_at_once containerd "$request_timeout"
	fi
	case "$code $said" in
	*'code = Unimplemented'*)
		said=$(timeout 3 journalctl -q -o cat "_SYSTEMD_INVOCATION_ID=$(systemctl show -p InvocationID --value containerd.service)" |
			grep -m 1 'failed to load plugin.*\.cri') || return 0
		section unit-log containerd
		printf '%s\n' "$said"
		;;
	' '* | '124 '* | '137 '* | *'code = DeadlineExceeded'* | *'code = Unavailable'* | *'server is not initialized'*) ;;
	*) return 0 ;;
	esac
	runtime_silent=1
}

test_kubelet() {
	[ -s "$R/var/lib/kubelet/config.yaml" ] || return 0
	while read -r key value; do
		[ "$key" != resolvConf: ] || resolver=$value
		case "$key $value" in 'podLogsDir: /'*) pod_logs=${value%/} ;; esac
	done <"$R/var/lib/kubelet/config.yaml"
	test_writing directories sh -c "$make_directories" "$R" /var/lib/kubelet/pods "${pod_logs:-/var/log/pods}"
	case ${resolver:=/etc/resolv.conf} in
	/*) [ -r "$R$resolver" ] || grep -q -e --resolv-conf "$R/var/lib/kubelet/kubeadm-flags.env" || { section missing-resolver && echo "$resolver"; } ;;
	esac
	listens 2808 || return 0
	queue_port kubelet 10248
}

# queue_port <name> <port>: adds a test for `ask_queued_ports`. A port whose earlier test is still awaited gets no quick attempt.
queue_port() {
	queued_tests=$queued_tests$*$newline
	is_awaited "$1" || queued_ports="$queued_ports $2"
}

# Healthy processes answer at once, so one process asks them all. One that is silent, and those after it, get a test of their own.
ask_queued_ports() {
	answered=''
	# shellcheck disable=SC2086 # the ports are words
	[ -z "$queued_ports" ] || answered=$(exec timeout 3 bash -c "$ask_health" bash $queued_ports)
	each_line report_port "$queued_tests"
}

# report_port <name> <port>
report_port() {
	case $answered in
	*"<$2>"*)
		code=0 said=''
		report_at_once "$1" "$process_patience"
		return
		;;
	esac
	if [ "$1" = kube-proxy ] && ! find_process "$1"; then # the port is somebody else's
		forget_test "$1"
	else
		test_patiently "$1" "$process_patience" bash -c "$ask_health" bash "$2"
	fi
}

# test_accepting <name> <hexadecimal port>: the kubelet's probes keep connecting, so a process that hangs soon has a queue.
test_accepting() {
	if listens "$2+"; then
		test_patiently "$1" "$process_patience" sh -c "$await_accept" "$2" "$R/proc/net"
	else
		forget_test "$1"
	fi
}

# test_running <name> <process>: for one that has no port.
test_running() {
	read -r _ _ state _ <"/proc/$2/stat" || state=''
	case $state in
	[TtD]) test_patiently "$1" "$process_patience" sh -c "$await_running" "$2" ;;
	*) forget_test "$1" ;;
	esac
}

# find_process <name of a container in kube-system>: sets `process`, if it runs.
find_process() {
	task=$(exec grep -l -s "\"io.kubernetes.cri.container-name\":\"$1\".*\"io.kubernetes.cri.sandbox-namespace\":\"kube-system\"" \
		"$R"/run/containerd/io.containerd.runtime.v2.task/k8s.io/*/config.json)
	process=''
	[ -z "$task" ] || read -r process <"${task%%/config.json*}/init.pid"
	number "$process"
}

# test_proxy <name> <hexadecimal port>. Nobody else connects to kube-proxy, so it is asked. Its container is looked for only in case of doubt.
test_proxy() {
	name=$1 port=$2
	[ "$name" = kube-proxy ] || [ -f "$R/etc/kubernetes/manifests/$name.yaml" ] || return 0
	if ! listens "$port"; then
		if find_process "$name"; then test_running "$name" "$process"; else forget_test "$name"; fi
	elif [ "$name" = kube-proxy ]; then
		queue_port "$name" "$((0x$port))"
	elif listens "$port+" && find_process "$name"; then
		test_accepting "$name" "$port"
	else
		forget_test "$name"
	fi
}

# test_registry <unit> <hexadecimal port>. One with TLS refuses this request, which is an answer too.
test_registry() {
	if listens "$2" && [ -f "$R/etc/systemd/system/$1.service" ]; then
		queue_port "$1" "$((0x$2))"
	else
		forget_test "$1"
	fi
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
	section unit-restarts "${1%.service}"
	timeout 3 systemctl show -p NRestarts --value "$1"
	section unit-log "${1%.service}"
	timeout 3 journalctl -q -u "$1" -n 50 --no-pager -o cat | cut -c 1-1000
}

# test_static_pod <name> <hexadecimal port>
test_static_pod() {
	name=$1 port=$2
	[ -f "$R/etc/kubernetes/manifests/$name.yaml" ] || return 0
	# Without a quorum, a starting etcd accepts no client. It does answer its probes, at port 2381.
	if [ "$name" = etcd ]; then test_accepting etcd 094D; else test_accepting "$name" "$port"; fi
	! listens "$port" || return 0
	if manifest_is_damaged "$name.yaml"; then
		section damaged-manifest "$name.yaml"
	elif [ -z "${runtime_silent:-}" ]; then
		container=$(timeout 2 crictl ps -a -q --name "^$name\$" --label io.kubernetes.pod.namespace=kube-system) &&
			[ -n "$container" ] && show_container 2 "${container%%[!0-9a-z]*}" static-pod "$name"
		code=$? said=''
		[ "$code" != 124 ] || report_at_once "$name" "$process_patience"
	fi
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

# has_images <directory of a registry's tree>: does it have a blob, and a repository besides those of our parts and backups?
has_images() {
	found=''
	for repository in "$1"/repositories/* "$1"/repositories/sealcluster/*; do
		case ${repository#"$1"/repositories/} in
		sealcluster | sealcluster/parts | sealcluster/backup) ;;
		*) [ ! -d "$repository" ] || found=1 ;;
		esac
	done
	[ -n "$found" ] || return 1
	for prefix in "$1"/blobs/sha256/*; do
		for blob in "$prefix"/*/data; do [ ! -f "$blob" ] || return 0; done
	done
	return 1
}
