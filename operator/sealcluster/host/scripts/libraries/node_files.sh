# Describes /etc/hosts and the files that kubeadm has written, all with one process.
# awk reads them with getline, because it would end at an input file that has just been removed.

# describe_node_files <1: with the certificates of the control plane>: prints our block of /etc/hosts, the images of the static pods, which
# of them have their own settings for leader election, etcd's quota and address, and the kubelet's API server, certificate and the settings that
# decide its capacity.
describe_node_files() {
	with_certificates=$1
	etcd_manifest=$R/etc/kubernetes/manifests/etcd.yaml
	[ -f "$etcd_manifest" ] || etcd_manifest=$S/restore/etcd.yaml
	# Until the kubelet has started with new settings, the former ones count.
	kubelet_config=$S/kubelet-former/config.yaml
	[ -e "$kubelet_config" ] || kubelet_config=$R/var/lib/kubelet/config.yaml
	# The arguments of awk are pairs of what to read and a file.
	set --
	[ ! -f "$R/etc/hosts" ] || set -- hosts "$R/etc/hosts"
	for file in "$R"/etc/kubernetes/manifests/*.yaml; do
		[ ! -f "$file" ] || set -- "$@" manifest "$file"
	done
	[ ! -f "$etcd_manifest" ] || set -- "$@" etcd-peer "$etcd_manifest"
	[ ! -f "$R/etc/kubernetes/kubelet.conf" ] || set -- "$@" kubelet-server "$R/etc/kubernetes/kubelet.conf"
	[ ! -f "$kubelet_config" ] || set -- "$@" kubelet-capacity "$kubelet_config"
	file=$R/var/lib/kubelet/pki/kubelet-client-current.pem
	[ ! -f "$file" ] || set -- "$@" kubelet-certificate "$file"
	[ -z "$with_certificates" ] || for file in "$R"/etc/kubernetes/pki/*.crt "$R"/etc/kubernetes/pki/etcd/*.crt "$R"/etc/kubernetes/*.conf; do
		[ -f "$file" ] || continue
		case $file in
		*/ca.crt | */front-proxy-ca.crt) ;;
		*.crt) set -- "$@" certificate "$file" ;;
		*) set -- "$@" kubeconfig "$file" ;;
		esac
	done
	[ $# -gt 0 ] || return 0
	if ! described=$(read_node_files "$@"); then
		# mawk ends at a read error. That must not cost the facts of the other files.
		for _ in $(seq $(($# / 2))); do
			! cat "$2" >/dev/null || set -- "$@" "$1" "$2"
			shift 2
		done
		described=$(read_node_files "$@")
	fi
	printf '%s\n' "$described"
}

# read_node_files <what to read> <file>...: it replaces its process, so call it in a subshell.
# Certificates may share their files with private keys, which must not leave the host.
read_node_files() {
	export saved="$S/hosts/restore.sh"
	exec awk -v mark="$N" 'function section(title, text) { printf "\n=%s %s\n%s", mark, title, text }
		function plain(name) { name = tolower(name); sub(/\.?\r?$/, "", name); return name }
		# The file may have any size. A block without an end marker is invalid, and its size is limited too.
		function print_hosts(file,   inside, size) {
			section("hosts", "")
			while ((getline <file) > 0) {
				if ($0 == "# BEGIN sealcluster" && !size) inside = 1
				if (!inside) continue
				if ((size += length($0) + 1) > 1048576) return
				print
				if ($0 == "# END sealcluster") inside = 0; else if (NF == 2) ours[plain($2)] = $1
			}
			close(file)
			if (overrides_our_names(file) && disables_such_lines(ENVIRON["saved"])) section("hosts-overridden", "")
		}
		function overrides_our_names(file,   inside, field) {
			while ((getline <file) > 0) {
				if ($0 == "# BEGIN sealcluster") inside = 1
				if ($0 == "# END sealcluster") inside = 0
				if (inside) continue
				sub(/#.*/, "")
				for (field = 2; field <= NF; field++) if (plain($field) in ours && ours[plain($field)] != $1) return 1
			}
			return 0
		}
		# Releases that tolerated such lines have saved a script that does not know the mark for them, or none. Their clusters work as
		# they are, and are left alone.
		function disables_such_lines(script,   line) {
			while ((getline line <script) > 0) if (line ~ /#sealcluster-disabled#/) return 1
			return 0
		}
		function read_manifest(file,   name, has_image) {
			name = file
			sub(/.*\//, "", name)
			while ((getline <file) > 0) {
				if (/^ *image: / && !has_image++) images = images "./" name ":" $0 "\n"
				if (name ~ /^kube-/ && /^[^#]*--leader-elect(=[fF0]|-resource-name)/) elections = elections name "\n"
				if (name == "etcd.yaml" && /^[^#]*--quota-backend-bytes=/) flags = flags $0 "\n"
			}
		}
		function print_peer(file) {
			section("etcd-peer", "")
			while ((getline <file) > 0) if (sub(/^ *- --initial-advertise-peer-urls=https:\/\//, "") && sub(/:2380$/, "") && /^[0-9.]*$/) print
		}
		function print_server(file) {
			section("kubelet-server", "")
			while ((getline <file) > 0) if (sub(/^ *server: /, "")) print
		}
		function print_capacity(file,   wanted) {
			section("kubelet-capacity", "")
			while ((getline <file) > 0) {
				if (/^[^ -]/) wanted = /^(kind|maxPods|podsPerCore|evictionHard|(kube|system)Reserved|reserved(Memory|SystemCPUs)):/ ||
					/^(cpu|memory|topology)Manager(Policy|PolicyOptions|Scope):/
				if (wanted) print
			}
		}
		function print_kubelet_certificate(file,   inside) {
			section("kubelet-certificate", "")
			while ((getline <file) > 0) {
				if (/^-----BEGIN /) inside = /^-----BEGIN CERTIFICATE-----/
				if (inside) print
				if (inside && /^-----END /) break
			}
		}
		function print_certificate(kind, file,   name, lines, is_key) {
			name = file
			sub(/.*\/etc\/kubernetes\/(pki\/)?/, "", name)
			sub(/\.crt$/, "", name)
			while ((getline <file) > 0) {
				if (!lines++) section(kind " " name, "")
				if (/^-----BEGIN /) is_key = /PRIVATE KEY/
				if (kind == "certificate" && !is_key) print
				if (kind == "kubeconfig" && $1 == "client-certificate-data:") print $2
			}
		}
		BEGIN {
			for (i = 1; i < ARGC; i += 2) {
				kind = ARGV[i]
				file = ARGV[i + 1]
				if (kind == "hosts") print_hosts(file)
				else if (kind == "manifest") read_manifest(file)
				else if (kind == "etcd-peer") print_peer(file)
				else if (kind == "kubelet-server") print_server(file)
				else if (kind == "kubelet-capacity") print_capacity(file)
				else if (kind == "kubelet-certificate") print_kubelet_certificate(file)
				else print_certificate(kind, file)
				close(file)
			}
			section("pod-images", images)
			section("own-elections", elections)
			section("etcd-flags", flags)
		}' "$@"
}
