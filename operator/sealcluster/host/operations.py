"""Turns the operations of `core.ops` into scripts and their input files.

Each operation has a recipe: its own script comes last, after scripts with shared functions. The inputs travel to the host as a tar.
All input files have mode 0600, and everything below `in/` is deleted when the job ends. `secrets_of` lists the secret values of an
operation, so that they can be masked in its output.
"""

from __future__ import annotations

import base64
import hashlib
import io
import re
import tarfile
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from sealcluster.core import ops
from sealcluster.core.errors import TerminalError
from sealcluster.core.ops import File
from sealcluster.core.paths import ADDRESS_FILES, ADDRESS_UNIT
from sealcluster.host.scripts import Value, assemble, assign, exports, load
from sealcluster.pki.kubeconfigs import COMPLETE_AWK, completion_values

_SECRET_NAME = re.compile(r"passw|secret|token|credential|apikey|api_key|private", re.IGNORECASE)
_CONFIG_LINE = re.compile(rb"(?im)^[\s-]*(?:token|certificateKey|password|tlsBootstrapToken)\s*:\s*[\"']?([^\s\"'#]+)")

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


def secret_values(env: Mapping[str, str]) -> list[str]:
    """Values of environment variables whose names suggest a secret."""
    return [value for name, value in env.items() if _SECRET_NAME.search(name)]


def secrets_of(op: ops.Op) -> list[str]:
    """Secret values in the fields of an operation."""
    found: list[str] = []
    env = getattr(op, "env", None)
    if isinstance(env, Mapping):
        found += secret_values(env)
    match op:
        case ops.FetchParts():
            found.append(op.password)
        case ops.OfferParts(token=token) | ops.ExchangeParts(offer=ops.OfferParts(token=token)):
            found.append(token)
        case ops.PrepareRegistry():
            found.append(op.htpasswd.partition(":")[2])
        case ops.GenerateCSRs() | ops.RequestKubeletCertificates() | ops.KubeadmInit() | ops.KubeadmJoin() | ops.KubeadmConfigure():
            found += [value.decode(errors="replace") for value in _CONFIG_LINE.findall(op.config)]
        case _:
            pass
    return found


class Inputs:
    """Collects the input files of an operation's script."""

    def __init__(self, values: Mapping[str, Value] | None = None) -> None:
        self._files: dict[str, bytes] = {"in/vars": assign(values or {}).encode() + b"\n"}

    def put(self, path: str, content: bytes | str) -> Inputs:
        """Add a file below the job directory."""
        self._files[path] = content.encode() if isinstance(content, str) else content
        return self

    def put_files(self, files: Sequence[File]) -> Inputs:
        """Add files for the script function `put_all`, and their lines for the list of managed files."""
        rows, managed = [], []
        for number, file in enumerate(files):
            self._files[f"in/files/{number}"] = file.content
            rows.append(f"{file.mode:04o} {number} {checked_path(file.path)}\n")
            managed.append(f"{hashlib.sha256(file.content).hexdigest()}  {file.path}\n")
        self.put("in/files.list", "".join(rows))
        return self.put("in/managed", "".join(managed))

    def tar(self) -> bytes:
        """The input files as a tar archive."""
        return tar_of(self._files, 0o600)


def tar_of(files: Mapping[str, bytes], mode: int) -> bytes:
    """A tar archive with these files. Directories get execute permission for everyone who may read the files."""
    stream = io.BytesIO()
    directories: dict[str, None] = {}
    for path in files:
        parts = path.split("/")[:-1]
        directories.update(dict.fromkeys("/".join(parts[: depth + 1]) for depth in range(len(parts))))
    with tarfile.open(fileobj=stream, mode="w", format=tarfile.GNU_FORMAT) as archive:
        for path in directories:
            info = tarfile.TarInfo(path)
            info.type, info.mode = tarfile.DIRTYPE, mode | (mode & 0o444) >> 2
            archive.addfile(info)
        for path, content in files.items():
            info = tarfile.TarInfo(path)
            info.size, info.mode = len(content), mode
            archive.addfile(info, io.BytesIO(content))
    return stream.getvalue()


