"""Hosts as other tools and tutorials leave them. Each names what stops its conversion, and the edit that the remedy asks for."""

from dataclasses import dataclass, field

UNITS = "/etc/systemd/system"
DROP_IN = f"{UNITS}/kubelet.service.d/10-kubeadm.conf"
CONTAINERD = "/etc/containerd/config.toml"
KUBELET = "/var/lib/kubelet/config.yaml"
FLAGS = "/var/lib/kubelet/kubeadm-flags.env"
CRI = '[plugins."io.containerd.grpc.v1.cri"'

DEFAULTS = f"""version = 2
root = "/var/lib/containerd"
disabled_plugins = []
[grpc]
max_recv_message_size = 16777216
{CRI}]
sandbox_image = "registry.k8s.io/pause:3.8"
max_container_log_line_size = 16384
stream_idle_timeout = "4h0m0s"
{CRI}.cni]
bin_dir = "/opt/cni/bin"
{CRI}.containerd]
default_runtime_name = "runc"
snapshotter = "overlayfs"
{CRI}.containerd.runtimes.runc.options]
SystemdCgroup = false
"""
"""A part of what `containerd config default` prints."""


def drop_in(flags="", program="/usr/bin/kubelet", more=""):
    return f"""[Service]
Environment="KUBELET_KUBECONFIG_ARGS=--bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf --kubeconfig=/etc/kubernetes/kubelet.conf"
Environment="KUBELET_CONFIG_ARGS=--config=/var/lib/kubelet/config.yaml" "KUBELET_EXTRA_ARGS={flags}"
{more}
EnvironmentFile=-{FLAGS}
EnvironmentFile=-/etc/default/kubelet
ExecStart=
ExecStart={program} $KUBELET_KUBECONFIG_ARGS $KUBELET_CONFIG_ARGS \\
  $KUBELET_KUBEADM_ARGS $KUBELET_EXTRA_ARGS
"""


USUAL = {
    "/usr/lib/systemd/system/kubelet.service": "[Service]\nExecStart=/usr/bin/kubelet\n",
    "/usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf": drop_in(),
    "/usr/lib/systemd/system/containerd.service": "[Service]\nExecStart=/usr/bin/containerd\n",
    "/usr/bin/kubelet": "the former kubelet",
    FLAGS: 'KUBELET_KUBEADM_ARGS="--container-runtime-endpoint=unix:///run/containerd/containerd.sock"\n',
    KUBELET: "cgroupDriver: systemd\nclusterDNS: [10.96.0.10]\nrotateCertificates: true\nstaticPodPath: /etc/kubernetes/manifests\n",
    CONTAINERD: DEFAULTS.replace("SystemdCgroup = false", "SystemdCgroup = true"),
}
"""The packages of Kubernetes and containerd, set up as Kubernetes' documentation says."""


@dataclass(frozen=True)
class ForeignHost:
    files: dict = field(default_factory=dict)
    """Beside or in the place of the usual ones."""
    stops: dict = field(default_factory=dict)
    """By the name of a difference: words of its remedy, and the files afterwards. None deletes one."""
    keeps: tuple = ()
    """Words that the kubelet's command line has after the conversion."""
    packages: dict = field(default_factory=dict)
    """The installed ones, with what each depends on."""
    listens: frozenset = frozenset()


