# Describes a host of a cluster that another tool has made. It changes nothing, and prints no key.
# Uses: base foreign
# Inputs: R N KEYS UNIT_DIRECTORIES IN_THE_WAY OF_THE_REGISTRY
etc=$R/etc/kubernetes
pods='etcd kube-apiserver kube-controller-manager kube-scheduler'

ask() {
	kubectl --kubeconfig "$etc/admin.conf" --cache-dir /dev/null --request-timeout 10s "$@"
}

# stored <ConfigMap> <key>
stored() {
	ask -n kube-system get configmap "$1" -o "jsonpath={.data.$2}" 2>/dev/null | head -c 65536
}

# show <file>: nothing if the host lacks it.
show() {
	[ ! -f "$1" ] || { section "file ${1#"$R"}" && head -c 65536 "$1"; }
}

# existing <paths>: prints those that the host has.
existing() {
	for path; do
		[ ! -e "$R$path" ] || printf '%s\n' "$path"
	done
}

# command_of <program>: prints the words with which it runs.
command_of() {
	# shellcheck disable=SC2013 # these paths are words
	for file in $(grep -l -s -x "$1" "$R"/proc/[0-9]*/comm); do
		# A container may run one of its own.
		[ "$(readlink "${file%comm}ns/pid")" != "$(readlink "$R/proc/1/ns/pid")" ] || { tr '\000' '\n' <"${file%comm}cmdline" && break; }
	done 2>/dev/null
}

# In a mount namespace of its own, kubeadm writes the static pods into memory.
# shellcheck disable=SC2016 # the inner shell expands them
render() {
	endpoint=$(sed -n 's/^ *kubeadm.kubernetes.io\/kube-apiserver.advertise-address.endpoint: //p' "$etc/manifests/kube-apiserver.yaml")
	node=$(sed -n 's/^ *- --name=//p' "$etc/manifests/etcd.yaml" 2>/dev/null)
	data=$(printf '%s\n' "$cluster" | sed -n 's/^ *dataDir: *//p')
	{
		printf '%s\n---\n%s\nkind: InitConfiguration\n' "$cluster" "$(printf '%s\n' "$cluster" | grep '^apiVersion: ')"
		printf 'localAPIEndpoint: {advertiseAddress: "%s", bindPort: %s}\n' "${endpoint%:*}" "${endpoint##*:}"
		printf 'nodeRegistration: {name: "%s", criSocket: "unix:///run/containerd/containerd.sock"}\n' "${node:-node}"
	} | timeout 20 unshare --mount sh -c '
		mount -t tmpfs tmpfs "$0" && cd "$0" && cat >config && kubeadm init phase control-plane all --config config >&2 || exit
		! mount -t tmpfs tmpfs "$2" || kubeadm init phase etcd local --config config >&2
		for file in *.yaml; do printf "\n=%s rendered %s\n" "$1" "${file%.yaml}" && head -c 65536 "$file"; done' "$etc/manifests" "$N" "$R${data:-/var/lib/etcd}"
}

section authority
sha256sum <"$etc/pki/ca.crt" 2>/dev/null
section others
foreign_packages
for timer in $foreign_timers; do
	! unit_exists "$timer" || printf '%s\n' "$timer"