def checked_path(path: str) -> str:
    """The path, if shell scripts can read it from a list with one path per line; ValueError otherwise."""
    if not path or "\n" in path or path != path.strip() or "\\" in path or ".." in path.split("/"):
        raise ValueError(f"writing a file: {path!r} is not a supported path")
    return path


@dataclass(frozen=True, slots=True)
class Recipe:
    """Names of scripts, in order, and their inputs."""

    scripts: tuple[str, ...]
    inputs: Inputs


def recipe(op: ops.Op) -> Recipe:
    """The recipe of this operation."""
    found = _RECIPES.get(type(op))
    if found is None:
        raise TerminalError(f"running {type(op).__name__} on a host: this release does not support it")
    build, *scripts = found
    return Recipe(tuple(scripts), build(op))


def _claim(op: ops.Claim) -> Inputs:
    return Inputs({"cluster": op.cluster_id, "name": op.name, "hostname": op.hostname or "", "ports": ",".join(op.ports)})


def _install_rootfs(op: ops.InstallRootfs) -> Inputs:
    return Inputs({"root": op.root, "parts": op.parts, "keep_parts": op.keep_parts}).put_files(op.files)


def _fetch_parts(op: ops.FetchParts) -> Inputs:
    inputs = Inputs({"server": op.server, "repository": op.repository, "digests": op.digests})
    # Print only errors, and abort connections that hang.
    config = "fail\nsilent\nshow-error\nconnect-timeout = 10\nspeed-limit = 1000\nspeed-time = 60\nretry = 2\n"
    header = ""
    if op.username:
        header = "Authorization: Basic " + base64.b64encode(f"{op.username}:{op.password}".encode()).decode()
        config += f'header = "{header}"\n'
    return inputs.put("in/curlrc", config).put("in/header", header).put("in/fetch_tcp", load("fetch_tcp"))


def _offer_parts(op: ops.OfferParts, values: Mapping[str, Value] | None = None) -> Inputs:
    inputs = Inputs({"address": op.address, "port": op.port, "tree": op.tree, "piece_size": ops.PIECE, **(values or {})})
    return inputs.put("in/token", op.token + "\n").put("in/offer_parts", load("offer_parts"))


def _exchange_parts(op: ops.ExchangeParts) -> Inputs:
    inputs = _offer_parts(op.offer, {"sources": " ".join(map(_word, op.sources)), "reserve": op.reserve})
    lines = "".join(f"{part.part} {part.size} {' '.join(part.digests)}\n" for part in op.parts)
    return inputs.put("in/parts", lines).put("in/exchange_parts", assemble({}, "store", "exchange_parts"))


def _commit_registry(op: ops.CommitRegistry) -> Inputs:
    links = {path: digest if digest.startswith("sha256:") else f"sha256:{digest}" for path, digest in op.links}
    for part in op.parts:
        links[f"docker/registry/v2/repositories/{op.parts_repository}/_layers/sha256/{part}/link"] = f"sha256:{part}"
    archive = tar_of({checked_path(path): digest.encode() for path, digest in links.items()}, 0o644)
    values = {"root": op.root, "blobs": op.blobs, "parts": op.parts, "indexes": tuple(digest for digest, _ in op.indexes)}
    inputs = Inputs(
        {**values, "offered": op.parts_repository, "versions": tuple(version for version, _ in op.versions), "running": op.running}
    )
    for version, paths in op.versions:
        inputs = inputs.put(f"in/{version}", "".join(f"{path}\n" for path in paths))
    for digest, text in op.indexes:
        inputs = inputs.put(f"in/{digest}", text)
    return inputs.put("in/links.tar", archive)


