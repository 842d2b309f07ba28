"""The automated checks of the CIS Kubernetes benchmark 1.12, as our own assertions about the finished files of a host.

One command per host reads everything. The numbers are the benchmark's.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

import yaml

KUBERNETES = "/etc/kubernetes"
MANIFESTS, PKI = f"{KUBERNETES}/manifests", f"{KUBERNETES}/pki"
ETCD_DATA = "/var/lib/etcd"
KUBELET_CONFIG, KUBELET_UNIT = "/var/lib/kubelet/config.yaml", "/etc/systemd/system/kubelet.service.d/10-kubeadm.conf"

READ = f"""
stat -c '%n %a %U:%G' {ETCD_DATA} {KUBELET_CONFIG} {KUBELET_UNIT} 2>/dev/null
find {KUBERNETES} -printf '%p %m %u:%g\\n'
for file in {MANIFESTS}/*.yaml {KUBELET_CONFIG}; do [ ! -f "$file" ] || {{ printf '\\n--- # %s\\n' "$file" && cat "$file"; }}; done
"""

Flags = dict[str, str]
Check = tuple[str, bool]


class HostFiles:
    """Permissions, owners and documents of one host."""

    def __init__(self, text: str) -> None:
        listed, *documents = text.split("\n--- # ")
        self.owners = {path: (int(mode, 8), owner) for path, mode, owner in map(str.split, listed.splitlines()) if path}
        self.documents: dict[str, Any] = {}
        for document in documents:
            path, _, content = document.partition("\n")
            self.documents[path] = yaml.safe_load(content)

    def private(self, path: str, mode: int = 0o600) -> bool:
        """True if the file grants no more than `mode`."""
        return path in self.owners and self.owners[path][0] & ~mode == 0

    def owned(self, path: str, owner: str = "root:root") -> bool:
        return path in self.owners and self.owners[path][1] == owner

    def flags(self, pod: str) -> Flags:
        """Flags of a static pod."""
        words = self.documents[f"{MANIFESTS}/{pod}.yaml"]["spec"]["containers"][0]["command"]
        return {name.removeprefix("--"): value for name, _, value in (word.partition("=") for word in words[1:])}


def failed_checks(machine: Any, *, control_plane: bool) -> list[str]:
    """Returns the numbers of the checks that this host fails."""
    files = HostFiles(machine.exec(READ).stdout.decode())
    groups: list[Callable[[HostFiles], Iterator[Check]]] = [kubelet]
    if control_plane:
        groups += [control_plane_files, api_server, controller_manager_and_scheduler, etcd]
    return [number for group in groups for number, holds in group(files) if not holds]


def control_plane_files(files: HostFiles) -> Iterator[Check]:
    pods = ("kube-apiserver", "kube-controller-manager", "kube-scheduler", "etcd")
    for number, pod in zip((1, 3, 5, 7), pods, strict=True):
        yield f"1.1.{number}", files.private(f"{MANIFESTS}/{pod}.yaml")
        yield f"1.1.{number + 1}", files.owned(f"{MANIFESTS}/{pod}.yaml")
    yield "1.1.11", files.private(ETCD_DATA, 0o700)
    yield "1.1.12", files.owned(ETCD_DATA, "etcd:etcd")
    admins = [path for path in files.owners if path.endswith("admin.conf")]  # the first host has super-admin.conf too
    for number, paths in ((13, admins), (15, [f"{KUBERNETES}/scheduler.conf"]), (17, [f"{KUBERNETES}/controller-manager.conf"])):
        yield f"1.1.{number}", all(map(files.private, paths))
        yield f"1.1.{number + 1}", all(map(files.owned, paths))
    yield "1.1.19", all(files.owned(path) for path in files.owners if path.startswith(PKI))


def api_server(files: HostFiles) -> Iterator[Check]:
    flags = files.flags("kube-apiserver")
    modes = flags["authorization-mode"].split(",")
    on, off = (flags.get(f"{word}-admission-plugins", "").split(",") for word in ("enable", "disable"))
    yield "1.2.2", "token-auth-file" not in flags
    yield "1.2.4", {"kubelet-client-certificate", "kubelet-client-key"} <= flags.keys()
    yield "1.2.5", flags.get("kubelet-certificate-authority") == f"{PKI}/ca.crt"
    yield "1.2.6", "AlwaysAllow" not in modes
    yield "1.2.7", "Node" in modes
    yield "1.2.8", "RBAC" in modes
    yield "1.2.10", "AlwaysAdmit" not in on
    yield "1.2.12", "ServiceAccount" not in off
    yield "1.2.13", "NamespaceLifecycle" not in off
    yield "1.2.14", "NodeRestriction" in on
    yield "1.2.15", flags.get("profiling") == "false"
    yield "1.2.16", bool(flags.get("audit-log-path"))
    for number, name, least in ((17, "maxage", 30), (18, "maxbackup", 10), (19, "maxsize", 100)):
        yield f"1.2.{number}", int(flags.get(f"audit-log-{name}", 0)) >= least
    yield "1.2.21", flags.get("service-account-lookup", "true") == "true"
    yield "1.2.22", bool(flags.get("service-account-key-file"))
    yield "1.2.23", {"etcd-certfile", "etcd-keyfile"} <= flags.keys()
    yield "1.2.24", {"tls-cert-file", "tls-private-key-file"} <= flags.keys()
    yield "1.2.25", bool(flags.get("client-ca-file"))
    yield "1.2.26", bool(flags.get("etcd-cafile"))
    yield "1.2.30", flags.get("service-account-extend-token-expiration") == "false"


def controller_manager_and_scheduler(files: HostFiles) -> Iterator[Check]:
    manager, scheduler = files.flags("kube-controller-manager"), files.flags("kube-scheduler")
    yield "1.3.2", manager.get("profiling") == "false"
    yield "1.3.3", manager.get("use-service-account-credentials") == "true"
    yield "1.3.4", bool(manager.get("service-account-private-key-file"))
    yield "1.3.5", bool(manager.get("root-ca-file"))
    yield "1.3.6", "RotateKubeletServerCertificate=false" not in manager.get("feature-gates", "")
    yield "1.3.7", manager.get("bind-address", "127.0.0.1") == "127.0.0.1"
    yield "1.4.1", scheduler.get("profiling") == "false"
    yield "1.4.2", scheduler.get("bind-address", "127.0.0.1") == "127.0.0.1"


def etcd(files: HostFiles) -> Iterator[Check]:
    flags = files.flags("etcd")
    yield "2.1", {"cert-file", "key-file"} <= flags.keys()
    yield "2.2", flags.get("client-cert-auth") == "true"
    yield "2.3", flags.get("auto-tls", "false") == "false"
    yield "2.4", {"peer-cert-file", "peer-key-file"} <= flags.keys()
    yield "2.5", flags.get("peer-client-cert-auth") == "true"
    yield "2.6", flags.get("peer-auto-tls", "false") == "false"


def kubelet(files: HostFiles) -> Iterator[Check]:
    config = files.documents[KUBELET_CONFIG]
    for number, path in ((1, KUBELET_UNIT), (5, f"{KUBERNETES}/kubelet.conf"), (9, KUBELET_CONFIG)):
        yield f"4.1.{number}", files.private(path)
        yield f"4.1.{number + 1}", files.owned(path)
    yield "4.2.1", config["authentication"]["anonymous"]["enabled"] is False
    yield "4.2.2", config["authorization"]["mode"] != "AlwaysAllow"
    yield "4.2.3", bool(config["authentication"]["x509"]["clientCAFile"])
    yield "4.2.6", config.get("makeIPTablesUtilChains", True) is True
    yield "4.2.10", config.get("rotateCertificates", True) is True