done
existing /root/.sealos /usr/bin/image-cri-shim /etc/kubernetes/manifests/kube-sealos-lvscare.yaml /etc/kubekey
section obstacles
# shellcheck disable=SC2086 # the paths are words
existing /var/run/docker.sock /etc/containerd/certs.d/_default $IN_THE_WAY
section registry-files
# shellcheck disable=SC2086 # the paths are words
existing $OF_THE_REGISTRY
section cgroups
existing /sys/fs/cgroup/kubepods /sys/fs/cgroup/kubepods.slice /sys/fs/cgroup/memory/kubepods /sys/fs/cgroup/memory/kubepods.slice
for directory in $UNIT_DIRECTORIES; do
	for file in "$R$directory"/kubelet.service "$R$directory"/containerd.service "$R$directory"/kubelet.service.d/*.conf \
		"$R$directory"/containerd.service.d/*.conf; do
		show "$file"
		sed -n 's/^ *EnvironmentFile *= *-\{0,1\}//p' "$file" 2>/dev/null | while IFS= read -r path; do show "$R$path"; done
	done
done
for file in "$R/var/lib/kubelet/kubeadm-flags.env" "$R/var/lib/kubelet/config.yaml" "$R/etc/default/kubelet" "$R/etc/sysconfig/kubelet" \
	"$R/etc/containerd/config.toml" "$R"/etc/containerd/conf.d/*.toml "$R"/etc/containerd/certs.d/*/hosts.toml \
	"$R/etc/sysctl.conf" "$R"/etc/sysctl.d/*.conf "$R/etc/modules" "$R"/etc/modules-load.d/*.conf; do
	show "$file"
done
section kubelet
command_of kubelet
section containerd
command_of containerd
section containerd-info
socket=unix://$R/run/containerd/containerd.sock
timeout 10 crictl --runtime-endpoint "$socket" --image-endpoint "$socket" info 2>/dev/null | head -c 262144
section containerd-defaults
containerd config default 2>/dev/null
section removed
former_files
section purge-refused
said=$(purge_packages --dry-run 2>&1) || printf '%s\n' "${said:-the package manager fails}" | grep -E 'depends on|is needed by' ||
	printf '%s\n' "${said:-the package manager fails}" | tail -n 1
section chains
(cd "$etc/pki" && grep -c 'BEGIN CERTIFICATE' ./*.crt etcd/*.crt /dev/null) 2>/dev/null | sed -n 's#^\(\./\)\{0,1\}\(.*\):\([2-9]\|[0-9][0-9]\)$#\2#p'
section registry
sed -n 's#^address: *"\{0,1\}http://\([^" /]*\).*#\1#p' "$R/etc/image-cri-shim.yaml" 2>/dev/null
if [ -e "$R/etc/registry/registry_htpasswd" ] && unit_exists registry.service; then section serves; fi
section vip
grep -s -A 1 -e '- --vs' "$etc/manifests/kube-sealos-lvscare.yaml" | grep -o -E '([0-9]+\.){3}[0-9]+'

if [ -e "$etc/manifests/kube-apiserver.yaml" ]; then
	section keys
	for path in $KEYS; do
		[ ! -s "$R$path" ] || printf '%s %s\n' "$path" "$(sha256sum <"$R$path" | cut -c 1-64)"
	done
	if grep -q -s 'BEGIN EC PRIVATE KEY' "$etc/pki/sa.key"; then section elliptic; fi
	for pod in $pods; do
		[ -e "$etc/manifests/$pod.yaml" ] || continue
		section "manifest $pod"
		head -c 65536 "$etc/manifests/$pod.yaml"
	done
	line='{.metadata.name}|{.status.addresses[?(@.type=="InternalIP")].address}|{.status.nodeInfo.machineID}|{.status.nodeInfo.kubeletVersion}'
	line=$line'|{.status.nodeInfo.containerRuntimeVersion}|{.status.conditions[?(@.type=="Ready")].status}'
	if said=$(ask get --raw /version 2>&1) && said=$(ask get nodes -o "jsonpath={range .items[*]}$line{\"\\n\"}{end}" 2>/dev/null); then
		section nodes
		printf '%s\n' "$said" | head -n 5000
		cluster=$(stored kubeadm-config ClusterConfiguration)
		section document cluster
		printf '%s\n' "$cluster"
		section document kubelet
		minor=$(printf '%s\n' "$cluster" | sed -n 's/^kubernetesVersion: v\([0-9]*\.[0-9]*\).*/\1/p')
		stored kubelet-config kubelet | grep '' || stored "kubelet-config-$minor" kubelet # its name before v1.24
		section document kubeProxy
		stored kube-proxy 'config\.conf'
		section applications
		ask get deployments,statefulsets,daemonsets -A -o 'jsonpath={range .items[*]}{.metadata.namespace}/{.metadata.name}{"\n"}{end}' 2>/dev/null |
			head -n 1000
		render 2>/dev/null
	else
		section error
		printf '%s\n' "${said:-listing the Nodes failed}" | tail -n 1 | cut -c 1-300
	fi
fi
section end