_SEALOS = {
    f"{UNITS}/kubelet.service": "[Service]\nExecStartPre=/usr/bin/kubelet-pre-start.sh\nExecStart=/usr/bin/kubelet\n",
    "/etc/image-cri-shim.yaml": "address: http://sealos.hub:5000\nauth: admin:canary\n",
    DROP_IN: drop_in("--runtime-request-timeout=15m --image-service-endpoint=unix:///var/run/image-cri-shim.sock"),
}
_SEALOS_LOGIN = f'{CRI}.registry.configs."sealos.hub:5000".auth]\nusername = "admin"\npassword = "canary"\n'
_MIRROR = f'version = 2\n{CRI}.registry.mirrors."docker.io"]\nendpoint = ["https://mirror.example"]\n'
_MIRROR_FILE = {"/etc/containerd/certs.d/docker.io/hosts.toml": '[host."https://mirror.example"]\n'}
_LOGIN = f'version = 2\n{CRI}.registry.configs."harbor.example".auth]\npassword = "canary"\n'
_GPU = f'version = 2\n{CRI}.containerd]\ndefault_runtime_name = "gpu"\n{CRI}.containerd.runtimes.gpu]\nruntime_type = "io.containerd.runc.v2"\n'
_GPU += "options.SystemdCgroup = true\n"
_RUNC = f'{CRI}.containerd.runtimes.runc.options]\nBinaryName = "/usr/local/sbin/runc"\n'
_KERNEL = {
    "/etc/sysctl.d/99-kubernetes.conf": "net.ipv4.ip_forward=1\nvm.nr_hugepages = 1024\nvm.max_map_count = 999999\nfs.inotify.max_user_watches=9\n",
    "/etc/modules-load.d/kubernetes.conf": "# storage\nbr_netfilter\ndm-crypt\n",
}
_OWN_KERNEL = {path.replace("kubernetes", "local"): text for path, text in _KERNEL.items()}
_MOUNT = "[Unit]\nRequiresMountsFor=/data\n"
_NETWORK_MANAGER = "/etc/NetworkManager/conf.d/90-kubernetes.conf"
_DEBIAN = f'version = 2\n{CRI}.cni]\nbin_dir = "/usr/lib/cni"\n'
_PROXY = 'Environment="HTTPS_PROXY=http://ops:canary@proxy.example:3128"'

