"""Operations that replace the certificate authorities of a running cluster, or what its kubelets connect to."""

from __future__ import annotations

from sealcluster.core.ops import (
    ConnectKubelet,
    InstallKubeletCertificates,
    LoadServiceAccountKeys,
    RequestKubeletCertificates,
    RestartPods,
    TrustAuthorities,
)
from simulator.model import certificate_texts
from simulator.model.control_plane import CONTROL_PLANE_MANIFESTS
from simulator.model.execution import Execution, Failed, simulates
from simulator.model.file_ops import drop_new_keys, restart_pods
from simulator.model.machine import KUBELET_AUTHORITY, KUBELET_CERTIFICATE, KUBELET_CONF, PKI

KUBELET_KEYS = "/var/lib/sealcluster/kubelet-requests"


@simulates(RequestKubeletCertificates, seconds=(0.5, 3.0))
async def request_kubelet_certificates(run: Execution, op: RequestKubeletCertificates) -> None:
    """Create keys and return requests."""
    if not run.machine.files.exists(f"{op.root}/bin/kubeadm") and not run.machine.files.exists("/usr/bin/kubeadm"):
        raise Failed(127, f"{op.root}/bin/kubeadm: No such file or directory")
    await run.spend(1.0)
    run.machine.files.write(KUBELET_KEYS, b"keys", 0o600)
    run.output = "".join(f"== {name}\n{certificate_texts.write('CERTIFICATE REQUEST', key=name)}" for name in ("client", "server"))


@simulates(InstallKubeletCertificates, seconds=(1.0, 5.0))
async def install_kubelet_certificates(run: Execution, op: InstallKubeletCertificates) -> None:
    """Install certificates for the new keys and restart kubelet."""
    machine, kube = run.machine, run.model.control_planes.of(run.machine)
    if kube is None or not machine.files.exists(KUBELET_KEYS):
        raise Failed(66, "installing the kubelet's certificates: their keys are not on the host")
    await run.spend(0.5)
    run.model.control_planes.by_ca[op.ca] = kube
    machine.files.write(KUBELET_CERTIFICATE, op.certificates["client"].encode(), 0o600)
    for file in op.files:
        machine.files.write(file.path, file.content, file.mode)
    machine.files.write(KUBELET_AUTHORITY, op.ca.encode())
    machine.units.stop("kubelet", run.now)
    await run.spend(0.5)
    machine.units.start("kubelet", run.now)
    machine.files.remove(KUBELET_KEYS)


@simulates(ConnectKubelet, seconds=(1.0, 5.0))
async def connect_kubelet(run: Execution, op: ConnectKubelet) -> None:
    """Change the URL of the API that kubelet uses, and restart it."""
    run.machine.files.write(KUBELET_CONF, f"server: {op.server}\n".encode(), 0o600)
    run.machine.units.stop("kubelet", run.now)
    await run.spend(0.5)
    run.machine.units.start("kubelet", run.now)


def _is_custom(ca: str) -> bool:
    return ca.startswith("-----BEGIN") and "chain" in certificate_texts.read(ca)


@simulates(TrustAuthorities, seconds=(5.0, 30.0))
async def trust_authorities(run: Execution, op: TrustAuthorities) -> None:
    """Change a control-plane host to other CAs."""
    machine, kube = run.machine, run.model.control_planes.of(run.machine)
    if kube is None:
        raise Failed(1, f"{PKI}/ca.crt: No such file or directory")
    if _is_custom(machine.files.text(f"{PKI}/ca.crt")) and not _is_custom(op.ca):
        run.model.violate(f"{machine.name}: the user's CA is replaced with one that SealCluster has made")
    await run.spend(0.2)
    run.model.control_planes.by_ca[op.ca] = kube
    for file in op.files:
        machine.files.write(file.path, file.content, file.mode)
    machine.files.write(KUBELET_AUTHORITY, op.ca.encode())
    kube.ca = op.ca
    await restart_pods(run, RestartPods(tuple(sorted(name.removesuffix(".yaml") for name in CONTROL_PLANE_MANIFESTS))))
    drop_new_keys(run)


@simulates(LoadServiceAccountKeys, seconds=(5.0, 30.0))
async def load_service_account_keys(run: Execution, op: LoadServiceAccountKeys) -> None:
    """Write the keys, and restart what reads them."""
    for file in op.files:
        run.machine.files.write(file.path, file.content, file.mode)
    await restart_pods(run, RestartPods(("kube-apiserver", "kube-controller-manager")))
