"""Faults that SealCluster repairs, while an update waits or cannot be applied.

The judge reads only the model: the fault must end while the update still waits, and the repair must not bring the update with it.
"""

from __future__ import annotations

import copy
from collections.abc import Iterator
from functools import partial

from sealcluster.core.paths import rootfs
from simulator import add_ons, etcd_damage
from simulator.day_two import NEW_VERSION, OLD_VERSION, PATIENCE, SILENCE, STEP
from simulator.day_two.administrator import Administrator
from simulator.day_two.ending import settle
from simulator.day_two.operations.drift import Damage, damages
from simulator.model import kubelet
from simulator.model.catalog import application
from simulator.model.control_plane import api_server_version, kubelet_version
from simulator.model.machine import MANIFESTS, Machine
from simulator.model.sickness import SICKNESSES
from simulator.simulation import describe

WAITS = ("approval", "window", "hold", "unknown-image")
_NEVER = [{"schedule": "0 0 29 2 *", "duration": "1m"}]
_TIME_FOR_REPAIRS = 1500.0
"""Seconds in which all faults of one round must end. A missing manifest and a missing Node are left alone for minutes."""
_UNKNOWN = "v1.34.404"


async def break_while_update_waits(admin: Administrator) -> None:
    """Bring the cluster to rest, make an edit that has to wait, and cause faults. Afterwards the edit is taken back."""
    await settle(admin)
    if not _is_undisturbed(admin):
        return
    await _install_add_ons(admin)
    wait = admin.rng.choice(WAITS)
    before = copy.deepcopy(admin.spec)
    _edit(admin, wait)
    await admin.wait(PATIENCE if wait == "hold" else 120, until=lambda report: report.ready and wait == "hold")
    if admin.rng.random() < 0.5:
        await admin.restart()  # a manager remembers the images that it has had
        await admin.wait(60)
    running = _what_runs(admin)
    for machine, faults in _rounds(admin, wait):
        await _judge(admin, wait, machine, faults)
        if changed := {name: runs for name, runs in _what_runs(admin).items() if runs != running.get(name)}:
            admin.model.violate(f"a repair has brought the update that waits for its {wait}: {changed}")
    if wait == "hold":  # the control plane has it
        admin.spec["rollout"].pop("hold")
    else:
        admin.spec = before
    admin.apply()


def _is_undisturbed(admin: Administrator) -> bool:
    """Return True if nothing that earlier operations have left is a good reason for a repair to wait."""
    has_fault = bool(admin.lost) or admin.sim.images.offline or any(fault.lasts() for fault in admin.faults)
    has_all_hosts = all(admin.is_in_service(host["name"]) for host in admin.hosts)
    has_gates = admin.spec["rollout"].get("approval") == "Manual" or bool(admin.spec["rollout"].get("gates"))
    return has_all_hosts and not has_fault and not has_gates and admin.spec["images"][0]["ref"].endswith(OLD_VERSION)


async def _install_add_ons(admin: Administrator) -> None:
    others = [entry for entry in admin.spec["images"] if entry["name"] not in add_ons.NAMES]
    admin.spec["images"] = [*others, *map(add_ons.entry, add_ons.NAMES)]
    admin.spec["hostRepair"] = {**admin.spec.get("hostRepair", {}), "rebuild": True}
    admin.spec["registries"] = [{"name": "docker.io", "mirrors": [{"url": "https://mirror.example"}]}]
    admin.apply()
    await settle(admin)


def _edit(admin: Administrator, wait: str) -> None:
    """Ask for updates of some of Kubernetes, the kubelets, the pod network and the add-ons, and let them wait."""
    kubernetes, network = admin.spec["images"][:2]
    parts = admin.rng.choice(({"kubernetes", "add-ons"}, {"kubernetes", "network"}, {"network", "add-ons"}, {"settings"}))
    admin.model.note(f"an update of {' and '.join(sorted(parts))} waits for its {wait}")
    tag = "v0.0.404" if wait == "unknown-image" else "v2"
    if "kubernetes" in parts:
        kubernetes["ref"] = kubernetes["ref"].replace(OLD_VERSION, _UNKNOWN if wait == "unknown-image" else NEW_VERSION)
    if "network" in parts and wait != "window":  # the update of a broken pod network waits for no window
        for arch in ("amd64", "arm64"):
            labels = admin.sim.images.images[network["ref"], arch].info.labels
            admin.sim.images.add(
                application(f"{network['ref'].rpartition(':')[0]}:v2", "cni", arch, script="model apply cni\ntrue\n", labels=labels)
            )
        network["ref"] = f"{network['ref'].rpartition(':')[0]}:{tag}"
    if "add-ons" in parts and (wait != "window" or "kubernetes" in parts):
        for entry in admin.spec["images"]:
            entry.update(add_ons.entry(entry["name"], tag) if entry["name"] in add_ons.NAMES else {})
    if "settings" in parts and wait != "unknown-image":
        admin.set_kubeadm(kubelet={"maxPods": 100 + int(admin.new_value())})
    for host in admin.hosts if wait == "hold" else ():
        host["labels"] = {**host.get("labels", {}), "stage": "later"}
    rules = {"approval": {"approval": "Manual"}, "window": {"windows": _NEVER}, "hold": {"hold": {"stage": "later"}}}
    admin.spec["rollout"] |= rules.get(wait, {})
    admin.apply()