HOSTS = {
    "kubeadm's documentation": ForeignHost(packages={"kubelet": "", "containerd.io": ""}),
    "sealos 4": ForeignHost({**_SEALOS, CONTAINERD: f"version = 2\n{CRI}]\nmax_container_log_line_size = -1\n{_SEALOS_LOGIN}"}),
    "sealos 5": ForeignHost(
        {
            **_SEALOS,
            CONTAINERD: f'{CRI}.containerd]\ndefault_runtime_name = "crun"\n{CRI}.containerd.runtimes.crun]\nruntime_type = "x"\n{_SEALOS_LOGIN}',
            KUBELET: USUAL[KUBELET] + "imageServiceEndpoint: unix:///var/run/image-cri-shim.sock\nhealthzBindAddress: 0.0.0.0\n",
        }
    ),
    "KubeKey": ForeignHost(
        {DROP_IN: drop_in("--node-ip=192.168.7.21 --hostname-override=w1", "/usr/local/bin/kubelet"), CONTAINERD: _MIRROR},
        {"containerd/registry.mirrors.docker.io.endpoint": ("copy the mirror", _MIRROR_FILE), "ports/6443": ("stop that process", {})},
        ("--node-ip=192.168.7.21", "--hostname-override=w1"),
        listens=frozenset({6443}),
    ),
    "two networks and a disk for the kubelet": ForeignHost(
        {DROP_IN: drop_in("--node-ip 192.168.7.21 --root-dir=/data/kubelet --node-labels=a=b --node-labels=c=d")},
        keeps=("--node-ip=192.168.7.21", "--root-dir=/data/kubelet", "--node-labels=a=b", "--node-labels=c=d"),
    ),
    "flags in /etc/default": ForeignHost(
        {"/etc/default/kubelet": "KUBELET_EXTRA_ARGS=--max-pods=200\n"}, keeps=("--max-pods=200",), packages={"kubelet": ""}
    ),
    "a forgotten file that the former unit does not read": ForeignHost(
        {"/etc/sysconfig/kubelet": "KUBELET_EXTRA_ARGS=--node-ip=10.9.9.9\n"},
        {"kubelet/--node-ip": ("or remove it", {"/etc/sysconfig/kubelet": None})},
    ),
    "a drop-in with a program of its own": ForeignHost(
        {f"{UNITS}/kubelet.service.d/20-local.conf": drop_in(program="/usr/local/bin/kubelet")},
        {"kubelet/ExecStart": ("remove ExecStart", {f"{UNITS}/kubelet.service.d/20-local.conf": "[Service]\n"})},
    ),
    "a configuration at another path": ForeignHost(
        {DROP_IN: drop_in("--config=/etc/kubernetes/kubelet-config.yaml")},
        {"kubelet/--config": ("move the file", {DROP_IN: drop_in()})},
    ),
    "a proxy in the units": ForeignHost(
        {DROP_IN: drop_in(more=_PROXY)},
        {"kubelet/env.HTTPS_PROXY": ("a drop-in of its own", {f"{UNITS}/kubelet.service.d/20-local.conf": f"[Service]\n{_PROXY}\n"})},
    ),
    "a setting of this kubelet alone": ForeignHost(
        {KUBELET: USUAL[KUBELET] + "maxPods: 250\n"},
        {"kubelet/maxPods": ("as a flag", {KUBELET: USUAL[KUBELET], "/etc/default/kubelet": "KUBELET_EXTRA_ARGS=--max-pods=250\n"})},
        ("--max-pods=250",),
    ),
    "cgroupfs": ForeignHost(
        {KUBELET: "cgroupDriver: cgroupfs\n", CONTAINERD: DEFAULTS},
        {"kubelet/cgroupDriver": ("migrate", {KUBELET: USUAL[KUBELET], CONTAINERD: USUAL[CONTAINERD]})},
    ),
    "Debian's containerd": ForeignHost(
        {CONTAINERD: _DEBIAN}, {"containerd/cni.bin_dir": ("conf.d/NAME.toml", {"/etc/containerd/conf.d/cni.toml": _DEBIAN})}
    ),
    "a GPU and a private registry": ForeignHost(
        {CONTAINERD: _GPU + _LOGIN.removeprefix("version = 2\n")},
        {
            "containerd/containerd.default_runtime_name": ("conf.d/NAME.toml", {"/etc/containerd/conf.d/gpu.toml": _GPU}),
            "containerd/containerd.runtimes.gpu.runtime_type": ("conf.d/NAME.toml", {}),
            "containerd/containerd.runtimes.gpu.options.SystemdCgroup": ("conf.d/NAME.toml", {}),
            "containerd/registry.configs.harbor.example.auth.password": ("conf.d/NAME.toml", {"/etc/containerd/conf.d/login.toml": _LOGIN}),
        },
    ),
    "a mirror of the old form in a drop-in": ForeignHost(
        {"/etc/containerd/conf.d/mirrors.toml": _MIRROR},
        {
            "containerd/conf.d/registry.mirrors.docker.io.endpoint": (
                "delete it",
                {**_MIRROR_FILE, "/etc/containerd/conf.d/mirrors.toml": None},
            )
        },
    ),
    "cgroupfs as a flag": ForeignHost(
        {"/etc/default/kubelet": "KUBELET_EXTRA_ARGS=--cgroup-driver=cgroupfs\n"},
        {"kubelet/--cgroup-driver": ("migrate", {"/etc/default/kubelet": None})},
    ),
    "pods in the cgroups of cgroupfs": ForeignHost(
        {"/sys/fs/cgroup/kubepods": ""}, {"kubelet/cgroups": ("migrate", {"/sys/fs/cgroup/kubepods.slice": ""})}
    ),
    "runc as containerd's guide installs it": ForeignHost({CONTAINERD: _RUNC}),
    "that runc in a drop-in": ForeignHost(
        {"/etc/containerd/conf.d/runc.toml": _RUNC},
        {"programs/containerd.containerd.runtimes.runc.options.BinaryName": ("remove", {"/etc/containerd/conf.d/runc.toml": None})},
    ),
    "a pause image in a drop-in": ForeignHost(
        {"/etc/containerd/conf.d/pause.toml": f'{CRI}]\nsandbox_image = "mirror.example/pause:3.9"\n'},
        {"containerd/conf.d/sandbox_image": ("delete it", {"/etc/containerd/conf.d/pause.toml": None})},
    ),
    "its own kernel settings at the image's paths": ForeignHost(
        _KERNEL,
        {
            "sysctl/vm.nr_hugepages": ("a file of your own", _OWN_KERNEL),
            "sysctl/vm.max_map_count": ("a file of your own", {}),
            "modules/dm_crypt": ("a file of your own", {}),
        },
    ),
    "another file at a path of the image": ForeignHost(
        {_NETWORK_MANAGER: "[keyfile]\n"}, {f"files{_NETWORK_MANAGER}": ("another name", {_NETWORK_MANAGER: None})}
    ),
    "a unit that waits for a disk": ForeignHost(
        {f"{UNITS}/containerd.service": f"{_MOUNT}[Service]\nExecStartPre=-/sbin/modprobe overlay\nExecStart=/usr/bin/containerd\n"},
        {"containerd/unit.RequiresMountsFor": ("a drop-in of its own", {f"{UNITS}/containerd.service.d/20-local.conf": _MOUNT})},
    ),
    "Docker's package": ForeignHost(
        stops={"packages/removal": ("remove the package", {})}, packages={"kubelet": "", "containerd.io": "", "docker-ce": "containerd.io"}
    ),
}
