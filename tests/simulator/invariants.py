"""Invariants that must hold at every report and at the end of a run. They are checked against the model, never against the engine's own claims."""

from __future__ import annotations

from collections.abc import Container, Iterator, Mapping
from itertools import pairwise
from typing import Any

from sealcluster.api import SealClusterSpec
from sealcluster.core.images.resolved import version_numbers
from sealcluster.core.objects import ObjectId
from sealcluster.core.rotation.authorities import in_use
from sealcluster.core.versions.upgrade_path import MAX_KUBELET_SKEW
from sealcluster.engine.executor import FENCE
from sealcluster.rules.hosts.distribute_rootfs import PREPARE_JOB
from sealcluster.rules.repair.image_drift import FILES_JOB, KERNEL_JOB
from sealcluster.status.report import Report
from simulator.former_images import lost_images
from simulator.lost_volumes import unnamed_losses
from simulator.model import etc_hosts
from simulator.model.control_plane import api_server_version, kubelet_version, version_in
from simulator.model.kube import ModelNode
from simulator.model.machine import MANIFESTS, PKI, Machine
from simulator.model.model import Model
from simulator.model.objects import StoredObject
from simulator.registry_trust import broken_trust
from simulator.simulation import Simulation
from simulator.tokens import refused_tokens

OPTIONAL_STEPS = frozenset({FENCE, PREPARE_JOB, FILES_JOB, KERNEL_JOB})
"""Whether these run depends on timing: a host unpacks its update in advance only if it has to wait for its turn, and an update repairs drift too."""

TIME_TO_NOTICE = 90.0
"""Seconds within which a fault of the pod network must end Ready."""


def _false_claims(sim: Simulation, report: Report) -> list[str]:
    """Reasons why this report must not say Ready."""
    if not report.ready:
        return []
    published = sim.management.kubeconfig is not None
    asked_off = [host.name for host in report.view.desired_hosts if host.outage is not None and host.outage.drains]
    return false_ready_claims(sim.model, report.view.spec, report.view.state.cluster_id, published=published, asked_off=asked_off)


def false_ready_claims(
    model: Model, spec: SealClusterSpec, cluster_id: str, *, published: bool, asked_off: Container[str] = ()
) -> list[str]:
    """Reasons why this cluster is not Ready. `published`: a kubeconfig is stored.

    A host in maintenance needs no Node, and neither does one that a person has had switched off (`asked_off`).
    """
    kube = model.kube_of(cluster_id)
    if kube is None:
        return ["Ready although no cluster was ever initialised"]
    model.control_planes.sync_nodes(kube, model.now())
    found = []
    control_planes = {str(h.name) for h in spec.control_plane()}
    names = {str(h.name) for h in spec.hosts if not (h.maintenance or h.name in asked_off) or h.name in kube.nodes}
    voters = {m.name for m in kube.etcd.voters()}
    if voters != control_planes:
        found.append(f"Ready although etcd's voters are {sorted(voters)} and the masters are {sorted(control_planes)}")
    if set(kube.nodes) != names:
        found.append(f"Ready although the nodes are {sorted(kube.nodes)}, not {sorted(names)}")
    if not kube.cni:
        found.append("Ready although the network application was never applied")
    if not published:
        found.append("Ready although no kubeconfig is published")
    return found


def broken_pod_network(sim: Simulation, report: Report) -> str:
    """Return why pods of some hosts do not reach each other although this report says Ready; empty if they do, or it cannot know yet.

    What SealCluster itself has caused counts at once. Faults from outside count once it has had the time to find them. Of another
    network than the built-in one, silence proves nothing, so that is not checked.
    """
    kube, pods = sim.model.kube_of(report.view.state.cluster_id), sim.model.control_planes.pod_network
    if not report.ready or kube is None or not report.view.network.built_in:
        sim.pods_apart_since = None
        return ""
    now = sim.model.now()
    nodes = [kube.nodes[h.name] for h in report.view.desired_hosts if not h.set_aside and h.name in kube.nodes]
    for node in nodes:
        agent, machine = pods.agents.get(node.machine), sim.model.machine(node.machine)
        observed = report.view.hosts[node.name].facts
        is_known = observed is not None and observed.boot_id == machine.boot_id and machine.address in observed.addresses
        if is_known and machine.powered and len(nodes) > 1 and (agent is None or not pods.is_set_up(node, now)):
            return f"Ready although the pod network is not set up on {node.name}"

    def are_apart(one: ModelNode, other: ModelNode) -> bool:
        return not pods.works_between(one, other, now) or not pods.not_forwarding.isdisjoint((one.machine, other.machine))

    apart = next(((a.name, b.name) for a, b in pairwise(nodes) if are_apart(a, b)), None)
    sim.pods_apart_since = (sim.pods_apart_since or now) if apart else None
    if apart and sim.pods_apart_since and now - sim.pods_apart_since > TIME_TO_NOTICE * sim.pace.factor():
        return f"Ready although pods of {apart[0]} and {apart[1]} have not reached each other for {TIME_TO_NOTICE:.0f} s"
    return ""