def _write_hosts(op: ops.WriteHosts) -> Inputs:
    block = "".join(f"{_word(address)} {_word(name)}\n" for address, name in op.entries)
    restore = (
        File(f"{HOSTS_COPY}/in/block", block.encode()),
        File(f"{HOSTS_COPY}/restore.sh", f"{load('hosts')}\n{load('restore_hosts')}\n".encode()),
        File(HOSTS_DROP_IN, _HOSTS_DROP_IN, 0o644),
    )
    return Inputs().put("in/block", block).put_files(restore)


def _hold_address(op: ops.HoldAddress) -> Inputs:
    inputs = Inputs({"address": op.address, "unused": op.unused, "unit": f"{ADDRESS_UNIT}.service"})
    if not op.address:
        return inputs.put("in/remove", "".join(f"{path}\n" for path in ADDRESS_FILES)).put_files(())
    script = assemble({"R": "", "address": op.address, "port": op.port}, "etcd", "address", "hold_address")
    files = (File(ADDRESS_FILES[0], script.encode()), File(ADDRESS_FILES[1], _ADDRESS_UNIT, 0o644))
    return inputs.put("in/remove", "").put_files(files)


def _run_script(op: ops.RunScript) -> Inputs:
    return (
        Inputs({"cwd": op.cwd, "joined": op.joined, "hardened": op.hardened, "ports": ",".join(op.ports)})
        .put("in/env", exports(op.env))
        .put("in/command", f"bash {op.text}\n")
    )


def _prepare_registry(op: ops.PrepareRegistry) -> Inputs:
    file = ops.File(op.htpasswd_path, op.htpasswd.rstrip("\n").encode() + b"\n", 0o600)
    return Inputs({"data": op.data, "tree": op.tree}).put_files((file,))


def _pull_images(op: ops.PullImages) -> Inputs:
    values: dict[str, Value] = {"root": op.root, "version": op.version, "role": op.role}
    return Inputs({**values, "images": op.images, "layers": op.layers, "optional": op.optional})


def _generate_csrs(op: ops.GenerateCSRs) -> Inputs:
    return Inputs({"root": op.root}).put("in/config", op.config).put_files(op.authorities)


def _install_certificates(op: ops.InstallCertificates) -> Inputs:
    inputs = Inputs({"server": op.server}).put("in/complete", COMPLETE_AWK)
    inputs.put("in/ca", completion_values(op.ca, "")["ca"])
    rows = []
    for number, (name, pem) in enumerate(sorted(op.certificates.items())):
        rows.append(f"{number} {checked_path(name)}\n")
        content = completion_values(op.ca, pem)["certificate"] if name.endswith(".conf") else pem
        inputs.put(f"in/certificates/{number}", content)
    return inputs.put("in/certificates.list", "".join(rows))


def _kubeadm_init(op: ops.KubeadmInit) -> Inputs:
    name, url = map(_word, op.member) if op.snapshot else ("", "")
    values: dict[str, Value] = {"directory": op.directory, "hardened": op.hardened, "snapshot": op.snapshot, "member": name, "peer": url}
    return Inputs(values).put("in/config", op.config).put_files(op.files)


def _kubeadm_join(op: ops.KubeadmJoin) -> Inputs:
    inputs = Inputs({"role": op.role, "server": op.server, "hardened": op.hardened}).put("in/config", op.config)
    return inputs.put(ops.DISCOVERY_FILE, op.discovery).put("in/remove", "").put_files(op.files)


def _kubeadm_upgrade(op: ops.KubeadmUpgrade) -> Inputs:
    values: dict[str, Value] = {"root": op.root, "version": op.version, "node": op.node, "role": op.role, "first": op.first}
    return Inputs({**values, "parts": op.parts, "patches": op.patches, "images": ()})


def _kubeadm_configure(op: ops.KubeadmConfigure) -> Inputs:
    return Inputs({"root": op.root, "node": op.node, "hardened": op.hardened, "patches": op.patches}).put("in/config", op.config)


def _kubeadm_reset(op: ops.KubeadmReset) -> Inputs:
    return Inputs()


def _put_files(op: ops.PutFiles) -> Inputs:
    for path in op.remove:
        checked_path(path)
    return Inputs().put("in/remove", "".join(f"{path}\n" for path in op.remove)).put_files(op.files)


