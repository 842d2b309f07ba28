"""Operations that run kubeadm, or look after the static pods and the kubelet that it has set up."""

from __future__ import annotations

from dataclasses import dataclass, field

from sealcluster.core.ops.declaration import Op, operation, tokens_in
from sealcluster.core.ops.etcd import QUOTA_RULE
from sealcluster.core.ops.inputs import File, Inputs, Value, Words, word, words
from sealcluster.core.safety.authorisation import Loss

DISCOVERY_FILE = "in/discovery"
"""Path of `KubeadmJoin.discovery` in the job's directory."""
FILES_REFUSED = 65
"""Exit code of `KubeadmConfigure` if the API server did not start with its new files, or etcd with its new flags."""
KUBELET_REFUSED = 78
"""Exit code of `KubeadmConfigure` if the kubelet did not start with its new settings, and runs with the former ones again."""


@dataclass(frozen=True, slots=True)
class KubeletPatches:
    """Merge patches of the cluster's KubeletConfiguration for one host. Each is one line of JSON, or empty. The host keeps them."""

    defaults: str = ""
    """Applied before the user's patches."""
    own: str = ""
    """Applied after them."""

    def put_into(self, inputs: Inputs) -> Inputs:
        """Add both to the inputs of an operation."""
        return inputs.put("in/patch-defaults", self.defaults).put("in/patch-host", self.own)


@dataclass(frozen=True, slots=True)
class KubeletFlags:
    """A change of the flags in kubeadm's file for the kubelet. All other flags stay."""

    registration: str = ""
    """The note that the host keeps of it: `Registration.text`."""
    names: tuple[str, ...] = ()
    """The flags with these names are removed."""
    added: tuple[str, ...] = ()
    """Then these are added."""

    def put_into(self, inputs: Inputs) -> Inputs:
        """Add all that to the inputs of an operation."""
        names = "".join(f"--{name}\n" for name in self.names)
        return inputs.put("in/registration", self.registration).put("in/flag-names", names).put("in/flags", " ".join(self.added))


@operation(
    script="op_kubeadm_init",
    repeatable=False,
    secrets={"config": tokens_in},
    unit="kubelet",
    destroys=lambda op: Loss.NEWER_WRITES if op.snapshot else None,
)
class KubeadmInit(Op):
    """Run ``kubeadm init`` with this configuration. Never repeated without `KubeadmReset`."""

    config: bytes = field(repr=False)
    files: tuple[File, ...] = ()
    directory: str = "/var/lib/sealos/data/default"
    """The configuration is kept below it in `etc/kubeadm-init.yaml` (0600), for people and later upgrades."""
    hardened: bool = False
    """Then let only root read the kubelet's unit and configuration, and make the user `etcd` the owner of etcd's data directory."""
    snapshot: str = ""
    """Digest of a snapshot of etcd in the host's store. etcd then starts with its content, as a new cluster with this host as its only member."""
    member: tuple[str, str] = ("", "")
    """Name and peer URL of that member."""
    patches: str = ""
    """Directory on the host with the user's patches."""
    kubelet: KubeletPatches = KubeletPatches()
    """If there are any, the configuration must name `paths.KUBEADM_PATCHES` instead of that directory."""
    etcd_image: str = ""
    """Container image that etcd gets in place of kubeadm's. It is a patch too, which the host does not keep."""
    registration: str = ""
    """As in `KubeletFlags`."""

    def inputs(self) -> Inputs:
        name, url = map(word, self.member) if self.snapshot else ("", "")
        values: dict[str, Value] = {
            "directory": self.directory,
            "hardened": self.hardened,
            "snapshot": self.snapshot,
            "member": name,
            "peer": url,
            "patches": self.patches,
            "etcd_image": self.etcd_image,
            **QUOTA_RULE,
        }
        return (
            self.kubelet.put_into(Inputs(values))
            .put("in/config", self.config)
            .put("in/registration", self.registration)
            .put_files(self.files)
        )