def mistaken_resets(sim: Simulation) -> list[str]:
    """Machines that are being cleaned although the spec wants them, under a name that another machine holds."""
    owned = {machine.owner.name: machine for machine in sim.model.machines.values() if machine.owner is not None}
    if sim.desired is None or sim.desired.deleting:
        return []
    addresses = {host.name: host.address for host in sim.desired.spec.hosts}
    dropped = (machine for name, machine in owned.items() if name not in addresses)
    cleaned = {machine.address: machine for machine in dropped if any(run.key[0] == "clean" for run in machine.jobs.running())}
    mistaken = ((name, cleaned[address]) for name, address in addresses.items() if name in owned and address in cleaned)
    return [f"{machine.name} is cleaned although the spec lists it as {name}, which it cannot become" for name, machine in mistaken]


def retired_keys_in_use(sim: Simulation, report: Report) -> Iterator[str]:
    """Yield the reverted machines that have old keys, although this report has seen their boot and says Ready."""
    kube, pki = sim.model.kube_of(report.view.state.cluster_id), sim.management.pki
    if kube is None or pki is None or not report.ready:
        return
    for name in sorted(kube.reverted & report.view.hosts.keys()):
        machine, host = sim.model.machine(name), report.view.hosts[name]
        is_seen = machine.powered and host.facts is not None and host.facts.boot_id == machine.boot_id
        if not is_seen or host.set_aside:
            continue
        kube.reverted.remove(name)
        has_old_ca = in_use(pki.ca)[0] not in machine.files.text(f"{PKI}/ca.crt")
        if has_old_ca or machine.files.text(f"{PKI}/sa.key") not in ("", pki.sa[1]):
            yield f"Ready although {name} has retired keys"


def check(sim: Simulation, report: Report) -> None:
    """Check one report. Records each broken invariant as a violation."""
    if broken := broken_pod_network(sim, report):
        sim.model.violate(broken)
    for claim in (*_false_claims(sim, report), *retired_keys_in_use(sim, report)):
        sim.model.violate(claim)
    for loss in {*lost_images(sim), *mistaken_resets(sim), *broken_trust(sim, report)}.difference(sim.model.ledger.violations):
        sim.model.violate(loss)
    for silence in set(unnamed_losses(sim, report)).difference(sim.model.ledger.violations):
        sim.model.violate(silence)
    for refusal in refused_tokens(sim.model, report.view.state.cluster_id, ready=report.ready):
        sim.model.violate(refusal)
    for outage in sim.workloads.applications.outages(report) if sim.workloads.applications else ():
        sim.model.violate(outage)
    check_versions(sim.model, report.view.state.cluster_id)
    owners: dict[str, set[str]] = {}
    for machine in sim.model.machines.values():
        if machine.owner is not None:
            owners.setdefault(machine.owner.name, set()).add(machine.owner.cluster_id)
    for name, ids in owners.items():
        if len(ids) > 1:
            sim.model.violate(f"host {name} is in two clusters: {sorted(ids)}")


def check_versions(model: Model, cluster_id: str) -> None:
    """Kubernetes' rules for versions. Kubelets of control-plane hosts may be newer than the API servers of others: kubeadm's own order of steps."""
    kube = model.kube_of(cluster_id)
    machines = [(node, model.machine(node.machine)) for node in kube.nodes.values()] if kube is not None else []
    servers = sorted({version_numbers(v)[1] for _, machine in machines if (v := api_server_version(machine))})
    if servers and servers[-1] - servers[0] > 1:
        model.violate(f"API servers of the minor versions {servers} side by side")
    for node, machine in machines:
        kubelet = version_numbers(kubelet_version(machine))
        control_plane = node.control_plane or bool(api_server_version(machine))  # a join labels the Node at its end
        if not servers or not kubelet:
            continue
        # The kubelet of a control-plane host talks only to its own API server, which a restore may have stopped.
        stopped = version_numbers(version_in(machine.aside.get("kube-apiserver.yaml", b"").decode()))[1:2]
        newest = max((servers[-1], *stopped)) if control_plane else servers[0]
        if not servers[-1] - MAX_KUBELET_SKEW <= kubelet[1] <= newest:
            model.violate(f"{machine.name}: a kubelet of minor version {kubelet[1]} beside API servers of {servers}")


