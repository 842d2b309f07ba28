"""Snapshots of etcd on a machine's disk, and a restore from one."""

from __future__ import annotations

import asyncio
import copy
import hashlib
import re
from typing import Any

from sealcluster.core.etcd.data_identity import DataMark
from sealcluster.core.etcd.retention import surplus
from sealcluster.core.facts import Snapshot
from sealcluster.core.images.resolved import version_numbers
from sealcluster.core.ops import (
    AdmitWrites,
    ClearSpaceAlarm,
    CompareMembers,
    DefragmentEtcd,
    DeleteBackups,
    PrepareRestore,
    RefreshConfiguration,
    RestoreSnapshot,
    ResumeControlPlane,
    StartEtcdMember,
    StopControlPlane,
    TakeSnapshot,
)
from simulator.fake_store import content_of
from simulator.model import api_server_files, configs, etcd_tuning
from simulator.model.content_ops import read_parts
from simulator.model.control_plane import CONTROL_PLANE_MANIFESTS, version_in
from simulator.model.etcd import EtcdCluster, Member
from simulator.model.execution import Execution, Failed, simulates
from simulator.model.kube import ModelKube
from simulator.model.machine import ETCD_DATA, MANIFESTS
from simulator.model.restart_ops import ON_TRIAL

CONTENT = (
    "nodes",
    "tokens",
    "guests",
    "objects",
    "cni",
    "network_deleted",
    "configured",
    "version",
    "settings",
    "api_server_files",
    "writes",
    "encrypted_at",
    "token_secrets",
    "admins_bound",
)
"""Attributes of a cluster that are in its etcd."""
SPACE = "space"
"""The key under which a copy of the database has its `Space`, beside those attributes."""


@simulates(TakeSnapshot, seconds=(1.0, 60.0))
async def take_snapshot(run: Execution, op: TakeSnapshot) -> None:
    """Save a snapshot and prove it. Older ones are deleted only after a success."""
    machine, planes = run.machine, run.model.control_planes
    kube = planes.of(machine)
    if kube is None or not planes.etcd_healthy(machine, kube, run.now):
        raise Failed(69, "taking a snapshot of etcd: etcd does not run on this host")
    if not op.urgent:
        _compare_members(run)
    if (disk := machine.disks()["/var/lib"]).free < disk.total / 10:
        raise Failed(73, "taking a snapshot of etcd: a tenth of the disk must stay free for etcd")
    taken = run.now
    mark = planes.etcd_of(machine, kube).mark(taken)
    _check_data(run, op, mark)
    content = _copy_of_database(run, kube)
    await run.spend(1.0)
    if machine.damages_snapshots:
        raise Failed(1, "taking a snapshot of etcd: the snapshot is damaged: database is invalid")
    number = machine.snapshots[0].number + 1 if machine.snapshots else 1
    snapshot = Snapshot(number, taken + machine.skew, mark.revision, 1 << 20, op.version)
    if op.data_uid:
        machine.last_good_snapshots = frozenset()
    spared = machine.last_good_snapshots.union(op.spared)
    known = (snapshot, *machine.snapshots)
    disk = machine.disks()["/var/lib"]
    spare = (disk.free - max(op.reserve_mib, disk.total * 0.15)) * 2**20
    gone = surplus(known, op.keep, [each for each in known if each.number in spared], spare)
    machine.snapshots = tuple(each for each in known if each not in gone)
    machine.snapshot_uids[snapshot.revision] = mark.uid
    machine.snapshot_contents[snapshot.revision] = content
    run.model.snapshots[hashlib.sha256(content_of(snapshot)).hexdigest()] = content


@simulates(DeleteBackups, seconds=(0.0, 10.0))
async def delete_backups(run: Execution, op: DeleteBackups) -> None:
    """Delete these backups."""
    for file in op.files:
        run.machine.backups.pop(file, None)


def _check_data(run: Execution, op: TakeSnapshot, mark: DataMark) -> None:
    """Fail if the member lacks the data that the job expects, or else those of the machine's snapshots."""
    machine = run.machine
    lost = Failed(65, "taking a snapshot of etcd: etcd has lost its data")
    if op.data_uid:
        if mark.uid != op.data_uid or mark.revision < op.least_revision:
            raise lost
        if run.model.control_planes.stray_on(machine) is not None:
            run.model.violate(f"{machine.name}: a snapshot is taken of an etcd that has lost its data")
    elif machine.snapshots:
        same = [each for each in machine.snapshots if machine.snapshot_uids.get(each.revision, mark.uid) == mark.uid]
        if not same or mark.revision < same[0].revision:
            machine.last_good_snapshots |= {(same or machine.snapshots)[0].number}
            raise lost


