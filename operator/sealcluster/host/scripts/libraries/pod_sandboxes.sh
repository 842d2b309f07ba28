# Finds the network namespaces of the host's pods, and what the host lacks to make another. It reads files: each call of crictl costs more.

# pod_sandboxes: prints "<namespace in Kubernetes> <path of the network namespace>" for each running pod that has a network of its own.
# containerd keeps the OCI configuration of a sandbox only while that runs. Pods in virtual machines have no init.pid.
# It replaces its process, so call it in a subshell.
pod_sandboxes() {
	set --
	for task in "$R"/run/containerd/io.containerd.runtime.v2.task/k8s.io/*; do
		[ ! -e "$task/init.pid" ] || set -- "$@" "$task/config.json"
	done
	[ $# -gt 0 ] || return 0
	# With getline, awk goes on if a pod has just ended.
	exec awk 'function value(pattern,   words, count) {
			if (!match($0, pattern)) return ""
			count = split(substr($0, RSTART, RLENGTH), words, "\"")
			return words[count - 1]
		}
		BEGIN {
			for (i = 1; i < ARGC; i++) {
				while ((getline <ARGV[i]) > 0) {
					if (!index($0, "\"io.kubernetes.cri.container-type\":\"sandbox\"")) continue
					space = value("\"io.kubernetes.cri.sandbox-namespace\":\"[a-z0-9-]+\"")
					path = value("\"type\":\"network\",\"path\":\"/[A-Za-z0-9/._-]+\"")
					if (space != "" && path != "") print space, path
				}
				close(ARGV[i])
			}
		}' "$@"
}

# choose_senders <avoided namespaces> <those lines>: sets `senders` to the network namespaces for two attempts: of two pods, or twice of the only one.
# A pod with more interfaces than lo and one other, such as a VPN, may send its packets anywhere.
choose_senders() {
	avoided=$1 senders='' first=''
	# shellcheck disable=SC2086 # the fields are words
	set -- $2
	while [ $# -ge 2 ]; do
		space=$1 path=$2
		shift 2
		case " $avoided " in *" $space "*) continue ;; esac
		has_two_lines "$(exec nsenter "--net=$path" ip -o link show up 2>/dev/null)" || continue
		senders="${first:-$path} $path"
		[ -z "$first" ] || return 0
		first=$path
	done
}

has_two_lines() {
	case $1 in
	*"$newline"*"$newline"*) return 1 ;;
	*"$newline"*) return 0 ;;
	esac
	return 1
}

# cni_programs <configuration>: prints the programs that it runs. Other objects than plugins have a "type" too, such as Calico's "policy".
# It replaces its process, so call it in a subshell.
cni_programs() {
	case $1 in *.conflist) top=2 ;; *) top=1 ;; esac
	exec awk -v top="$top" 'BEGIN {
		while (ARGV[1] != "" && (getline line <ARGV[1]) > 0) text = text line
		gsub(/[ \t\r]/, "", text)
		while (match(text, /("ipam":|"delegate":)?[{]|[}]|"type":"[A-Za-z0-9._-]+"/)) {
			token = substr(text, RSTART, RLENGTH)
			text = substr(text, RSTART + RLENGTH)
			split(token, words, "\"")
			if (token ~ /[{]$/) role[++depth] = words[2]
			else if (token == "}") depth--
			else if (depth == top || (depth == top + 1 && role[depth] != "")) {
				print words[4]
				named[depth == top ? words[4] : role[depth]] = 1
			}
		}
		if (named["flannel"] && !named["delegate"]) print "bridge"
		if (named["flannel"] && !named["ipam"]) print "host-local"
	}' "$1"
}

# Sets `settings` to containerd's, and `configuration` to the path of its CNI configuration, the first by name.
find_cni_configuration() {
	[ -z "${configuration-}" ] || return 0 # the test pod has asked already
	set --
	for settings_file in "$R"/etc/containerd/*.toml "$R"/etc/containerd/*/*.toml "$R"/etc/containerd/*/*/*.toml; do
		[ ! -f "$settings_file" ] || set -- "$@" "$settings_file"
	done
	settings=$(exec awk 'BEGIN {
		for (i = 1; i < ARGC; i++) {
			while ((getline <ARGV[i]) > 0) { gsub(/[ \t]/, ""); gsub("\047", "\""); if (!/^#/) printf "%s", $0 }
			close(ARGV[i])
		}
	}' "$@")
	case $settings in
	*'conf_dir="/'*) networks=$(printf '%s\n' "$settings" | sed -n 's/.*conf_dir="\(\/[^"]*\)".*/\1/p') ;;
	*) networks='' ;;
	esac
	for configuration in "$R${networks:-/etc/cni/net.d}"/*; do
		case $configuration in *.conf | *.conflist | *.json) return 0 ;; esac
	done
	configuration=''
}

# Prints the directories of CNI plugins in $settings.
plugin_directories() {
	printf '%s\n' "$settings" | grep -o -E 'bin_dir="[^"]*"|bin_dirs=\[[^]]*' | grep -o '/[^"]*'
}

# has_plugin <name> <directories>
has_plugin() {
	for directory in $2; do
		[ -x "$R$directory/$1" ] && [ -s "$R$directory/$1" ] && return 0
	done
	return 1
}

# missing_for_new_pods: prints "missing <name>" for each program and file that this configuration needs and does not find.
# A host without a configuration has a Node that is not Ready.
missing_for_new_pods() {
	find_cni_configuration
	[ -r "$configuration" ] || return 0
	programs=$(cni_programs "$configuration")
	case $settings in *use_internal_loopback=true*) ;; *) programs="$programs loopback" ;; esac
	for program in $programs; do
		[ "$program" != flannel ] || [ -s "$R/run/flannel/subnet.env" ] || grep -q subnetFile "$configuration" ||
			echo missing /run/flannel/subnet.env
		# Distributions build containerd with other defaults, and not every file in its directory is in use. So any of these counts.
		has_plugin "$program" '/opt/cni/bin /usr/lib/cni /usr/libexec/cni' || has_plugin "$program" "$(plugin_directories)" || echo missing "$program"
	done
}
