"""Model of the job that gives a machine new kubeadm settings, with their trial and their rollback."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator

from sealcluster.core.images.resolved import version_numbers
from sealcluster.core.ops import (
    FILES_REFUSED,
    KUBELET_REFUSED,
    KubeadmConfigure,
    UndoSettings,
)
from simulator.model import api_server_files, configs, etcd_tuning, kubelet
from simulator.model.control_plane import api_server_version
from simulator.model.execution import Execution, Failed, simulates
from simulator.model.kube import ModelKube
from simulator.model.kubeadm import CONTROL_PLANE_TIMEOUT, copy_manifests, manifest_of, stored_etcd_flags, write_manifest
from simulator.model.machine import (
    API_SERVER_CRASHES,
    MANIFESTS,
    Machine,
)
from simulator.model.restart_ops import ON_TRIAL, RESTARTING, come_back, leave


@simulates(KubeadmConfigure, seconds=(5.0, 30.0))
async def configure(run: Execution, op: KubeadmConfigure) -> None:
    """Store changed documents in the cluster, then apply them to this machine."""
    try:
        await _configure(run, op)
    except Failed as error:
        differs = any(run.machine.files.read(f"{MANIFESTS}/{name}") != kept for name, kept in run.machine.manifest_copies.items())
        if differs and error.rc not in (FILES_REFUSED, KUBELET_REFUSED):
            error.rc = 125
        raise


@simulates(UndoSettings, seconds=(2.0, 10.0))
async def undo_settings(run: Execution) -> None:
    """Take back what an interrupted job has tried."""
    _undo_interrupted_trials(run.machine)
    kubelet.undo_interrupted_change(run.machine)
    if run.machine.files.exists(kubelet.FORMER):
        kubelet.cancel_change(run.machine)
    await come_back(run, 90.0)


async def _configure(run: Execution, op: KubeadmConfigure) -> None:
    machine, planes = run.machine, run.model.control_planes
    kube = planes.of(machine)
    api_server_files.put(machine, op.files)
    _undo_interrupted_trials(machine)
    kubelet.begin_change(machine, op.states)
    kubelet.put_patches(machine, op.kubelet)
    await come_back(run, 90.0)
    if kube is not None and op.trial:
        await _try_settings(run, kube, op.trial)
    if kube is None or not planes.api_at(machine, kube.domain, kube.port, kube, run.now):
        raise Failed(1, "error execution phase preflight: the API server does not answer")
    if op.config:
        kubelet.keep_stored(machine, kube)
        api_server_files.store(machine, kube, op.config)
        version = configs.read_init(op.config, machine.hostname, machine.address).version
        if version_numbers(version)[:2] != version_numbers(api_server_version(machine))[:2]:
            run.model.violate(f"{machine.name}: kubeadm {version} writes the static pods of {api_server_version(machine)}")
        kube.settings, kube.version = op.config.decode(), version
        kube.proxy_set.apply(replaces_pods=False)
    await run.spend(0.3)
    if op.config:
        await _tune_etcd(run, stored_etcd_flags(kube))
        with _replacing_api_server(machine):
            write_manifest(machine, kube, "kube-apiserver.yaml", kube.version)
            await run.until(CONTROL_PLANE_TIMEOUT, "waiting for the new API server", lambda: planes.api_up(machine, kube, run.now))
        api_server_files.remove_unused(machine)
    kubelet.write_config(machine, kube)
    kubelet.change_flags(machine, op.flags)
    await kubelet.end_change(run, kube)


@contextlib.contextmanager
def _replacing_api_server(machine: Machine) -> Iterator[None]:
    """Put the former manifest back if the block fails, and renew the copies if it succeeds."""
    former = machine.files.read(api_server_files.MANIFEST) or b""
    try:
        yield
    except Failed:
        machine.files.write(api_server_files.MANIFEST, former, 0o600)
        raise
    machine.healthy_manifests = {}
    copy_manifests(machine)


async def _try_settings(run: Execution, kube: ModelKube, config: bytes) -> None:
    """Start etcd and the API server with this configuration. Only an interruption leaves the mark of the trial."""
    run.machine.files.write(ON_TRIAL, b"")
    try:
        await _tune_etcd(run, etcd_tuning.configured(config))
        await _try_files(run, kube, config)
    except Failed:
        run.machine.files.remove(ON_TRIAL)
        raise
    run.machine.files.remove(ON_TRIAL)


def _undo_interrupted_trials(machine: Machine) -> None:
    if machine.files.exists(ON_TRIAL):
        machine.files.write(RESTARTING, b"")
    _undo_interrupted_etcd_trial(machine)
    _undo_interrupted_api_trial(machine)
    machine.files.remove(ON_TRIAL)


def _undo_interrupted_api_trial(machine: Machine) -> None:
    working, present = machine.manifest_copies.get("kube-apiserver.yaml"), machine.files.read(api_server_files.MANIFEST) or b""
    if machine.files.exists(RESTARTING) and working and api_server_files.named(working) != api_server_files.named(present):
        machine.files.write(api_server_files.MANIFEST, working, 0o600)


def _undo_interrupted_etcd_trial(machine: Machine) -> None:
    working = machine.manifest_copies.get("etcd.yaml")
    if machine.files.exists(RESTARTING) and working and etcd_tuning.in_manifest(working) != etcd_tuning.of(machine):
        etcd_tuning.put(machine, etcd_tuning.in_manifest(working))


async def _tune_etcd(run: Execution, flags: dict[str, str]) -> None:
    """Start etcd with these flags. If it crashes, put its former ones back."""
    machine = run.machine
    former = etcd_tuning.of(machine)
    if flags == former:
        return
    leave(run, etcd=True)
    etcd_tuning.put(machine, flags)
    if refusal := etcd_tuning.refusal(flags):
        machine.units.start("kubelet", run.now)
        await run.spend(1.0)
        etcd_tuning.put(machine, former)
        await come_back(run, 90.0)
        kubelet.cancel_change(machine)
        raise Failed(FILES_REFUSED, f"etcd keeps crashing (exit code 1): {refusal}")
    try:
        await come_back(run)
    except Failed:
        etcd_tuning.keep_copy(machine)
        raise
    etcd_tuning.keep_copy(machine)


async def _try_files(run: Execution, kube: ModelKube, config: bytes) -> None:
    """Start the API server with the files that this configuration names. If it crashes, put its former manifest back."""
    machine = run.machine
    former = machine.files.read(api_server_files.MANIFEST) or b""
    version = configs.documents(config)["ClusterConfiguration"]["kubernetesVersion"]
    staged = manifest_of(kube, "kube-apiserver.yaml", version) + api_server_files.flags(machine, api_server_files.named(config))
    if staged == former:
        return
    leave(run, etcd=False)
    if not staged.endswith(API_SERVER_CRASHES):
        with _replacing_api_server(machine):
            machine.files.write(api_server_files.MANIFEST, staged, 0o600)
            await come_back(run)
        return
    machine.files.write(api_server_files.MANIFEST, staged, 0o600)
    machine.units.start("kubelet", run.now)
    await run.spend(1.0)
    machine.files.write(api_server_files.MANIFEST, former, 0o600)
    await come_back(run, 90.0)
    api_server_files.remove_unused(machine)
    kubelet.cancel_change(machine)
    raise Failed(FILES_REFUSED, f'kube-apiserver keeps crashing (exit code 1): unknown field "{api_server_files.UNKNOWN_FIELD}"')