def _compare_members(run: Execution) -> None:
    """Fail if most members have other data than this one, now or at an earlier comparison."""
    etcd, member = _answering_member(run, "taking a snapshot of etcd")
    voters = etcd.voters()
    if member.diverged and 2 * sum(etcd.alive(other) and not other.diverged for other in voters) > len(voters):
        words = f"etcd has other data than most members: its hash at revision {etcd.revision} is 1, theirs is 2"
        run.machine.etcd_divergence = f"{member.id} {words}"
    blamed, _, words = run.machine.etcd_divergence.partition(" ")
    if blamed == member.id and len(voters) > 2:
        raise Failed(65, f"taking a snapshot of etcd: {words}")


@simulates(CompareMembers, seconds=(0.3, 5.0))
async def compare_members(run: Execution, op: CompareMembers) -> None:
    """Compare the hashes of the other voters."""
    await run.spend(1.0)
    require_equal_voters(run, op.member_id)


def require_equal_voters(run: Execution, leaving: str) -> None:
    """Fail unless the voters that remain and answer have the same data, and are a majority. No two members diverge in the same way."""
    doing = "comparing the members of etcd"
    etcd, own = _answering_member(run, doing)
    if own.id == leaving:
        raise Failed(69, f"{doing}: member {leaving} cannot vouch for the others")
    if leaving in etcd.members and etcd.members[leaving].learner:
        return
    remaining = [voter for voter in etcd.voters() if voter.id != leaving]
    answering = list(filter(etcd.alive, remaining))
    for other in answering:
        if other is not own and (own.diverged or other.diverged):
            raise Failed(65, f"{doing}: this member has other data than {other.name}: its hash is 1, theirs is 2")
    if 2 * len(answering) <= len(remaining):
        raise Failed(69, f"{doing}: only {len(answering)} of the {len(remaining)} remaining voters answer")


def _set_data_aside(run: Execution, suffix: str) -> None:
    files = run.machine.files
    if (data := files.read(ETCD_DATA)) is not None:
        files.force(f"{ETCD_DATA}.{suffix}.{run.now}", data)


def _answering_member(run: Execution, doing: str) -> tuple[EtcdCluster, Member]:
    planes = run.model.control_planes
    kube = planes.of(run.machine)
    if kube is None or not planes.etcd_healthy(run.machine, kube, run.now):
        raise Failed(1, f"{doing}: Error: context deadline exceeded")
    etcd = planes.etcd_of(run.machine, kube)
    return etcd, etcd.members[planes.member_of(run.machine) or ""]


@simulates(DefragmentEtcd, seconds=(1.0, 60.0))
async def defragment(run: Execution, op: DefragmentEtcd) -> None:
    """Compact and defragment. It is a violation if another member is being defragmented."""
    etcd, member = _answering_member(run, "defragmenting etcd")
    if run.machine.disks()["/var/lib"].free < (needed := (op.used >> 20) + 64):
        raise Failed(73, f"defragmenting etcd: it needs {needed} MiB in /var/lib/etcd for a while")
    if busy := [other.name for other in etcd.members.values() if other.busy_until > run.now and etcd.alive(other)]:
        run.model.violate(f"{run.machine.name}: etcd is defragmented here and on {busy[0]} at once")
    if op.compact:
        etcd.compact()
    seconds = run.model.timing.sample(run.kind, run.machine.name) * run.machine.slow
    member.busy_until = run.now + seconds
    try:
        await asyncio.sleep(seconds)
    finally:
        member.busy_until = 0.0
    etcd.defragment(member)


@simulates(ClearSpaceAlarm, seconds=(0.2, 2.0))
async def clear_space_alarm(run: Execution, _op: ClearSpaceAlarm) -> None:
    """Clear the alarm. The next write raises it again if a member is still full."""
    await run.spend(1.0)
    etcd, _ = _answering_member(run, "clearing the alarm NOSPACE of etcd")
    if any(alarm.name != "NOSPACE" for alarm in etcd.alarms):
        raise Failed(1, "clearing the alarm NOSPACE of etcd: there is another one")
    etcd.alarms.clear()
    etcd.write(0)


@simulates(AdmitWrites, seconds=(0.2, 60.0))
async def admit_writes(run: Execution, _op: AdmitWrites) -> None:
    """Clear all alarms, and make room."""
    await run.spend(1.0)
    _answering_member(run, "making the restored etcd writable")[0].admit_writes()