def _guest(op: ops.Guest) -> Inputs:
    inputs = Inputs({"workdir": op.workdir, "parts": op.parts}).put_files(op.files)
    return _commands(inputs, op.commands, op.env)


def _etcd_member(op: ops.EtcdMember) -> Inputs:
    return Inputs({"action": op.action, "member_id": op.member_id})


def _take_snapshot(op: ops.TakeSnapshot) -> Inputs:
    return Inputs({"version": op.version, "keep": op.keep, "spared": " ".join(map(str, op.spared))})


def _stop_control_plane(op: ops.StopControlPlane) -> Inputs:
    return Inputs({"version": op.version})


def _restore_snapshot(op: ops.RestoreSnapshot) -> Inputs:
    return Inputs({"revision": op.revision})


def _start_etcd_member(op: ops.StartEtcdMember) -> Inputs:
    return Inputs({"members": ",".join(f"{_word(name)}={_word(url)}" for name, url in op.members)})


def _reboot(op: ops.Reboot) -> Inputs:
    return Inputs({"boot_id": op.boot_id})


def _start_units(op: ops.StartUnits) -> Inputs:
    return Inputs({"units": " ".join(map(_word, op.units))})


def _restart_pods(op: ops.RestartPods) -> Inputs:
    return Inputs({"containers": " ".join(map(_word, op.containers))})


def _request_kubelet_certificates(op: ops.RequestKubeletCertificates) -> Inputs:
    return Inputs({"root": op.root}).put("in/config", op.config)


def _install_kubelet_certificates(op: ops.InstallKubeletCertificates) -> Inputs:
    inputs = Inputs().put_files(op.files).put("in/ca", completion_values(op.ca, "")["ca"])
    for name, pem in op.certificates.items():
        inputs.put(f"in/certificates/{checked_path(name)}", pem)
    return inputs


def _connect_kubelet(op: ops.ConnectKubelet) -> Inputs:
    return Inputs({"server": op.server})


def _trust_authorities(op: ops.TrustAuthorities) -> Inputs:
    inputs = Inputs({"containers": "etcd kube-apiserver kube-controller-manager kube-scheduler"}).put_files(op.files)
    return inputs.put("in/ca", completion_values(op.ca, "")["ca"])


def _keep_manifests(op: ops.KeepManifests) -> Inputs:
    return Inputs().put("in/manifests", "".join(f"{digest} {_word(name)}\n" for name, digest in op.manifests))


def _restore_manifests(op: ops.RestoreManifests) -> Inputs:
    return Inputs({"names": " ".join(map(_word, op.names))})


def _clean_host(op: ops.CleanHost) -> Inputs:
    vip = op.env.get("defaultVIP", "")
    values: dict[str, Value] = {
        "root": op.root,
        "hosts_names": " ".join(map(_word, op.hosts_names)),
        "vip_routes": _word(vip) if vip else "",
        "subnets": " ".join(map(_word, op.subnets)),
    }
    return _commands(Inputs(values), tuple(f"bash {text}" for text in op.scripts), op.env)


def _commands(inputs: Inputs, commands: Sequence[str], env: Mapping[str, str]) -> Inputs:
    for number, command in enumerate(commands):
        inputs.put(f"in/commands/{number}", command + "\n")
    return inputs.put("in/env", exports(env))


def _word(value: str) -> str:
    if not value or len(value.split()) != 1 or value != value.strip():
        raise ValueError(f"writing /etc/hosts: {value!r} is not a single word")
    return value