@operation(script="op_kubeadm_join", repeatable=False, secrets={"config": tokens_in, "discovery": tokens_in}, unit="kubelet", destroys=None)
class KubeadmJoin(Op):
    """Run ``kubeadm join`` with this configuration. Never repeated without `KubeadmReset`."""

    config: bytes = field(repr=False)
    role: str = "worker"
    """``control-plane`` or ``worker``."""
    files: tuple[File, ...] = ()
    """Written before kubelet starts. On a worker, they are recorded as managed."""
    discovery: bytes = field(default=b"", repr=False)
    """Kubeconfig with the address and the CA of the cluster and the bootstrap token, which the configuration names as `DISCOVERY_FILE`."""
    server: str = ""
    """URL of the API server for kubelet on a control-plane host. Empty: the control-plane endpoint."""
    hardened: bool = False
    """Then let only root read the kubelet's unit and configuration."""
    own_api: tuple[str, str, int] = ("", "", 0)
    """Address on this host at which the API will answer once kubelet runs, the API's name and its port. /etc/hosts gets that entry before kubelet
    starts. Without an address, it stays as it is."""
    patches: str = ""
    kubelet: KubeletPatches = KubeletPatches()
    """Both as in `KubeadmInit`."""
    network_images: tuple[str, ...] = ()
    """Container images to pull beside the join."""
    cni_config_last: bool = False
    """True if the pod network makes the Node Ready only when pods can start, so that the join need not keep them away."""
    etcd_image: str = ""
    """As in `KubeadmInit`."""
    etcd_quota: int = 0
    """Bytes that etcd gets as its quota in place of the cluster's setting, by such a patch; -1: no quota, 0: that setting."""
    registration: str = ""
    """As in `KubeletFlags`."""

    def inputs(self) -> Inputs:
        values: dict[str, Value] = dict(zip(("own_address", "api_name", "api_port"), self.own_api, strict=True))
        values |= {"etcd_image": self.etcd_image, "etcd_quota": self.etcd_quota}
        values |= {"role": self.role, "server": self.server, "hardened": self.hardened, "patches": self.patches}
        inputs = Inputs(values | {"network_images": self.network_images, "cni_config_last": self.cni_config_last})
        self.kubelet.put_into(inputs).put("in/config", self.config).put("in/registration", self.registration)
        return inputs.put(DISCOVERY_FILE, self.discovery).put("in/remove", "").put_files(self.files)


@operation(script="op_kubeadm_upgrade", repeatable=False, secrets={}, unit="", destroys=None)
class KubeadmUpgrade(Op):
    """Run ``kubeadm upgrade`` with the kubeadm of the new root file system. Keeps certificates. Safe to repeat."""

    root: str
    version: str
    """Kubernetes version, such as ``v1.34.4``."""
    node: str
    """Name of the host's Node."""
    role: str = "worker"
    """``control-plane`` or ``worker``."""
    first: bool = False
    """True on the first control-plane host: it also upgrades the cluster's configuration."""
    parts: tuple[str, ...] = ()
    """Parts in the store with another kubeadm to use instead, for a version that the host does not install. They are deleted at the end."""
    patches: str = ""
    """Directory on the host with the user's patches. kubeadm does not remember it from `init` or `join`."""
    settings_follow: bool = False
    """True if `KubeadmConfigure` comes next. The kubelet's present settings are then kept, so that it can return to them."""

    def inputs(self) -> Inputs:
        values: dict[str, Value] = {"root": self.root, "version": self.version, "node": self.node, "role": self.role, "first": self.first}
        return Inputs({**values, "parts": self.parts, "patches": self.patches, "images": (), "settings_follow": self.settings_follow})


@operation(script="op_kubeadm_configure", repeatable=False, secrets={"config": tokens_in, "trial": tokens_in}, unit="", destroys=None)
class KubeadmConfigure(Op):
    """Apply changed kubeadm documents to a joined host: its static pods and its kubelet. Keeps certificates. Safe to repeat."""

    root: str
    node: str
    """Name of the host's Node."""
    config: bytes = field(default=b"", repr=False)
    """kubeadm's configuration. Only on control-plane hosts: they store it in the cluster, where all hosts read it."""
    hardened: bool = False
    """Then let only root read the kubelet's unit and configuration."""
    patches: str = ""
    """Directory on the host with the user's patches."""
    files: tuple[File, ...] = ()
    """The API server's files that the configuration names."""
    trial: bytes = field(default=b"", repr=False)
    """The ClusterConfiguration alone, if there are such files or flags of etcd. The cluster stores it only once this host runs with it.
    Otherwise the former static pods come back, and the job ends with `FILES_REFUSED`."""
    kubelet: KubeletPatches = KubeletPatches()
    """A kubelet that does not start gets its former settings back, as does the cluster, and the job ends with `KUBELET_REFUSED`."""
    states: tuple[str, ...] = ()
    """Files of the CPU and memory managers in the kubelet's directory that do not fit the new settings. They are deleted."""
    flags: KubeletFlags = KubeletFlags()
    """They are tried and taken back with the kubelet's other settings."""

    def inputs(self) -> Inputs:
        inputs = Inputs(
            {"root": self.root, "node": self.node, "hardened": self.hardened, "patches": self.patches, "states": words(self.states)}
        )
        self.flags.put_into(inputs)
        return self.kubelet.put_into(inputs).put("in/config", self.config).put("in/trial", self.trial).put_files(self.files)