def violations(sim: Simulation) -> list[str]:
    """All violations, and invariants that are broken at the end of the run."""
    found = model_violations(sim.model)
    if sim.desired is not None and sim.desired.deleting and sim.operators[-1].finished:
        found += [f"{m.name} is not clean: {', '.join(m.leftovers())}" for m in sim.model.machines.values() if m.leftovers()]
        found += [f"{m.name} still belongs to {m.owner.cluster_id}" for m in sim.model.machines.values() if m.owner is not None]
        if sim.management.state is not None or sim.management.pki is not None:
            found.append("the deletion is complete although state or PKI are still stored")
    return list(dict.fromkeys(found))


def model_violations(model: Model) -> list[str]:
    """All violations in this model."""
    found = list(model.ledger.violations)
    for cluster, count in model.ledger.init_successes.items():
        if count != 1:
            found.append(f"kubeadm init succeeded {count} times for cluster {cluster}")
    for cluster, authorities in model.ledger.ca_certificates.items():
        known = {ca for ca, kube in model.control_planes.by_ca.items() if kube.owner == cluster}
        if len(authorities - known) > 1 or (known and authorities - known):
            found.append(f"cluster {cluster} had {len(authorities)} certificate authorities on its machines")
    return found


def end_state(sim: Simulation) -> dict[str, Any]:
    """Final state for comparisons, without values that differ between runs (keys, IDs, times)."""
    return {
        **model_state(sim.model, sim.state_id() if sim.management.state is not None else ""),  # a deleted cluster has no nodes to compare
        "inventory": sorted(sim.management.history[-1].inventory) if sim.management.state else [],
        "guests": sorted(sim.management.history[-1].guests) if sim.management.state else [],
        "records": (sim.management.state is not None, sim.management.pki is not None, sim.management.kubeconfig is not None),
    }


def model_state(model: Model, cluster_id: str) -> dict[str, Any]:
    """Actual state of the machines and of this cluster."""
    kube = model.kube_of(cluster_id)
    if kube is not None:
        model.control_planes.sync_nodes(kube, model.now())
    return {
        "machines": {name: _machine(machine) for name, machine in sorted(model.machines.items())},
        "addresses": held_addresses(model),
        "nodes": {
            n.name: (n.control_plane, n.ready, n.unschedulable, tuple(sorted(n.labels.items())), tuple(sorted(n.taints)))
            for n in (kube.nodes.values() if kube else ())
        },
        "voters": sorted(m.name for m in kube.etcd.voters()) if kube else [],
        "learners": len(kube.etcd.members) - len(kube.etcd.voters()) if kube else 0,
        "applications": sorted(kube.guests) if kube else [],
        "objects": _objects(kube.objects) if kube else {},
    }


def _objects(objects: Mapping[ObjectId, StoredObject]) -> dict[str, Any]:
    """The applied objects without their metadata. Helm's records count attempts, and an inventory's digest has a random salt."""
    bodies = {str(key): stored.body for key, stored in objects.items() if not key.name.startswith("sh.helm.release.")}
    return {name: (body.get("spec"), {**body.get("data", {}), "digest": ""}) for name, body in bodies.items()}


def held_addresses(model: Model) -> list[str]:
    """Addresses of control planes, once for each machine that has one."""
    return sorted(filter(None, (model.control_planes.held_address(m, model.now()) for m in model.machines.values())))


def _content(machine: Machine, path: str, digest: str) -> str:
    """The digest, or "secret" for files that only root may read: those hold random passwords."""
    entry = machine.files.entries.get(path)
    return "secret" if entry is not None and entry.mode == 0o600 else digest


def _machine(machine: Machine) -> dict[str, Any]:
    return {
        "owner": machine.owner.name if machine.owner else None,
        "boots": machine.boots,
        "units": {name: unit.state for name, unit in sorted(machine.units.table.items())},
        "manifests": sorted(machine.files.names(MANIFESTS)),
        "managed": {path: _content(machine, path, digest) for path, digest in sorted(machine.managed.items())},
        "drift": sorted(p for p, f in machine.managed_files().items() if f.actual != f.recorded),
        "hosts": etc_hosts.block(machine.hosts_text),
        "images": sorted(machine.images),
        "done": sorted(e.step for e in machine.journal.values() if e.state == "done" and e.step not in OPTIONAL_STEPS),
        "failed": sorted(e.step for e in machine.journal.values() if e.state != "done"),
        "trees": {root: (sorted(t.links), {r: len(b) for r, b in t.repositories.items()}) for root, t in machine.registry.trees.items()},
    }
