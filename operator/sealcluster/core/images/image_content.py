"""The one list of what a built-in image puts on a host: programs, units, files, kernel settings and modules.

Drift repair compares a joined host with it, and the conversion compares a foreign host with it. It holds for every
revision of the recipe, because the image's scripts record on each host which of these files they have installed.
"""

from __future__ import annotations

import posixpath
import re
from dataclasses import dataclass
from enum import Enum, auto

STATE = "/var/lib/sealcluster/image"
"""Where the image's scripts keep their records. Images with sealos' scripts keep none."""
CONTAINERD_FILE = "/etc/containerd/config.toml"
SYSCTL_FILE = "/etc/sysctl.d/99-kubernetes.conf"
MODULES_FILE = "/etc/modules-load.d/kubernetes.conf"
CNI_PLUGINS = "/opt/cni/bin"
REGISTRY_PART = "registry"
"""The part of the list that only hosts with a registry get."""
CONTAINERD_2_FROM = (1, 30)
"""The first version of Kubernetes whose image has containerd 2."""
PROGRAM_MODE = 0o755
CONTAINERD_BINARIES = ("/usr/bin/containerd", "/usr/bin/containerd-shim-runc-v2", "/usr/bin/ctr")
"""The binaries that work together only in one version, and are therefore restored as a set."""


@dataclass(frozen=True, slots=True)
class Item:
    """A file that the image installs. A `*` at the end of both paths stands for all files of the source's folder."""

    part: str
    """The name under which the image's scripts record it."""
    target: str
    source: str = ""
    """The file of which it is a copy, in the root file system unless it is absolute. Empty if a script computes it."""
    mode: int = 0o644
    compared: bool = False
    """True if nobody else is meant to change it."""

    @property
    def is_program(self) -> bool:
        """True for a program."""
        return self.mode == PROGRAM_MODE


FILES = (
    Item("kubelet", "/usr/bin/*", "bin/*", PROGRAM_MODE, compared=True),
    Item("kubelet", "/usr/bin/helm", "helm/helm", PROGRAM_MODE),
    Item("kubelet", "/usr/bin/kubernetes-prepare-kernel", "scripts/prepare-kernel.sh", PROGRAM_MODE, compared=True),
    Item("kubelet", "/etc/systemd/system/kubelet.service", "etc/kubelet.service", compared=True),
    Item("kubelet", "/etc/systemd/system/kubelet.service.d/10-kubeadm.conf", "etc/10-kubeadm.conf", compared=True),
    Item("kubelet", "/etc/crictl.yaml", "etc/crictl.yaml"),
    Item("kubelet", "/etc/NetworkManager/conf.d/90-kubernetes.conf", "etc/network-manager.conf"),
    Item("kubelet", "/etc/systemd/networkd.conf.d/90-kubernetes.conf", "etc/networkd.conf"),
    Item("kubelet", MODULES_FILE, "etc/modules.conf"),
    Item("kubelet", SYSCTL_FILE),
    Item("cri", "/usr/bin/*", "cri/bin/*", PROGRAM_MODE, compared=True),
    # Calico and Cilium replace some of these with their own builds.
    Item("cri", f"{CNI_PLUGINS}/*", "cni/bin/*", PROGRAM_MODE),
    Item("cri", "/usr/bin/kubernetes-proxy-env", "scripts/proxy-env.sh", PROGRAM_MODE, compared=True),
    Item("cri", "/usr/bin/kubernetes-wait-for-mounts", "scripts/wait-for-mounts.sh", PROGRAM_MODE, compared=True),
    Item("cri", "/etc/systemd/system/containerd.service", "etc/containerd.service", compared=True),
    Item("cri", CONTAINERD_FILE, f"{STATE}/config.written", 0o600),
    Item("cri", "/etc/containerd/certs.d/_default/hosts.toml"),
    Item("cri", "/etc/profile.d/zz-kubernetes-no-proxy.sh"),
    # An update of the images leaves the program of a running registry as it is.
    Item(REGISTRY_PART, "/usr/bin/registry", "cri/registry", PROGRAM_MODE),
    Item(REGISTRY_PART, "/usr/bin/registry-wait-for-mounts", "scripts/wait-for-mounts.sh", PROGRAM_MODE),
    Item(REGISTRY_PART, "/etc/systemd/system/registry.service"),
    Item(REGISTRY_PART, "/etc/registry/registry_config.yml", "etc/registry_config.yml"),
    Item(REGISTRY_PART, "/etc/registry/registry_htpasswd"),
    Item(REGISTRY_PART, "/etc/registry/registry_pull.yml", "etc/registry_pull.yml"),
    Item(REGISTRY_PART, "/etc/systemd/system/registry-pull.service"),
    Item(REGISTRY_PART, "/etc/systemd/system/registry-pull.socket"),
)


class Purpose(Enum):
    """Why the image makes a kernel setting."""

    NETWORK = auto()
    """Pods need it. Each network namespace has its own, so it is the only kind that is written in a container."""
    KUBELET = auto()
    """The kubelet sets it at its start. With protectKernelDefaults, it refuses to start with another value."""
    LIMIT = auto()
    """A host with many pods outgrows the default. A higher value stays."""


