"""Operations on a host itself: its claim, files, services and scripts, and its cleaning."""

from __future__ import annotations

import shlex
from collections.abc import Mapping
from dataclasses import field

from sealcluster.core.images.image_content import CNI_PLUGINS, DriftedFile
from sealcluster.core.ops.declaration import Op, operation, secret_values, toml_secrets
from sealcluster.core.ops.inputs import Certificate, Exports, File, Inputs, Program, Value, Words, checked_path, word, words
from sealcluster.core.paths import ADDRESS_FILES, ADDRESS_UNIT
from sealcluster.core.safety.authorisation import Loss
from sealcluster.core.safety.masking import logins_in_urls
from sealcluster.readers import user_script

_PROXY_VARIABLES = ("http_proxy", "https_proxy", "ftp_proxy", "all_proxy", "no_proxy")
HOSTS_COPY = "/var/lib/sealcluster/hosts"
"""Directory with the copy of our block in /etc/hosts, and the script that restores it."""
HOSTS_DROP_IN = "/etc/systemd/system/kubelet.service.d/90-sealcluster-hosts.conf"
_HOSTS_DROP_IN = f"""\
# SealCluster: restores its entries in /etc/hosts before the kubelet starts. cloud-init may rewrite that file at boot.
[Unit]
After=cloud-init.service cloud-init-network.service

[Service]
ExecStartPre=-/bin/sh {HOSTS_COPY}/restore.sh
""".encode()

_ADDRESS_UNIT = f"""\
[Unit]
Description=SealCluster: address of the control plane
After=network.target
StartLimitIntervalSec=0

[Service]
ExecStart=/bin/bash {ADDRESS_FILES[0]}
Restart=always
RestartSec=1

[Install]
WantedBy=multi-user.target
""".encode()


@operation(script="op_claim", repeatable=False, secrets={}, unit="", destroys=None)
class Claim(Op):
    """Write the owner file and create the working directories. Refused if the host belongs to another cluster (exit code 77)."""

    cluster_id: str
    name: str
    hostname: str | None = None
    ports: tuple[str, ...] = ()
    """Ports and ranges (``2379-2381``) that no outgoing connection of the host may use from now on."""
    adopted: bool = False
    """True for a host that runs Kubernetes already. Its static pods are copied, and nothing outside our own directory changes."""
    ipv6: bool = False
    """True if the host must forward IPv6."""

    def inputs(self) -> Inputs:
        values: dict[str, Value] = {"cluster": self.cluster_id, "name": self.name, "hostname": self.hostname or ""}
        return Inputs({**values, "ports": ",".join(self.ports), "adopted": self.adopted, "ipv6": self.ipv6})


@operation(script="op_write_hosts", repeatable=True, secrets={}, unit="", destroys=None)
class WriteHosts(Op):
    """Replace our marked block in /etc/hosts. Without entries, the block is removed.

    Other lines stay. Those that give one of the names another address become comments meanwhile.
    """

    entries: tuple[tuple[str, str], ...]
    """(address, name)."""
    api_name: str = ""
    """If this name gets another address, kubelet and kube-proxy are made to follow."""

    def inputs(self) -> Inputs:
        block = "".join(f"{word(address)} {word(name)}\n" for address, name in self.entries)
        api = {"api_name": self.api_name, "api_address": next((address for address, name in self.entries if name == self.api_name), "")}
        inputs = Inputs({**api}).put("in/block", block).place(f"{HOSTS_COPY}/in/block", block)
        inputs.place(f"{HOSTS_COPY}/restore.sh", Program("restore_hosts"))
        return inputs.place(HOSTS_DROP_IN, _HOSTS_DROP_IN, 0o644)


@operation(script="op_hold_address", repeatable=True, secrets={}, unit="", destroys=None)
class HoldAddress(Op):
    """Run the service that gives this host the control plane's address while the host leads etcd. Without an address, the service is removed."""

    address: str = ""
    port: int = 6443
    """Port of the API servers."""
    unused: bool = False
    """True if no host of the cluster can have the address yet. The job fails if another machine answers for it."""

    def inputs(self) -> Inputs:
        inputs = Inputs({"address": self.address, "unused": self.unused, "unit": f"{ADDRESS_UNIT}.service"})
        if not self.address:
            return inputs.put("in/remove", "".join(f"{path}\n" for path in ADDRESS_FILES)).put_files(())
        inputs.place(ADDRESS_FILES[0], Program("hold_address", {"R": "", "address": self.address, "port": self.port}))
        return inputs.place(ADDRESS_FILES[1], _ADDRESS_UNIT, 0o644).put("in/remove", "")