def _what_runs(admin: Administrator) -> dict[str, object]:
    """Return the versions and settings that the control plane, the add-ons and the pod network have, and the kubelets' versions."""
    found: dict[str, object] = {machine.name: (api_server_version(machine), kubelet.settings(machine)) for machine in admin.control_plane()}
    found |= {f"kubelet of {host['name']}": kubelet_version(admin.model.machine(host["name"])) for host in admin.hosts}
    for name in add_ons.NAMES:
        if deployment := add_ons.api(admin.sim).find(add_ons.deployment(name)):
            found[name] = deployment["spec"]
    found["pod network"] = {digest for _, step, digest, _ in admin.model.ledger.starts if step == "guest-cni"}
    return found


def _rounds(admin: Administrator, wait: str) -> Iterator[tuple[Machine, list[Damage]]]:
    """Yield faults that do not hide each other: all losses on one host, the loss of the pod network, and one that stops a host."""
    kube, machine = admin.kube, admin.model.machine(admin.any_host())
    yield machine, [fault for fault in _losses(admin, machine) if not fault.lasts()]

    def delete_network() -> None:
        kube.network_deleted = True
        admin.retry()  # only that runs the commands of an image again

    # Commands need images, and those of applications are not looked at without that of Kubernetes.
    if "flannel" in admin.spec["images"][1]["ref"] and not admin.spec["images"][0]["ref"].endswith(_UNKNOWN):
        yield machine, [Damage("the pod network is deleted", delete_network, lambda: kube.network_deleted)]
    machine = admin.model.machine(admin.any_host())
    departures = list(_departures(admin, machine, wait))
    yield machine, [admin.rng.choice(departures if departures and admin.rng.random() < 0.5 else list(_sicknesses(admin, machine)))]


def _losses(admin: Administrator, machine: Machine) -> Iterator[Damage]:
    """Yield what people and playbooks delete."""
    api, kube = add_ons.api(admin.sim), admin.kube
    yield from damages(machine, admin.model.now())
    for key in map(add_ons.deployment, add_ons.NAMES):
        yield Damage(f"the {key} is deleted", partial(api.delete, key), partial(lambda key: api.find(key) is None, key))
    yield Damage("CoreDNS is deleted", lambda: kube.deleted_addons.add("coredns"), lambda: "coredns" in kube.deleted_addons)
    paths = [f"{MANIFESTS}/kube-scheduler.yaml", f"{rootfs(admin.sim.name)}/etc/model.conf"]
    for path in filter(machine.files.exists, paths):
        yield Damage(f"has lost {path}", partial(machine.files.remove, path), partial(lambda path: not machine.files.exists(path), path))


def _sicknesses(admin: Administrator, machine: Machine) -> Iterator[Damage]:
    """Yield the faults that need a restart, and on a worker those that need a reboot or a rebuild."""
    for kind, sickness in SICKNESSES.items():
        if sickness.cure == "restart" or (sickness.cure != "person" and machine not in admin.control_plane()):
            lasts = partial(machine.units.cures.__contains__, sickness.part)
            yield Damage(f"has {kind}", partial(sickness.befall, machine, admin.model.now()), lasts)


def _departures(admin: Administrator, machine: Machine, wait: str) -> Iterator[Damage]:
    """Yield the faults after which a host or its member joins again."""
    kube = admin.kube
    # Any join needs the spec's images, and ends the hold of its worker.
    if machine not in admin.control_plane() and wait in ("approval", "window"):
        yield Damage("has lost its Node", partial(kube.nodes.pop, machine.name), lambda: machine.name not in kube.nodes)
    if machine in admin.control_plane() and len(kube.etcd.voters()) > 2:

        def is_short_of_members() -> bool:
            return sum(map(kube.etcd.alive, kube.etcd.voters())) < len(admin.control_plane())

        yield Damage("has a damaged member", partial(etcd_damage.garble, kube, machine), is_short_of_members)


async def _judge(admin: Administrator, wait: str, machine: Machine, faults: list[Damage]) -> None:
    """Cause these faults, and raise AssertionError unless SealCluster ends them."""
    for fault in faults:
        admin.model.note(f"{machine.name}: {fault.what}")
        fault.cause()
    deadline = admin.model.now() + _TIME_FOR_REPAIRS
    while faults and admin.model.now() < deadline:
        if admin.manager.idle_for >= SILENCE:
            admin.retry()
        await admin.wait(STEP)
        faults = [fault for fault in faults if fault.lasts()]
    left = "; ".join(fault.what for fault in faults)
    assert not faults, (
        f"not repaired while an update waits for its {wait}: {machine.name}: {left}\n{describe(admin.sim.operators[-1].last)}"
    )
    await admin.wait(120)
