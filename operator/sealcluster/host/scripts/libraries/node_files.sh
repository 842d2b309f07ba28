# Describes the files that kubeadm has written, with one process for each group of them.
# awk reads them with getline, because it would end at an input file that has just been removed.

# describe_manifests: prints the images of the static pods, which of them have their own settings for leader election, and etcd's quota and address.
describe_manifests() {
	set --
	for file in "$R"/etc/kubernetes/manifests/*.yaml; do
		[ ! -f "$file" ] || set -- "$@" "$file"
	done
	etcd_manifest=$R/etc/kubernetes/manifests/etcd.yaml
	[ -f "$etcd_manifest" ] || etcd_manifest=$S/restore/etcd.yaml
	[ $# -gt 0 ] || [ -f "$etcd_manifest" ] || return 0
	awk -v mark="$N" 'function section(title, text) { printf "\n=%s %s\n%s", mark, title, text }
		BEGIN {
			for (i = 2; i < ARGC; i++) {
				name = ARGV[i]
				sub(/.*\//, "", name)
				while ((getline <ARGV[i]) > 0) {
					if (/^ *image: / && !has_image[name]++) images = images "./" name ":" $0 "\n"
					if (name ~ /^kube-/ && /^[^#]*--leader-elect(=[fF0]|-resource-name)/) elections = elections name "\n"
					if (name == "etcd.yaml" && /^[^#]*--quota-backend-bytes=/) flags = flags $0 "\n"
				}
				close(ARGV[i])
			}
			section("pod-images", images)
			section("own-elections", elections)
			section("etcd-flags", flags)
			section("etcd-peer", "")
			while ((getline <ARGV[1]) > 0) if (sub(/^ *- --initial-advertise-peer-urls=https:\/\//, "") && sub(/:2380$/, "") && /^[0-9.]*$/) print
		}' "$etcd_manifest" "$@"
}

# describe_kubelet: prints its API server, the settings that decide its capacity, and its certificate.
# The file of the certificate also has the private key, which must not leave the host.
describe_kubelet() {
	# Until the kubelet has started with new settings, the former ones count.
	kubelet_config=$S/kubelet-former/config.yaml
	[ -e "$kubelet_config" ] || kubelet_config=$R/var/lib/kubelet/config.yaml
	set --
	for file in "$R/etc/kubernetes/kubelet.conf" "$kubelet_config" "$R/var/lib/kubelet/pki/kubelet-client-current.pem"; do
		[ -f "$file" ] || file=/dev/null
		set -- "$@" "$file"
	done
	[ -f "$1" ] || [ -f "$2" ] || [ -f "$3" ] || return 0
	awk -v mark="$N" 'function section(title) { printf "\n=%s %s\n", mark, title }
		BEGIN {
			section("kubelet-server")
			while ((getline <ARGV[1]) > 0) if (sub(/^ *server: /, "")) print
			section("kubelet-capacity")
			while ((getline <ARGV[2]) > 0) {
				if (/^[^ -]/) wanted = /^(kind|maxPods|podsPerCore|evictionHard|(kube|system)Reserved|reserved(Memory|SystemCPUs)):/ ||
					/^(cpu|memory|topology)Manager(Policy|PolicyOptions|Scope):/
				if (wanted) print
			}
			section("kubelet-certificate")
			while ((getline <ARGV[3]) > 0) {
				if (/^-----BEGIN CERTIFICATE-----/) inside = 1
				if (inside) print
				if (inside && /^-----END /) break
			}
		}' "$@"
}
