"""Snapshots of etcd on a machine's disk, and a restore from one."""

from __future__ import annotations

import copy
import hashlib

from sealcluster.core.facts import Snapshot
from sealcluster.core.ops import RestoreSnapshot, StartEtcdMember, StopControlPlane, TakeSnapshot
from simulator.fake_store import content_of
from simulator.model.control_plane import CONTROL_PLANE_MANIFESTS, version_in
from simulator.model.etcd import EtcdCluster
from simulator.model.execution import Execution, Failed, simulates
from simulator.model.machine import ETCD_DATA, MANIFESTS

WRITES_PER_SECOND = 10
CONTENT = ("nodes", "tokens", "guests", "cni", "configured", "version", "settings", "writes")
"""Attributes of a cluster that are in its etcd."""


@simulates(TakeSnapshot, seconds=(1.0, 60.0))
async def take_snapshot(run: Execution, op: TakeSnapshot) -> None:
    """Save a snapshot and prove it. Older ones are deleted only after a success."""
    machine, planes = run.machine, run.world.control_planes
    kube = planes.of(machine)
    if kube is None or not planes.etcd_healthy(machine, kube, run.now):
        raise Failed(69, "taking a snapshot of etcd: etcd does not run on this host")
    if machine.files.full:
        raise Failed(73, "taking a snapshot of etcd: a tenth of the disk must stay free for etcd")
    taken = run.now
    content = {name: copy.deepcopy(getattr(kube, name)) for name in CONTENT}
    await run.spend(1.0)
    if machine.damages_snapshots:
        raise Failed(1, "taking a snapshot of etcd: the snapshot is damaged: database is invalid")
    number = machine.snapshots[0].number + 1 if machine.snapshots else 1
    snapshot = Snapshot(number, taken + machine.skew, int(taken * WRITES_PER_SECOND), 1 << 20, op.version)
    known = (snapshot, *machine.snapshots)
    machine.snapshots = tuple(s for place, s in enumerate(known) if place < op.keep or s.number in op.spared)
    machine.snapshot_contents[snapshot.revision] = content
    run.world.snapshots[hashlib.sha256(content_of(snapshot)).hexdigest()] = content


@simulates(StopControlPlane, seconds=(1.0, 40.0))
async def stop_control_plane(run: Execution, op: StopControlPlane) -> None:
    """Move the manifests aside, or those of an earlier version. The kubelet then ends the pods."""
    machine = run.machine
    if op.version and version_in(machine.manifest_copies["kube-apiserver.yaml"].decode()) != op.version:
        if op.version not in machine.previous_manifests:
            run.world.violate(f"{machine.name}: it has no static pods of {op.version}")
            raise Failed(1, f"stopping the control plane: restoring the static pods of {op.version} failed")
        machine.manifest_copies, machine.healthy_manifests = dict(machine.previous_manifests[op.version]), {}
    for name in sorted(CONTROL_PLANE_MANIFESTS):
        running = None if op.version else machine.files.read(f"{MANIFESTS}/{name}") or machine.aside.get(name)
        content = running or machine.manifest_copies[name]
        machine.aside[name] = content
        machine.files.remove(f"{MANIFESTS}/{name}")
        await run.spend(0.2)
    run.world.pods.sync(machine, run.now)
    if not machine.units.active("kubelet"):
        run.world.pods.kill(machine)
    await run.spend(0.2)


@simulates(RestoreSnapshot, seconds=(1.0, 60.0))
async def restore_snapshot(run: Execution, op: RestoreSnapshot) -> None:
    """Make a new etcd cluster with one member. It is a violation if another member of the old one still runs."""
    machine, planes = run.machine, run.world.control_planes
    kube = planes.of(machine)
    content = machine.snapshot_contents.get(op.revision)
    if kube is None or content is None:
        raise Failed(66, f"restoring the snapshot with revision {op.revision}: this host has no such snapshot")
    await run.spend(1.0)
    old = [m.name for m in kube.etcd.members.values() if run.world.control_planes.etcd_runs(run.world.machine(m.machine), m, run.now)]
    if machine.aside:
        if old:
            run.world.violate(f"{machine.name}: etcd is restored while it runs on {', '.join(old)}")
        own = kube.etcd.members.get(planes.member_of(machine) or "")
        for name, value in content.items():
            setattr(kube, name, copy.deepcopy(value))
        kube.etcd = EtcdCluster(hashlib.sha256(run.job.digest.encode()).hexdigest()[:16], kube.etcd.alive)
        name = own.name if own is not None else machine.owner.name if machine.owner else ""
        member = kube.etcd.found(name, f"https://{machine.address}:2380", machine.name)
        machine.files.write(ETCD_DATA, f"{kube.etcd.id}/{member.id}".encode())
    _start_pods(run)


@simulates(StartEtcdMember, seconds=(0.2, 2.0))
async def start_member(run: Execution, op: StartEtcdMember) -> None:
    """Start etcd as a new member."""
    machine = run.machine
    kube = run.world.control_planes.of(machine)
    url = f"https://{machine.address}:2380"
    known = {m.peer_url: m for m in kube.etcd.members.values()} if kube is not None else {}
    if kube is None or url not in known or {peer for _, peer in op.members} != set(known):
        raise Failed(1, "etcd: error validating peerURLs: member count is unequal")
    member = known[url]
    await run.spend(1.0)
    if machine.aside:
        machine.files.write(ETCD_DATA, f"{kube.etcd.id}/{member.id}".encode())
        machine.aside["etcd.yaml"] = machine.manifest_copies["etcd.yaml"] = f"# cluster {kube.etcd.id}\n".encode()
        machine.healthy_manifests.pop("etcd.yaml", None)
        member.name, member.started = machine.owner.name if machine.owner else "", True
    _start_pods(run)


def _start_pods(run: Execution) -> None:
    for name, content in run.machine.aside.items():
        run.machine.files.write(f"{MANIFESTS}/{name}", content, 0o600)
    run.machine.aside.clear()
