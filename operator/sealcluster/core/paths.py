"""Paths on a host. The scripts of cluster images and sealos' own tools expect these paths."""

DATA_ROOT = "/var/lib/sealos"

IMAGE_LINKS = "/var/lib/sealcluster/image/bin"
"""Links to the binaries that a built-in image has put into /usr/bin, from its recipe 4 on."""
PATH = f"{IMAGE_LINKS}:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
"""The PATH of all scripts on a host. What follows the links is systemd's."""

KUBEADM_PATCHES = "/var/lib/sealcluster/patches"
"""Our patches of CoreDNS and of the kubelet's settings for this host, together with a copy of the user's patches."""
DNS_PATCH = f"{KUBEADM_PATCHES}/0-dns/corednsdeployment+strategic.json"
PROTECTION_MARK = "/var/lib/sealcluster/protects-hosts"
"""Exists on the control-plane hosts of a cluster that protects its hosts, for a recovery without records."""
KUBEADM_ON_THE_WAY = "/var/lib/sealcluster/kubeadm"
"""Directory with `bin/` of a version that a control plane takes on the way to another one."""

ADDRESS_UNIT = "sealcluster-address"
"""Service on control-plane hosts that holds the control plane's address."""
ADDRESS_FILES = ("/var/lib/sealcluster/address.sh", f"/etc/systemd/system/{ADDRESS_UNIT}.service")
"""Its script and its unit file."""

SNAPSHOT_TIMER = "sealcluster-snapshot.timer"
"""While no manager runs, takes snapshots of etcd on control-plane hosts, and fetches backups on workers."""
RECORDS_COPY = "/var/lib/sealcluster/records.json"
"""The copy of a cluster's records on its control-plane hosts."""

PULL_UNIT = "registry-pull"
"""Service on registry hosts that only reads the registry's content, and serves it over TLS."""
REGISTRY_ACCESS = "/etc/cluster-registry"
"""Directory with a host's keys and logins of the cluster's registry."""
REGISTRY_CA = f"{REGISTRY_ACCESS}/ca.crt"
REGISTRY_LOGIN = f"{REGISTRY_ACCESS}/pull-login"
REGISTRY_PORT = f"{REGISTRY_ACCESS}/port"
"""What every host pulls with."""
REGISTRY_KEY = f"{REGISTRY_ACCESS}/server.pem"
REGISTRY_READERS = f"{REGISTRY_ACCESS}/pull.htpasswd"
REGISTRY_WRITERS = f"{REGISTRY_ACCESS}/push.htpasswd"
"""What registry hosts serve with."""
REGISTRY_LOCAL = "/etc/systemd/system/registry.service.d/10-sealcluster-local.conf"
"""Makes the registry that takes pushes listen only on loopback."""
SEALOS_REGISTRY_USERS = "/etc/registry/registry_htpasswd"
"""Where a registry of sealos has its logins, also after a conversion."""
REGISTRY_PASSWORD = f"{REGISTRY_ACCESS}/push.yml"
"""The password that pushes. Control-plane hosts keep it for a recovery without records."""

OPERATOR_NAMESPACE = "sealcluster-system"
"""Holds the operator. In a cluster that manages itself, it also holds that cluster's SealCluster and records."""

MANIFESTS = "/etc/kubernetes/manifests"
API_SERVER_MANIFEST = "kube-apiserver.yaml"
ETCD_MANIFEST = "etcd.yaml"
"""The directory of static pods, and two of its files."""

API_SERVER_FILES = "/etc/kubernetes/pki/api-server"
"""Directory with the files of `spec.apiServer`. API servers mount its parent anyway."""

IGNORED_MOUNTS = "/etc/kubernetes/ignored-mounts"
"""A person's list of the mount points that neither SealCluster nor the host's units wait for."""

CLEANED = (
    *("/etc/kubernetes", "/etc/cni", "/var/lib/cni", "/var/lib/etcd", "/var/lib/kubelet", "/var/lib/calico", "/var/lib/kube-proxy"),
    *("/var/log/pods", "/var/log/containers", "/var/log/kubernetes", "/var/log/calico", "/run/flannel", "/run/calico", "/run/cilium"),
    *("/var/lib/containerd", "/run/containerd", "/var/lib/registry", "/var/lib/sealcluster", "/opt/cni/bin"),
)
"""Directories that the cleaning of a host empties, besides `cluster_dir`."""


def cluster_dir(cluster: str) -> str:
    """Directory of one cluster below sealos' data root."""
    return f"{DATA_ROOT}/data/{cluster}"


def rootfs_binaries(cluster: str) -> str:
    """Return the directory of the root file system that has kubeadm."""
    return f"{rootfs(cluster)}/bin"


def rootfs(cluster: str) -> str:
    """Directory of the unpacked cluster image. Its scripts run in `scripts/`."""
    return f"{cluster_dir(cluster)}/rootfs"


def registry_tree(cluster: str) -> str:
    """Directory with the content that the cluster's registry serves."""
    return f"{rootfs(cluster)}/registry"


def application(cluster: str, image: str) -> str:
    """Working directory for the commands of an application image."""
    return f"{cluster_dir(cluster)}/applications/{image}/workdir"