@operation(script="op_put_files", repeatable=True, secrets={}, unit="", destroys=None)
class PutFiles(Op):
    """Write files and record them as managed, so that drift is detected by digest. Files in `remove` are deleted and no longer managed."""

    files: tuple[File, ...] = ()
    remove: tuple[str, ...] = ()

    def inputs(self) -> Inputs:
        for path in self.remove:
            checked_path(path)
        return Inputs().put("in/remove", "".join(f"{path}\n" for path in self.remove)).put_files(self.files)


@operation(script="op_write_registries", repeatable=True, secrets={}, unit="", destroys=None)
class WriteRegistries(PutFiles):
    """Write and remove containerd's settings of registries. It refuses to replace a file that is not ours."""


@operation(script="op_write_registry_access", repeatable=True, secrets={}, unit="registry-pull", destroys=None)
class WriteRegistryAccess(Op):
    """Write and remove a host's keys and logins of the cluster's registry, and its address for pushes. They take effect at once."""

    files: tuple[File, ...]
    remove: tuple[str, ...]
    root: str
    server: str
    """Domain and port, with which the names of the registry's images begin."""
    config: str = ""
    """Directory with the password file of the registry that takes pushes; empty if the host has none of ours."""
    must_reach: tuple[str, ...] = ()
    """Nothing changes unless the host can connect to each ``address:port``."""

    def inputs(self) -> Inputs:
        inputs = PutFiles(self.files, self.remove).inputs()
        inputs.values |= {"root": self.root, "server": self.server, "config": self.config, "must_reach": " ".join(self.must_reach)}
        return inputs


@operation(script="op_write_balancer", repeatable=True, secrets={}, unit="kubelet", destroys=None)
class WriteBalancer(Op):
    """Write the files of a worker's load balancer. A kubelet that is cut off from the API and does not end the former pod is restarted without it."""

    files: tuple[File, ...]
    remove: tuple[str, ...] = ()
    pod: str = ""
    """Name of the static pod."""

    def inputs(self) -> Inputs:
        inputs = PutFiles(self.files, self.remove).inputs()
        inputs.values["pod"] = self.pod
        return inputs


@operation(script="op_run_script", repeatable=False, secrets={"env": secret_values}, unit=lambda op: op.unit, destroys=None)
class RunScript(Op):
    """Run an image's script as sealos does: ``cd <cwd>; export env; bash <text>``. Not idempotent, so the journal must record it."""

    cwd: str
    text: str
    """Value of the label, such as ``init-cri.sh $registryDomain $registryPort && bash init.sh``. Bash expands the variables from `env`."""
    env: Mapping[str, str] = field(default_factory=dict, repr=False)
    unit: str = ""
    """The systemd service that the script starts. Its log explains a failure."""
    joined: bool = False
    """The host is part of a cluster: kubelet is stopped while the script runs. If the script installs another containerd, all containers start anew."""
    hardened: bool = False
    """Then let only root read the kubelet's unit and configuration. Only for joined hosts: the script writes kubelet's unit again."""
    ports: tuple[str, ...] = ()
    """Ports and ranges that no outgoing connection may use. Hosts that an earlier release claimed have none yet."""
    foreign: bool = False
    """True if the script replaces what another tool has installed. If it fails, that is put back."""
    node: str = ""
    """With `foreign`: it is also put back if this Node does not become Ready."""

    def inputs(self) -> Inputs:
        flags = {"joined": self.joined, "hardened": self.hardened, "foreign": self.foreign}
        inputs = Inputs({"cwd": self.cwd, "node": self.node, "ports": ",".join(self.ports), **flags})
        return inputs.put("in/env", Exports(self.env)).put("in/command", f"bash {self.text}\n")


@operation(script="op_guest", repeatable=False, secrets={"env": secret_values}, unit="", destroys=None)
class RunCommands(Op):
    """Unpack the parts of an image into `workdir` and run the image's commands in order. Stops at the first one that fails.

    Not idempotent: the commands may do anything.
    """

    workdir: str
    commands: tuple[str, ...]
    env: Mapping[str, str] = field(default_factory=dict, repr=False)
    parts: tuple[str, ...] = ()
    files: tuple[File, ...] = ()
    fresh: bool = False
    """True if `workdir` is emptied first, and only root may enter it."""

    def inputs(self) -> Inputs:
        inputs = Inputs({"workdir": self.workdir, "parts": self.parts, "fresh": "yes" if self.fresh else ""}).put_files(self.files)
        return inputs.put_commands(self.commands, self.env)