@simulates(StopControlPlane, seconds=(1.0, 40.0))
async def stop_control_plane(run: Execution, op: StopControlPlane) -> None:
    """Move the manifests aside, or those of an earlier version. The kubelet then ends the pods."""
    machine = run.machine
    if op.version and version_in(machine.manifest_copies["kube-apiserver.yaml"].decode()) != op.version:
        if op.version not in machine.previous_manifests:
            run.model.violate(f"{machine.name}: it has no static pods of {op.version}")
            raise Failed(1, f"stopping the control plane: restoring the static pods of {op.version} failed")
        machine.manifest_copies, machine.healthy_manifests = dict(machine.previous_manifests[op.version]), {}
    for name in sorted(CONTROL_PLANE_MANIFESTS):
        running = None if op.version else machine.files.read(f"{MANIFESTS}/{name}") or machine.aside.get(name)
        if running and machine.files.exists(ON_TRIAL) and _images_in(running) == _images_in(machine.manifest_copies[name]):
            running = None
        content = running or machine.manifest_copies[name]
        machine.aside[name] = content
        machine.files.remove(f"{MANIFESTS}/{name}")
        await run.spend(0.2)
    run.model.pods.sync(machine, run.now)
    if not machine.units.starts_sandboxes():  # the script ends them with crictl
        run.model.pods.kill(machine)
    await run.spend(0.2)


def _images_in(manifest: bytes) -> list[bytes]:
    return re.findall(rb"image: .*", manifest)


@simulates(PrepareRestore, seconds=(1.0, 60.0))
async def prepare_restore(run: Execution, op: PrepareRestore) -> None:
    """Check the machine. With the snapshot, build the new data."""
    machine, doing = run.machine, "preparing the restore of etcd"
    if not machine.units.active("containerd"):
        raise Failed(69, f"{doing}: the container runtime does not answer; containerd must run")
    if machine.files.full:
        raise Failed(73, f"{doing}: it needs 129 MiB in /var/lib/etcd")
    await run.spend(0.05 if op.revision is None else 1.0)
    if op.revision is not None:
        if run.job.digest in machine.restores:
            raise Failed(65, f"{doing}: this very request was carried out before")
        content = _read_snapshot(run, op.revision)
        machine.prepared = (run.job.digest, content) if op.revision else None


def _read_snapshot(run: Execution, revision: int) -> dict[str, Any]:
    if revision == 0:
        return _read_member(run)
    content = run.machine.snapshot_contents.get(revision)
    if content is None or all(snapshot.revision != revision for snapshot in run.machine.snapshots):
        raise Failed(66, f"restoring the snapshot with revision {revision}: this host has no such snapshot")
    return content


def _read_member(run: Execution) -> dict[str, Any]:
    planes = run.model.control_planes
    kube = planes.of(run.machine)
    if kube is None or not run.machine.files.exists(ETCD_DATA):
        raise Failed(66, "preparing the restore of etcd: this host has no data of etcd")
    if (member := kube.etcd.members.get(planes.member_of(run.machine) or "")) and member.crash:
        raise Failed(1, f"preparing the restore of etcd: {member.crash}")
    return _copy_of_database(run, kube)


def _copy_of_database(run: Execution, kube: ModelKube) -> dict[str, Any]:
    etcd = run.model.control_planes.etcd_of(run.machine, kube)
    return copy.deepcopy(etcd.content or {name: getattr(kube, name) for name in CONTENT}) | {SPACE: etcd.space_of(run.machine.name)}


@simulates(ResumeControlPlane, seconds=(0.2, 2.0))
async def resume_control_plane(run: Execution, _op: ResumeControlPlane) -> None:
    """Put the manifests back."""
    await run.spend(1.0)
    run.machine.prepared = None
    _start_pods(run)