REPEATABLE = (
    ops.FetchParts, ops.OfferParts, ops.ExchangeParts, ops.InstallRootfs, ops.CommitRegistry, ops.PrepareRegistry, ops.PutFiles,
    ops.WriteHosts, ops.HoldAddress, ops.PullImages, ops.GenerateCSRs, ops.InstallCertificates, ops.StartUnits, ops.RestartPods,
    ops.RequestKubeletCertificates, ops.InstallKubeletCertificates, ops.ConnectKubelet, ops.TrustAuthorities,
    ops.KeepManifests, ops.RestoreManifests, ops.TakeSnapshot,
)  # fmt: skip
"""Operations that can safely run twice, so their journal lines need not survive a power loss.
Files, trees and keys are flushed before the job ends, because facts cannot tell whether their content survived. Parts are checked
against their digests instead."""

_RECIPES: dict[type, tuple[Any, ...]] = {
    ops.Claim: (_claim, "ports", "picture", "op_claim"),
    ops.InstallRootfs: (_install_rootfs, "store", "op_install_rootfs"),
    ops.FetchParts: (_fetch_parts, "store", "op_fetch_parts"),
    ops.OfferParts: (_offer_parts, "store", "offers", "op_offer_parts"),
    ops.ExchangeParts: (_exchange_parts, "store", "offers", "op_exchange_parts"),
    ops.CommitRegistry: (_commit_registry, "store", "registry", "op_commit_registry"),
    ops.WriteHosts: (_write_hosts, "hosts", "op_write_hosts"),
    ops.HoldAddress: (_hold_address, "managed", "address", "op_hold_address"),
    ops.RunScript: (_run_script, "ports", "picture", "kubelet", "op_run_script"),
    ops.PrepareRegistry: (_prepare_registry, "op_prepare_registry"),
    ops.PullImages: (_pull_images, "images", "op_pull_images"),
    ops.GenerateCSRs: (_generate_csrs, "op_generate_csrs"),
    ops.InstallCertificates: (_install_certificates, "kubeadm", "op_install_certificates"),
    ops.KubeadmInit: (_kubeadm_init, "kubeadm", "kubelet", "rebuild", "op_kubeadm_init"),
    ops.KubeadmJoin: (_kubeadm_join, "kubeadm", "kubelet", "managed", "op_kubeadm_join"),
    ops.KubeadmUpgrade: (_kubeadm_upgrade, "store", "images", "kubeadm", "op_kubeadm_upgrade"),
    ops.KubeadmConfigure: (_kubeadm_configure, "kubeadm", "kubelet", "op_kubeadm_configure"),
    ops.KubeadmReset: (_kubeadm_reset, "kubeadm", "op_kubeadm_reset"),
    ops.PutFiles: (_put_files, "managed", "op_put_files"),
    ops.Guest: (_guest, "store", "picture", "op_guest"),
    ops.EtcdMember: (_etcd_member, "etcd", "op_etcd_member"),
    ops.TakeSnapshot: (_take_snapshot, "etcd", "snapshot", "op_take_snapshot"),
    ops.StopControlPlane: (_stop_control_plane, "etcd", "restore", "op_stop_control_plane"),
    ops.RestoreSnapshot: (_restore_snapshot, "snapshot", "restore", "op_restore_snapshot"),
    ops.StartEtcdMember: (_start_etcd_member, "restore", "op_start_etcd_member"),
    ops.Reboot: (_reboot, "shutdown", "op_reboot"),
    ops.StartUnits: (_start_units, "op_start_units"),
    ops.RestartPods: (_restart_pods, "etcd", "op_restart_pods"),
    ops.RequestKubeletCertificates: (_request_kubelet_certificates, "op_request_kubelet_certificates"),
    ops.InstallKubeletCertificates: (_install_kubelet_certificates, "kubeadm", "kubelet", "op_install_kubelet_certificates"),
    ops.ConnectKubelet: (_connect_kubelet, "kubelet", "op_connect_kubelet"),
    ops.TrustAuthorities: (_trust_authorities, "etcd", "kubeadm", "op_trust_authorities"),
    ops.KeepManifests: (_keep_manifests, "op_keep_manifests"),
    ops.RestoreManifests: (_restore_manifests, "op_restore_manifests"),
    ops.CleanHost: (_clean_host, "kubeadm", "hosts", "ports", "picture", "op_clean_host"),
}