@operation(script="op_run_host_script", repeatable=False, secrets={"text": logins_in_urls, "env": secret_values}, unit="", destroys=None)
class RunHostScript(Op):
    """Run a host script or the task, unless the machine is another one than was claimed.

    Not idempotent: the script may do anything. What it destroys is its author's request.
    """

    text: str = field(repr=False)
    env: Mapping[str, str] = field(repr=False)
    machine_id: str
    """As on record."""
    rootfs: str = ""
    """If set, containerd's configuration is checked against this root file system afterwards, and containerd restarts."""
    others_follow: bool = False
    """True if further host scripts are due. A fault that the configuration had before is then left to them."""

    def inputs(self) -> Inputs:
        inputs = Inputs({"machine_id": self.machine_id, "rootfs": self.rootfs, "others_follow": "1" if self.others_follow else ""})
        inputs.values["defect"] = user_script.defect(self.text)
        # Tools differ in the spelling that they prefer, so either one in `env` replaces both of the host's.
        spellings = ((name, name.upper()) for name in _PROXY_VARIABLES)
        inputs.values["proxy_names"] = words(name for both in spellings if self.env.keys().isdisjoint(both) for name in both)
        inputs.put("in/command", f'exec {shlex.join(user_script.interpreter(self.text))} "${{0%/*}}/script"\n')
        return inputs.put("in/script", self.text + "\n").put("in/env", Exports(self.env))


@operation(script="op_start_units", repeatable=True, secrets={}, unit=lambda op: op.units[-1] if op.units else "", destroys=None)
class StartUnits(Op):
    """Start stopped or failed systemd units, in this order."""

    units: Words


@operation(script="op_mark_data", repeatable=True, secrets={}, unit="", destroys=None)
class MarkData(Op):
    """Give each data directory that is in use a new marker, unless data are missing or the host has booted anew."""

    boot_id: str
    volumes: tuple[str, ...] = ()
    """More directories of local volumes."""


@operation(script="op_forget_data", repeatable=True, secrets={}, unit="", destroys=None)
class ForgetData(Op):
    """Take these directories out of the host's record, and let the units of recipe 5 start with the present mounts."""

    boot_id: str
    directories: tuple[str, ...]


@operation(script="op_restore_image_files", repeatable=True, secrets={}, unit="", destroys=None)
class RestoreImageFiles(Op):
    """Install missing files of a built-in image again. If all CNI plugins are gone, also restart the pods that install their own."""

    root: str
    files: tuple[DriftedFile, ...]

    def inputs(self) -> Inputs:
        rows = (words((file.part, f"{file.mode:04o}", checked_path(file.source), checked_path(file.path))) for file in self.files)
        return Inputs({"scripts": f"{self.root}/scripts", "plugins": CNI_PLUGINS}).put("in/list", "".join(f"{row}\n" for row in rows))


@operation(script="op_try_containerd", repeatable=True, secrets={"config": toml_secrets}, unit="", destroys=None)
class TryContainerd(Op):
    """Ask the containerd of an update whether the cluster would work with the host's files. `read_complaint` reads the output."""

    directory: str
    """The update's root file system."""
    parts: tuple[str, ...]
    """What to unpack there, unless `PrepareUpdate` has done that. Empty if it is the root file system that the host has."""
    config: bytes = field(repr=False)
    """The image's configuration of containerd, rendered for this host."""


@operation(script="op_repair_kernel", repeatable=True, secrets={}, unit="", destroys=None)
class RepairKernel(Op):
    """Load modules and write settings of the running kernel."""

    modules: tuple[str, ...]
    settings: Mapping[str, int]
    whole_kernel: bool
    """True if that reaches beyond the host's network namespace. A container then refuses it."""

    def inputs(self) -> Inputs:
        settings = words(f"{name}={value}" for name, value in self.settings.items())
        return Inputs({"modules": words(self.modules), "settings": settings, "whole_kernel": self.whole_kernel})


@operation(script="op_reboot", repeatable=False, secrets={}, unit="", destroys=None)
class Reboot(Op):
    """Reboot the host a moment after this job has ended. Does nothing if the host has booted since it was observed."""

    boot_id: str
    """As observed."""