@simulates(RestoreSnapshot, seconds=(1.0, 20.0))
async def restore_snapshot(run: Execution, op: RestoreSnapshot) -> None:
    """Make a new etcd cluster with one member. It is a violation if another member of the old one still runs."""
    machine, planes = run.machine, run.model.control_planes
    kube = planes.of(machine)
    assert kube is not None
    await run.spend(1.0)
    if not machine.aside:
        return
    restore, content = machine.prepared or ("", {})
    if restore != run.job.digest:
        content = _read_snapshot(run, op.revision)
    if old := [m.name for m in kube.etcd.members.values() if planes.etcd_runs(run.model.machine(m.machine), m, run.now)]:
        run.model.violate(f"{machine.name}: etcd is restored while it runs on {', '.join(old)}")
    uid = machine.snapshot_uids.get(op.revision, planes.etcd_of(machine, kube).uid)
    kube.etcd.content = {name: getattr(kube, name) for name in CONTENT}
    kube.former_etcd.append(kube.etcd)
    for name in CONTENT:
        setattr(kube, name, copy.deepcopy(content[name]))
    cluster_id = hashlib.sha256(run.job.digest.encode()).hexdigest()[:16]
    kube.etcd = EtcdCluster(
        cluster_id, kube.etcd.alive, own_quota=kube.etcd.own_quota, uid=uid, version=_minor(_image_in(machine.aside["etcd.yaml"]))
    )
    member = kube.etcd.found(machine.owner.name if machine.owner else "", machine.peer_url, machine.name)
    kube.etcd.inherit(content[SPACE])
    _set_data_aside(run, "before-restore")
    machine.files.write(ETCD_DATA, f"{kube.etcd.id}/{member.id}".encode())
    machine.prepared, machine.restores = None, machine.restores | {run.job.digest}
    _start_pods(run)


@simulates(StartEtcdMember, seconds=(0.2, 2.0))
async def start_member(run: Execution, op: StartEtcdMember) -> None:
    """Start etcd as a new member. Each minor version of Kubernetes has another one of etcd here."""
    machine = run.machine
    kube = run.model.control_planes.of(machine)
    url = machine.peer_url
    known = {m.peer_url: m for m in kube.etcd.members.values()} if kube is not None else {}
    if kube is None or url not in known or {peer for _, peer in op.members} != set(known):
        raise Failed(1, "etcd: error validating peerURLs: member count is unequal")
    member = known[url]
    await run.spend(1.0)
    if machine.aside:
        if not member.learner:
            run.model.violate(f"{machine.name}: a voter of etcd starts without its data")
        image = max(_image_in(machine.aside["etcd.yaml"]), op.image, key=_minor)
        if _minor(image) < kube.etcd.version:
            run.model.violate(f"{machine.name}: {image} cannot join an etcd cluster of a newer version")
        _set_data_aside(run, op.kept_as)
        machine.files.write(ETCD_DATA, f"{kube.etcd.id}/{member.id}".encode())
        manifest = f"# cluster {kube.etcd.id}\n    image: {image}\n".encode()
        manifest = etcd_tuning.with_flags(manifest, etcd_tuning.in_manifest(machine.aside["etcd.yaml"]))
        machine.aside["etcd.yaml"] = machine.manifest_copies["etcd.yaml"] = manifest
        machine.healthy_manifests.pop("etcd.yaml", None)
        member.name, member.started = machine.owner.name if machine.owner else "", True
    _start_pods(run)


@simulates(RefreshConfiguration, seconds=(1.0, 10.0))
async def refresh_configuration(run: Execution, op: RefreshConfiguration) -> None:
    """Write kubeadm's configuration into the cluster."""
    machine, planes = run.machine, run.model.control_planes
    kube = planes.of(machine)
    read_parts(run, op.parts)
    await run.spend(1.0)
    if kube is None or not planes.api_at(machine, kube.domain, kube.port, kube, run.now):
        raise Failed(1, "reading the ConfigMap cluster-info: the API server does not answer")
    if version_numbers(op.version) >= (1, 29) and not kube.admins_bound:
        raise Failed(1, 'configmaps "kubeadm-config" is forbidden: User "kubernetes-admin" cannot get resource "configmaps"')
    kube.version = op.version
    if op.config:
        if op.node not in kube.nodes:
            raise Failed(1, f'error execution phase upload-config/kubelet: nodes "{op.node}" not found')
        api_server_files.put(machine, op.files)
        api_server_files.store(machine, kube, op.config)
        api_server_files.remove_unused(machine)
        kube.settings = op.config.decode()
        if op.addons:
            texts = (kube.settings, *(pod.settings for pod in kube.proxy_set.pods.values()))
            wanted, *read = (configs.documents(text.encode()).get("KubeProxyConfiguration") for text in texts)
            kube.proxy_set.apply(replaces_pods=any(each != wanted for each in read))
        kube.version = configs.read_init(op.config, machine.hostname, machine.address).version
    for part in op.parts:
        machine.drop_part(part)


def _image_in(manifest: bytes) -> str:
    found = re.search(r"image: (\S+)", manifest.decode())
    return found[1] if found else ""


def _minor(image: str) -> tuple[int, ...]:
    return version_numbers(image.rpartition(":")[2])[:2]


def _start_pods(run: Execution) -> None:
    for name, content in run.machine.aside.items():
        run.machine.files.write(f"{MANIFESTS}/{name}", content, 0o600)
    run.machine.aside.clear()
