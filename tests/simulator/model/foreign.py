"""Clusters that another tool has made, and the operations that adopt, convert and release their hosts."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from dataclasses import replace

import yaml

from sealcluster.core.facts import HostFacts
from sealcluster.core.hosts.inspection import COMPONENTS, Change, ForeignNode, HostInspection
from sealcluster.core.keys.key_files import OWN_FILES
from sealcluster.core.ops import PrepareConversion, RefreshImages, ReleaseHost
from sealcluster.host.forecast import CONTAINERD, KUBELET_FLAGS, Forecast
from simulator.model import certificate_texts, content_ops, data_markers, etc_hosts, kubeadm
from simulator.model.execution import Execution, Failed, simulates
from simulator.model.machine import KUBELET_CONF, MANIFESTS, PKI, Machine
from simulator.model.model import Model
from simulator.model.registry import Registry
from simulator.model.registry_access import MIRRORS
from simulator.model.shell import BINARIES

UNIT = "/etc/systemd/system/kubelet.service.d/10-kubeadm.conf"


def disown(model: Model, cluster_id: str) -> None:
    """Turn a cluster of SealCluster into one of plain kubeadm: no records, no registry, and workers that use the first host."""
    kube = model.kube_of(cluster_id)
    assert kube is not None
    stored = {"apiVersion": "kubeadm.k8s.io/v1beta4", "kind": "ClusterConfiguration", "networking": kube.networks}
    kube.cluster_configuration = yaml.safe_dump(stored)
    kube.serving_bootstrap = False
    model.ledger.ca_certificates.clear()
    machines = [model.machine(node.machine) for node in kube.nodes.values()]
    first = next(machine for machine in machines if machine.files.exists(f"{MANIFESTS}/etcd.yaml"))
    for machine in machines:
        machine.release()
        data_markers.unmark(machine)
        machine.jobs.runs.clear()
        for path in ("/var/lib/sealos", MIRRORS, *(path for path in machine.managed if "encryption" not in path)):
            machine.files.remove(path)
        machine.units.remove("registry")
        machine.managed, machine.manifest_copies, machine.hosts_copy, machine.registry, machine.store = {}, {}, None, Registry(), {}
        server = machine if machine.files.exists(f"{MANIFESTS}/etcd.yaml") else first
        machine.files.force(etc_hosts.PATH, f"{etc_hosts.base(machine.hostname)}{server.address} {kube.domain}\n".encode())
        model.pods.sync(machine, model.now())


def inspect(model: Model, machine: Machine, facts: HostFacts) -> HostInspection:
    """What the script that looks at a host prints."""
    kube, authority = model.control_planes.of(machine), machine.files.sha256(f"{PKI}/ca.crt") or ""
    forecast = Forecast(machine.former_files, (UNIT, CONTAINERD))
    packages = (
        (Change("packages/removal", obstacle=f"{machine.needs_containerd} depends on containerd.io"),) if machine.needs_containerd else ()
    )
    host = HostInspection(facts, authority, changes=(*forecast.changes(), *packages), carried_flags=forecast.carried_flags)
    host = replace(host, cri_drop_ins=forecast.cri_drop_ins(), addresses=forecast.addresses())
    if kube is None or "kube-apiserver.yaml" not in facts.manifests:
        return host
    model.control_planes.sync_nodes(kube, model.now())
    hosts = ((node, model.machine(node.machine)) for node in kube.nodes.values())
    certificates = {name: certificate_texts.read(pem) for name, pem in facts.certificates.items()}
    pods = dict.fromkeys(("etcd", *COMPONENTS), "spec: {}")
    return replace(
        host,
        chains=("ca.crt",) if machine.files.text(f"{PKI}/ca.crt").count("BEGIN CERTIFICATE") > 1 else (),
        keys={path: digest for path in OWN_FILES if (digest := machine.files.sha256(path))},
        api_names=frozenset(certificates["apiserver"]["sans"]),
        certificate_lifetimes=tuple((each["begins"], each["expires"]) for each in certificates.values()),
        manifests=pods,
        rendered=pods,
        nodes=tuple(ForeignNode(n.name, m.address, m.machine_id, n.version, "containerd://1.7.0", n.ready) for n, m in hosts),
        documents={"cluster": kube.cluster_configuration},
        error="" if model.control_planes.api_up(machine, kube, model.now()) else "connection refused",
    )


@simulates(PrepareConversion, seconds=(2.0, 20.0))
async def prepare_conversion(run: Execution, op: PrepareConversion) -> None:
    """Pull from the cluster's registry, and use the control plane's name."""
    machine = run.machine
    kube = run.model.control_planes.of(machine)
    if op.kubelet_flags:
        kept = machine.former_files.get(KUBELET_FLAGS, "").partition("=")[2]
        machine.former_files[KUBELET_FLAGS] = f"KUBELET_KUBEADM_ARGS={kept} {' '.join(op.kubelet_flags)}"
    if op.keep_manifests:
        machine.manifest_copies = {name: machine.files.text(f"{MANIFESTS}/{name}").encode() for name in machine.manifest_copies}
    machine.files.write(f"{MIRRORS}/{op.registry}/hosts.toml", b"")
    await content_ops.refresh_images(run, RefreshImages(op.registry, tuple(image.partition("/")[2] for image in op.images)))
    machine.files.write(KUBELET_CONF, f"server: {op.server}\n".encode(), 0o600)
    if kube is None or not run.model.control_planes.api_at(machine, kube.domain, kube.port, kube, run.now):
        raise Failed(1, "the API server does not answer")


@contextlib.contextmanager
def conversion(run: Execution) -> Iterator[None]:
    """Around the image's script: it replaces the former unit and containerd's settings. After a failure, the former programs are back."""
    machine = run.machine
    if machine.needs_containerd:
        raise Failed(1, "converting the host: its packages cannot be removed")
    programs = {path: machine.files.text(path) for path in (f"/usr/bin/{name}" for name in BINARIES)}
    try:
        yield
        if machine.init_fails:
            raise Failed(1, "init.sh fails")
    except Failed:
        for path, content in programs.items():
            machine.files.force(path, content.encode())
        raise
    machine.former_files = {path: text for path, text in machine.former_files.items() if path not in (UNIT, CONTAINERD)}


@simulates(ReleaseHost, seconds=(0.2, 8.0))
async def release_host(run: Execution, op: ReleaseHost) -> None:
    """Remove SealCluster's directory, perhaps after a reset."""
    if op.reset:
        run.model.removals.judge_reset(run.machine)
        await kubeadm.reset(run)
        run.output = "/usr/bin/kubelet\nnetwork interfaces and rules"
    await run.spend(0.2)
    run.machine.manifest_copies = {}
    run.machine.release()