@operation(script="op_undo_settings", repeatable=True, secrets={}, unit="", destroys=None)
class UndoSettings(Op):
    """Return to the settings from before an interrupted `KubeadmConfigure`. It needs neither the spec nor an API server."""


@operation(script="op_create_addon", repeatable=True, secrets={"config": tokens_in}, unit="", destroys=None)
class CreateAddon(Op):
    """Create the missing objects of ``coredns`` or ``kube-proxy``."""

    addon: str
    config: bytes = field(repr=False)


@operation(script="op_kubeadm_reset", repeatable=False, secrets={}, unit="", destroys=Loss.FAILED_ATTEMPT)
class KubeadmReset(Op):
    """Undo ``kubeadm init`` or ``kubeadm join``: run ``kubeadm reset -f``, then remove manifests, PKI, kubeconfigs and etcd data."""


@operation(
    script="op_undo_join",
    repeatable=False,
    secrets={},
    unit="",
    destroys=lambda op: Loss.FAILED_ATTEMPT if op.discard else Loss.MEMBER_DATA,
)
class UndoJoin(Op):
    """Stop all pods, and set kubeadm's files and etcd's data aside, so that the host can join again. All other files stay."""

    subnets: Words = ()
    """Pod networks. Routes to them are removed."""
    vip_routes: str = ""
    """The address of lvscare's virtual server, which is removed."""
    discard: bool = False
    """True after a failed join. Its files are deleted instead, because each attempt would leave another copy of etcd's data."""


@operation(script="op_restart_pods", repeatable=True, secrets={}, unit="kubelet", destroys=None)
class RestartPods(Op):
    """Restart these containers of the control plane's static pods, and wait until they run again. Kubelet starts those that do not run."""

    containers: Words


@operation(script="op_connect_kubelet", repeatable=True, secrets={}, unit="", destroys=None)
class ConnectKubelet(Op):
    """Let the kubelet use this URL of the API, then restart it."""

    server: str


@operation(script="op_reconnect_clients", repeatable=True, secrets={}, unit="kubelet", destroys=None)
class ReconnectClients(Op):
    """Restart kubelet and kube-proxy if they are connected to the API server of another host, and not through this address."""

    api_address: str


@operation(script="op_leave_control_plane", repeatable=True, secrets={}, unit="", destroys=None)
class LeaveControlPlane(Op):
    """Hand etcd's leadership over, and stop kubelet, the controllers and the API server so that no client notices. etcd goes on."""


@operation(script="op_prepare_update", repeatable=True, secrets={}, unit="", destroys=None)
class PrepareUpdate(Op):
    """Unpack parts where `InstallRootfs` or `KubeadmUpgrade` will look for them, and pull the container images that the host lacks."""

    directory: str
    parts: tuple[str, ...]
    version: str
    role: str
    images: tuple[str, ...] = ()
    """Container images besides those of kubeadm."""


@operation(script="op_ask_programs", repeatable=True, secrets={}, unit="", destroys=None)
class AskPrograms(Op):
    """Run programs that `PrepareUpdate` has brought, with arguments that end them at once. `flag_check.read_answers` reads the output."""

    directory: str
    version: str
    commands: tuple[tuple[str, ...], ...]
    """Each is the name of a program and its arguments."""

    def inputs(self) -> Inputs:
        inputs = Inputs({"directory": self.directory, "version": self.version, "programs": words(command[0] for command in self.commands)})
        for number, command in enumerate(self.commands):
            inputs.put(f"in/arguments/{number}", "\0".join(command[1:]).encode())
        return inputs


@operation(script="op_keep_manifests", repeatable=True, secrets={}, unit="", destroys=None)
class KeepManifests(Op):
    """Copy manifests of static pods that run well, so that they can be restored. A file that has changed since is left out."""

    manifests: tuple[tuple[str, str], ...]
    """(file name, sha256 hex)."""

    def inputs(self) -> Inputs:
        return Inputs().put("in/manifests", "".join(f"{digest} {word(name)}\n" for name, digest in self.manifests))


@operation(script="op_restore_manifests", repeatable=True, secrets={}, unit="", destroys=None)
class RestoreManifests(Op):
    """Restore these manifests of static pods if they are missing, as they were when their pods last ran well."""

    names: Words
