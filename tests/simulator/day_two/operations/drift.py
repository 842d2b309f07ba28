"""What a playbook breaks on a host. Nobody but SealCluster puts it right."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from typing import NamedTuple

from sealcluster.render.registries import FOLDER
from simulator.day_two.administrator import Administrator
from simulator.day_two.lasting import Fault
from simulator.model import etc_hosts
from simulator.model.control_plane import CONTROL_PLANE_MANIFESTS
from simulator.model.machine import MANIFESTS, Machine

TIME_FOR_A_REPAIR = 300.0


class Damage(NamedTuple):
    """A fault that SealCluster repairs."""

    what: str
    cause: Callable[[], object]
    lasts: Callable[[], bool]
    repair_reads: tuple[str, ...] = ()


def damages(machine: Machine, now: float) -> Iterator[Damage]:
    """Yield what a playbook can break on this machine."""

    def lost_file(path: str, *reads: str) -> Damage:
        return Damage(f"has lost {path}", partial(machine.files.remove, path), lambda: not machine.files.exists(path), reads)

    def stopped(unit: str) -> Damage:
        return Damage(f"has a stopped {unit}", partial(machine.units.stop, unit, now), lambda: not machine.units.active(unit))

    yield Damage("has a new /etc/hosts", machine.reset_hosts, lambda: etc_hosts.block(machine.hosts_text) is None)
    yield Damage("has ip_forward=0", partial(setattr, machine, "forwarding", 0), lambda: not machine.forwarding)
    yield stopped("kubelet")
    yield lost_file("/usr/bin/kubectl")
    yield lost_file(f"{FOLDER}/docker.io/hosts.toml", "registry login", "images")
    for name in sorted(machine.files.names(MANIFESTS) - CONTROL_PLANE_MANIFESTS):
        yield lost_file(f"{MANIFESTS}/{name}")


async def run_playbook(admin: Administrator) -> None:
    """Break about half of what SealCluster keeps up on one host. On a foreign host, it would only report that."""
    name = admin.any_host()
    machine = admin.model.machine(name)
    if admin.has_foreign_hosts() or name not in admin.kube.nodes or not machine.powered:
        return
    era = machine.era

    def lasts(damage: Damage) -> bool:
        return machine.era == era and admin.entry(name) is not None and damage.lasts()

    for damage in damages(machine, admin.model.now()):
        if admin.rng.random() < 0.5 or damage.lasts():
            continue
        admin.model.note(f"{name} {damage.what}")
        damage.cause()
        admin.faults.append(
            Fault(
                f"{name} {damage.what}",
                sign=lambda _report: False,
                fix=lambda: None,
                lasts=partial(lasts, damage),
                prevents_ready=lambda: admin.is_in_service(name),
                delay=TIME_FOR_A_REPAIR,
                repair_reads=damage.repair_reads,
            )
        )
