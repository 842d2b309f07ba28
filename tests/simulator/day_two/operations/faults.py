"""Faults of machines and networks. Each lasts until the status names it."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from sealcluster.api.conditions import Reason
from sealcluster.core.journal_steps import JOIN_JOB
from sealcluster.status.report import Report
from simulator import add_ons, etcd_damage, lost_data
from simulator.day_two.administrator import Administrator
from simulator.day_two.lasting import Fault, has_reason, names_host, network_names
from simulator.day_two.operations import hosts, updates
from simulator.model import containerd, lost_nodes
from simulator.model.images import FLANNEL
from simulator.model.machine import Machine
from simulator.model.shutdowns import order_reboot
from simulator.model.sickness import INCURABLE, OF_PODS, OF_REGISTRY, SICKNESSES

MOMENT_COMES = 600.0
"""Seconds for which a fault waits for the join, the update or the reboot in which it is to begin."""


def stays_down(admin: Administrator, machine: Machine, delay: float = 0.0) -> None:
    """Leave a machine that has stopped alone until the status names it."""
    name, boots = machine.name, machine.boots
    admin.faults.append(
        Fault(
            f"{name} is down",
            names_host(name),
            lambda: admin.model.power_on(machine),
            lasts=lambda: machine.boots == boots and name not in admin.lost,
            prevents_ready=lambda: admin.is_in_service(name),
            delay=delay,
        )
    )


async def lose_power(admin: Administrator) -> None:
    """Cut the power of a machine. Sometimes a control-plane host is given up and replaced; it may return all the same."""
    machine, members = admin.model.machine(admin.any_host()), admin.control_plane()
    admin.model.power_off(machine)
    stays_down(admin, machine)
    is_replaceable = len(members) == 3 and machine in members and not (admin.given_up or admin.lost or admin.has_foreign_hosts())
    if is_replaceable and admin.rng.random() < 0.5:
        admin.add_host("m9", 9, "control-plane")
        admin.give_up(machine.name)


async def power_returns(admin: Administrator) -> None:
    """Let the machines boot that have lost their power, also those that were given up since."""
    for machine in admin.model.machines.values():
        if machine.name not in admin.lost and not admin.sim.bmcs.of(machine.name).orders:
            admin.model.power_on(machine)


async def lose_host(admin: Administrator) -> None:
    """Destroy a machine. It is given up at once, or when the status names it."""
    names = [host["name"] for host in admin.dispensable_hosts() if host["name"] != "m1" or not admin.has_foreign_hosts()]
    if not (names := [name for name in names if name not in admin.lost]):
        return
    name = admin.rng.choice(names)
    admin.destroy(name)
    if admin.rng.random() < 0.5:
        admin.give_up(name)
        return
    admin.faults.append(
        Fault(f"{name} is lost", names_host(name), lambda: admin.give_up(name), prevents_ready=lambda: admin.is_in_service(name))
    )


async def lose_workloads(admin: Administrator) -> None:
    """Give every host a pod with a network volume, and destroy one of them."""
    api = add_ons.api(admin.sim)
    for host in admin.hosts:
        lost_nodes.add_attached_pod(api, host["name"], f"attached-{host['name']}")
    await lose_host(admin)


async def cut_link(admin: Administrator) -> None:
    """Keep the manager from reaching a host that goes on working."""
    name, cut = admin.any_host(), admin.model.network.cut
    cut.add(name)
    sign = names_host(name)
    admin.faults.append(Fault(f"{name} is cut off", sign, lambda: cut.discard(name), prevents_ready=lambda: admin.is_in_service(name)))
    await admin.wait(admin.rng.choice((5, 90)))


async def cut_off_at_gate(admin: Administrator) -> None:
    """Ask for a task, and cut the workers off from the control plane for three minutes. They run on, and their storage is degraded."""
    await updates.run_task(admin)
    await admin.wait(admin.rng.choice((0, 60, 150)))
    workers = [host["name"] for host in admin.hosts if "control-plane" not in host["roles"]]
    links = {frozenset((worker, machine.name)) for worker in workers for machine in admin.control_plane()}
    admin.model.network.partitions.update(links)
    await admin.wait(180)
    admin.model.network.partitions.difference_update(links)


async def stop_jump_host(admin: Administrator) -> None:
    """Stop the jump host, so that no host and no BMC can be reached."""
    network = admin.model.network
    network.bastion_answers = False
    sign = has_reason(Reason.HOST_UNREACHABLE)
    admin.faults.append(
        Fault("the jump host is down", sign, lambda: setattr(network, "bastion_answers", True), prevents_ready=lambda: True)
    )
    await admin.wait(admin.rng.choice((5, 90)))


async def fill_etcd(admin: Administrator) -> None:
    """Let a client fill etcd with objects that only a person can delete."""
    etcd = admin.kube.etcd
    if etcd.alarms:
        return
    etcd.alarm = True
    admin.faults.append(
        Fault(
            "etcd is full",
            has_reason(Reason.ETCD_FULL),
            lambda: setattr(etcd, "alarm", False),
            prevents_ready=lambda: admin.kube.etcd is etcd and etcd.alarm,  # a higher quota also ends it
        )
    )


async def damage_member(admin: Administrator) -> None:
    """Allow repairs, and damage the data of one member of an etcd that can spare it."""
    etcd = admin.kube.etcd
    working = [member for member in etcd.voters() if etcd.alive(member)]
    if len(working) < 3:
        return
    damage = admin.rng.choice([etcd_damage.garble, etcd_damage.delete])
    damage(admin.kube, admin.model.machine(admin.rng.choice(working).machine))
    admin.spec["hostRepair"] = {**admin.spec.get("hostRepair", {}), "rebuild": True}
    admin.apply()


async def unmount_etcd(admin: Administrator) -> None:
    """Reboot the oldest member's host without etcd's disk, and leave it so for ten minutes after the status has said that."""
    etcd, planes = admin.kube.etcd, admin.model.control_planes
    first = etcd.voters()[0]
    machine = admin.model.machine(first.machine)
    if not etcd.alive(first):
        return
    mount = lost_data.start_empty(admin.model, machine)

    def lasts() -> bool:
        return planes.stray_on(machine) is not None

    sign = has_reason(Reason.ETCD_CORRUPT, host=first.name)
    admin.faults.append(Fault(f"{first.name} lacks etcd's disk", sign, mount, lasts, prevents_ready=lasts, delay=600))


def _break_pod_traffic(admin: Administrator, broken: set[str], what: str, name: str = "") -> None:
    name = name or admin.any_host()
    broken.add(name)

    def separates_pods() -> bool:
        return admin.is_in_service(name) and sum(admin.is_in_service(host["name"]) for host in admin.hosts) > 1

    admin.faults.append(Fault(f"{name} {what}", network_names(name), lambda: broken.discard(name), prevents_ready=separates_pods))


async def close_tunnel(admin: Administrator) -> None:
    """Let a firewall in front of one host drop the packets of the pod network."""
    _break_pod_traffic(admin, admin.model.control_planes.pod_network.closed_tunnels, "has a closed tunnel")


async def stop_forwarding(admin: Administrator) -> None:
    """Let a hardening agent keep one host from forwarding."""
    _break_pod_traffic(admin, admin.model.control_planes.pod_network.not_forwarding, "does not forward")


async def break_drop_in(admin: Administrator) -> None:
    """Give one host a drop-in with which its containerd must not restart. It is corrected once it holds something up."""
    files, path = admin.model.machine(admin.any_host()).files, f"{containerd.DROP_INS}/theirs.toml"
    files.write(path, containerd.WITHOUT_CRI)

    def names_file(report: Report) -> bool:
        return any(path in problem.message for problem in report.problems)

    admin.faults.append(Fault(f"{path} is faulty", names_file, lambda: files.remove(path), is_wanted=True))


async def close_kubelet_port(admin: Administrator) -> None:
    """Let a firewall keep the API servers from one kubelet."""
    name, closed = admin.any_host(), admin.model.control_planes.pod_network.closed_kubelets
    closed.add(name)

    def is_checked() -> bool:
        return admin.is_in_service(name) and admin.spec.get("healthChecks", {}).get("kubelets", True)

    admin.faults.append(Fault(f"{name} has a closed kubelet", network_names(name), lambda: closed.discard(name), prevents_ready=is_checked))


async def deafen_proxy(admin: Administrator) -> None:
    """Let one kube-proxy lose the API while an operator changes the canary. Nothing else could notice it, so it ends before the next operation."""
    machine, now = admin.model.machine(admin.any_host()), admin.model.now
    began = now()

    def is_canary_changing() -> bool:
        return len(admin.kube.canary_ports(now())) == 2 and admin.kube.canary_history[-1][0] > began

    if admin.manager.by_commands or not await admin.wait(200, until=lambda _report: is_canary_changing()):
        return
    machine.units.sicken("kube-proxy", "stale", "restart", now())
    await admin.wait(600, until=lambda _report: admin.model.control_planes.pod_network.follows_services(machine))
    machine.units.cure("restart", now(), ["kube-proxy"])


async def mistype_corefile(admin: Administrator) -> None:
    """Let every pod of CoreDNS crash."""
    pods = admin.model.control_planes.pod_network
    pods.dns_crash = "Corefile:3 - Error during parsing: Unknown directive 'erors'"
    sign = network_names("Corefile")
    admin.faults.append(Fault("the Corefile has a typo", sign, lambda: setattr(pods, "dns_crash", ""), prevents_ready=lambda: True))


async def delete_network(admin: Administrator) -> None:
    """Delete the DaemonSet of the pod network."""
    admin.kube.network_deleted = True
    await admin.wait(120, until=lambda report: not report.ready)


async def sicken_host(admin: Administrator) -> None:
    """Keep pods from starting on a joined host, or delete CoreDNS. In half of the clusters, the spec allows every repair."""
    await _sicken(admin, admin.any_host(), admin.rng.choice([*SICKNESSES, "coredns"]))


async def sicken_for_good(admin: Administrator) -> None:
    """Give a joined host a fault that no repair ends."""
    await _sicken(admin, admin.any_host(), admin.rng.choice([*INCURABLE, *OF_PODS]))


async def hang_registry(admin: Administrator) -> None:
    """Let a registry hang."""
    if serving := [machine.name for machine in admin.control_plane() if machine.units.answers("registry")]:
        await _sicken(admin, admin.rng.choice(serving), "hung-registry")


async def sicken_all(admin: Administrator) -> None:
    """Let a playbook make the same mistake on one host after another."""
    for name in [host["name"] for host in admin.hosts]:
        await _sicken(admin, name, "mistyped-plugin")


async def _sicken(admin: Administrator, name: str, kind: str) -> None:
    machine = admin.model.machine(name)
    if admin.rng.random() < 0.5:
        admin.spec["hostRepair"] = {**admin.spec.get("hostRepair", {}), "rebuild": True}
        admin.apply()
    if kind == "coredns" and not admin.has_foreign_hosts():
        admin.kube.deleted_addons.add(kind)
    if kind == "coredns" or admin.has_foreign_hosts() or name not in admin.kube.nodes or not machine.units.answers("kubelet"):
        return
    _befall(admin, name, kind)
    await admin.wait(admin.rng.choice((0, 120, 240)))


def _befall(admin: Administrator, name: str, kind: str) -> None:
    machine, sickness = admin.model.machine(name), (SICKNESSES | INCURABLE | OF_PODS | OF_REGISTRY)[kind]
    sickness.befall(machine, admin.model.now())
    admin.faults.append(
        Fault(
            f"{name} has {kind}",
            names_host(name),
            lambda: machine.units.cure(sickness.cure, admin.model.now()),
            lasts=lambda: sickness.part in machine.units.cures,
            prevents_ready=lambda: admin.is_in_service(name),
            delay=900.0,  # the whole ladder takes less
        )
    )


async def join_broken_host(admin: Administrator) -> None:
    """Add a worker on which pods stop working during its join. In half of the cases, it replaces another one."""
    if admin.has_foreign_hosts():
        return
    workers = [host for host in admin.dispensable_hosts() if host["roles"] == ["worker"] and host["name"] not in admin.lost | admin.wiped]
    if workers and admin.rng.random() < 0.5:
        admin.hosts.remove(workers[0])
        admin.removed[workers[0]["name"]] = workers[0]
    number = 30 + int(admin.new_value())
    admin.add_host(f"n{number}", number, "worker")
    machine = admin.model.add(Machine(f"n{number}", admin.hosts[-1]["address"]))
    admin.apply()
    await _break_pods_once(admin, machine, lambda: any(run.key[0] == JOIN_JOB for run in machine.jobs.running()))


async def break_in_update(admin: Administrator) -> None:
    """Begin an upgrade, and let pods stop working on a host while that is drained for it."""
    name = admin.any_host()
    await updates.upgrade(admin)
    await _break_pods_once(admin, admin.model.machine(name), lambda: name in admin.kube.nodes and admin.kube.nodes[name].cordoned)


async def break_in_maintenance(admin: Administrator) -> None:
    """Put a host into maintenance, and let pods stop working on it there."""
    await hosts.maintenance(admin)
    if name := next((host["name"] for host in admin.hosts if host["maintenance"]), ""):
        await _break_pods_once(admin, admin.model.machine(name), lambda: name in admin.kube.nodes and admin.kube.nodes[name].is_drained)


async def break_in_reboot(admin: Administrator) -> None:
    """Reboot a host without telling SealCluster, and let it come back without working pods."""
    machine = admin.model.machine(admin.any_host())
    if not admin.has_foreign_hosts() and await admin.until_ready(60) and machine.powered:
        order_reboot(admin.model, machine, 0)
        await _break_pods_once(admin, machine, lambda: not machine.powered)


async def _break_pods_once(admin: Administrator, machine: Machine, has_begun: Callable[[], bool]) -> None:
    """Give the machine a fault that its Node does not show, at the moment that something begins. Other work may prevent that moment."""
    deadline = admin.model.now() + MOMENT_COMES
    while not has_begun():
        if admin.model.now() > deadline:
            return
        await admin.manager.step()
        await asyncio.sleep(1)  # a join is shorter than a step of the administrator
    name, tunnels = machine.name, admin.model.control_planes.pod_network.closed_tunnels
    if admin.has_foreign_hosts():
        return
    if any(image["ref"] == FLANNEL for image in admin.spec["images"]) and admin.rng.random() < 0.5:
        _break_pod_traffic(admin, tunnels, "has a closed tunnel", name)
    else:
        _befall(admin, name, admin.rng.choice(("missing-runtime", "mistyped-plugin")))


async def edit_unread(admin: Administrator) -> None:
    """Mistype a flag of a running kubelet. That shows only once a repair or a boot starts it anew."""
    name = admin.any_host()
    units = admin.model.machine(name).units
    if admin.has_foreign_hosts() or not units.answers("kubelet"):
        return
    units.latent["kubelet"] = SICKNESSES["unknown-flag"].words

    def fails() -> bool:
        return units.cures.get("kubelet") == "person"

    admin.faults.append(
        Fault(
            f"{name} has a mistyped flag",
            lambda report: fails() and names_host(name)(report),
            lambda: units.cure("person", admin.model.now(), ["kubelet"]),
            lasts=lambda: fails() or "kubelet" in units.latent,
            prevents_ready=lambda: fails() and admin.is_in_service(name),
        )
    )


async def delete_nodes(admin: Administrator) -> None:
    """Delete the Nodes of one or two workers, on which somebody has left a file. A foreign host could not join again."""
    if admin.has_foreign_hosts():
        return
    workers = [host["name"] for host in admin.hosts if "control-plane" not in host["roles"] and host["name"] in admin.kube.nodes]
    for name in workers[: admin.rng.choice((1, 2))]:
        admin.model.machine(name).leave_file("/var/lib/kubelet/config.json")
        del admin.kube.nodes[name]
    await admin.wait(admin.rng.choice((60, 200)))