FORWARDING = "net.ipv4.ip_forward"
SETTINGS = {
    FORWARDING: (1, Purpose.NETWORK),
    "net.bridge.bridge-nf-call-iptables": (1, Purpose.NETWORK),
    "kernel.panic": (10, Purpose.KUBELET),
    "kernel.panic_on_oops": (1, Purpose.KUBELET),
    "vm.overcommit_memory": (1, Purpose.KUBELET),
    "fs.inotify.max_user_instances": (8192, Purpose.LIMIT),
    "fs.inotify.max_user_watches": (524288, Purpose.LIMIT),
    "vm.max_map_count": (262144, Purpose.LIMIT),
    "net.ipv4.neigh.default.gc_thresh1": (2048, Purpose.LIMIT),
    "net.ipv4.neigh.default.gc_thresh2": (4096, Purpose.LIMIT),
    "net.ipv4.neigh.default.gc_thresh3": (8192, Purpose.LIMIT),
}
"""The value and the purpose of each kernel setting."""
OTHER_NAMES = {"net.ipv4.conf.all.forwarding": FORWARDING}
"""Names that write the same setting."""

NEEDED_MODULES = ("overlay", "br_netfilter", "nf_conntrack")
MODULES = (*NEEDED_MODULES, "ip_vs", "ip_vs_rr", "ip_vs_wrr", "ip_vs_sh")
"""The modules that the image loads. Few clusters use those of IPVS, and the kernel loads them on demand."""


@dataclass(frozen=True, slots=True)
class DriftedFile:
    """A file of the list that is not as the image has installed it."""

    path: str
    part: str
    missing: bool
    """True if it is absent or empty, or a program that is not executable. Otherwise it has another content."""
    source: str = ""
    """The path of an intact copy on the host; empty if there is none."""
    mode: int = 0o644

    @property
    def is_way_to_registry(self) -> bool:
        """True for a hosts.toml. It also counts as missing if it lacks the cluster's registry or its current login."""
        return self.path.endswith("/hosts.toml")


@dataclass(frozen=True, slots=True)
class ReplacedFile:
    """A binary, a unit or a configuration that somebody has put in place of the image's. A damaged binary is none."""

    path: str
    package: str = ""
    """The package that owns it; empty if none does."""
    unread: bool = True
    """False if the kubelet or containerd, whichever it belongs to, has started since it was put there."""


@dataclass(frozen=True, slots=True)
class KernelSetting:
    """A setting of the list, as a host's kernel has it."""

    name: str
    value: int
    writable: bool = True
    files: tuple[tuple[str, int], ...] = ()
    """Path and value of each file that sets it. At boot, the last one wins."""


@dataclass(frozen=True, slots=True)
class ContainerdFacts:
    """What containerd makes of its configuration files, whoever wrote them."""

    root_in_use: str = ""
    """The data directory of the containers that run; empty if none does."""
    root_of_image: str = ""
    """The data directory that the image's file on the host names."""
    customised: bool = False
    """True if there are drop-ins, or edits in the file that a built-in image has written."""
    unread: bool = False
    """True if one of those files is newer than the running containerd."""
    complaint: str = ""
    """The file with which the cluster would lack a setting, and that setting; empty if there is none."""
    remedy: str = ""

    @property
    def breaks_at_restart(self) -> bool:
        """True if a restart would give containerd a faulty file with which it does not run yet."""
        return bool(self.complaint) and self.unread


def data_directory(config: str) -> str:
    """Return the `root` that this configuration of containerd sets; empty if it sets none."""
    before_tables = re.split(r"(?m)^[ \t]*\[", config, maxsplit=1)[0]
    found = re.search(r"""(?m)^[ \t]*root[ \t]*=[ \t]*["']([^"'\x00-\x1f]{1,200})["']""", before_tables)
    return posixpath.normpath(found[1]) if found else ""


def read_complaint(verdict: str) -> tuple[str, str]:
    """Return the complaint and the remedy in a verdict of the image's check of containerd. Both are empty if all is well."""
    text = "".join(filter(str.isprintable, verdict[:1000]))
    found = re.fullmatch(r"(.*?)\. ([A-Z])(.*)", text)
    return (found[1], found[2].lower() + found[3]) if found else (text, "")


@dataclass(frozen=True, slots=True)
class ContentFacts:
    """What a joined host has of the list."""

    listed: bool = False
    """True if the image's scripts have recorded what they installed."""
    files: tuple[DriftedFile, ...] = ()
    settings: tuple[KernelSetting, ...] = ()
    unloaded: tuple[tuple[str, str], ...] = ()
    """Each needed module that the kernel has and has not loaded, with the file that forbids loading it, if any."""
    shared_kernel: bool = False
    """True for a container."""
    foreign_binaries: tuple[str, ...] = ()
    """The paths of the binaries that run in place of the image's, or of their namesakes in /usr/bin."""
    containerd: ContainerdFacts = ContainerdFacts()
    replaced: tuple[ReplacedFile, ...] = ()
    package_manager: str = ""
    """The command that removes a package, such as ``apt-get``. It is only looked for if a file is replaced."""