@operation(script="op_heal_host", repeatable=True, secrets={}, unit="", destroys=None)
class HealHost(Op):
    """Restore the damaged files of runtime and kubelet, and restart these units. Running pods go on."""

    root: str
    node: str
    units: Words
    network: bool
    """Also restart the pod network's pod."""
    ca: Certificate
    server: str
    """Certificate (PEM) and URL for the kubelet's kubeconfig."""
    other_server: str
    """URL of an API server that works without this kubelet."""
    patches: str
    containers: Words = ()
    """Names of containers in kube-system to restart."""
    addresses: bool = False
    """Also free leaked pod addresses."""


@operation(
    script="op_rebuild_runtime",
    repeatable=False,
    secrets={},
    unit="",
    destroys=lambda op: Loss.IMAGES if op.requested else Loss.PULLED_IMAGES,
)
class RebuildRuntime(Op):
    """Delete containerd's state and the kubelet's checkpoints, and reboot. Does nothing if the host has booted since it was observed."""

    boot_id: str
    requested: bool = False
    """True if a person has accepted the loss of the images. Otherwise it ends with `NOT_PROVEN` if one cannot be pulled again."""
    must_list: bool = False
    """True if it also ends so when containerd cannot list its images. With a damaged database, they are lost already."""


@operation(script="op_pull_again", repeatable=True, secrets={}, unit="", destroys=None)
class PullAgain(Op):
    """Pull these images, or all that the host has. It ends with `NOT_PROVEN` if one cannot be pulled."""

    images: Words
    all_images: bool = False


@operation(script="op_clean_host", repeatable=False, secrets={"env": secret_values}, unit="", destroys=Loss.HOST)
class CleanHost(Op):
    """Undo all changes: kubeadm reset, the image's clean scripts, links, rules, mounts, units and files. Journal and owner file go last."""

    root: str
    scripts: tuple[str, ...] = ()
    """Values of the labels with clean scripts, in order. They run in ``<root>/scripts`` if they exist there."""
    env: Mapping[str, str] = field(default_factory=dict, repr=False)
    hosts_names: tuple[str, ...] = ()
    """Host names whose lines in /etc/hosts are removed, even outside our block."""
    subnets: tuple[str, ...] = ()
    """Pod networks. Routes that a network plugin added to them are removed."""
    only_prepared: bool = False
    """True if nothing was installed. The data directories then stay, because a host script may have mounted somebody's disk there."""

    def inputs(self) -> Inputs:
        vip = self.env.get("defaultVIP", "")
        values: dict[str, Value] = {
            "root": self.root,
            "hosts_names": words(self.hosts_names),
            "vip_routes": word(vip) if vip else "",
            "subnets": words(self.subnets),
            "only_prepared": "1" if self.only_prepared else "",
        }
        return Inputs(values).put_commands([f"bash {text}" for text in self.scripts], self.env)


@operation(
    script="op_release_host", repeatable=False, secrets={}, unit="", destroys=lambda op: Loss.HOST if op.reset else Loss.RECORDS_ON_HOST
)
class ReleaseHost(Op):
    """Remove our own directory from an adopted host. The output lists what stays on a host that was reset."""

    reset: bool
    """Run `kubeadm reset` first."""


@operation(script="op_prepare_conversion", repeatable=True, secrets={"login": lambda login: [login]}, unit="", destroys=None)
class PrepareConversion(Op):
    """Connect a foreign host to the cluster's registry and to the control plane's name. No pod restarts."""

    server: str
    """URL of the API."""
    registry: str
    """``domain:port``."""
    login: str = field(repr=False)
    """``user:password`` of the registry, in base64."""
    images: tuple[str, ...]
    entries: tuple[tuple[str, str], ...]
    """(address, name) for /etc/hosts. Other lines for these names are removed."""
    files: tuple[File, ...] = ()
    """The audit policy, for a host that has none."""
    kubelet_flags: tuple[str, ...] = ()
    """Flags that the kubelet gets from the former unit. They are added to kubeadm's file of flags."""
    keep_manifests: bool = False
    """True if the present static pods count as kubeadm's from now on."""

    def inputs(self) -> Inputs:
        url = f'"http://{word(self.registry)}"'
        mirror = f'server = {url}\n[host.{url}]\n[host.{url}.header]\nAuthorization = "Basic {self.login}"\n'
        names = " ".join(word(name) for _, name in self.entries)
        inputs = Inputs({"server": self.server, "images": self.images, "hosts_names": names, "keep": self.keep_manifests})
        inputs = inputs.put("in/flags", " ".join(self.kubelet_flags))
        block = "".join(f"{word(address)} {word(name)}\n" for address, name in self.entries)
        return inputs.put("in/mirror", mirror).put("in/block", block).put_files(self.files)
