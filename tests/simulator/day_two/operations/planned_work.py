"""What competes for `maxUnavailable`: edits that exchange hosts, reboots, and a colleague who cordons and uncordons."""

from __future__ import annotations

import asyncio
import random
from dataclasses import replace

from sealcluster.api.conditions import Reason
from simulator.day_two import PATIENCE
from simulator.day_two.administrator import Administrator, Entry
from simulator.day_two.lasting import Fault, has_reason
from simulator.day_two.remedies import attend
from simulator.model.kube import KUBECTL, ModelNode
from simulator.model.machine import Machine
from simulator.model.model import RENAMED
from simulator.model.shutdowns import order_reboot

LOOKS = 100
"""How often the colleague looks at the Nodes, a few seconds apart."""


async def cordon_by_hand(admin: Administrator) -> None:
    """Let a colleague cordon and uncordon Nodes during the next operations, mostly those that SealCluster works on."""
    admin.model.spawn(_meddle(admin, admin.rng), "colleague")


async def _meddle(admin: Administrator, rng: random.Random) -> None:
    for _ in range(LOOKS):
        await asyncio.sleep(rng.uniform(1, 12))
        for node in _writable_nodes(admin):
            is_of_interest = node.unschedulable or node.has_cordon_mark
            if rng.random() < (0.2 if is_of_interest else 0.02):
                node.unschedulable = not node.unschedulable
                admin.model.note(f"PERSON {'cordons' if node.unschedulable else 'uncordons'} {node.name}")
    while True:  # a restore may bring the colleague's cordons back
        for node in _writable_nodes(admin):
            if node.cordoned_by == KUBECTL:
                node.unschedulable = False
        await asyncio.sleep(300)


def _writable_nodes(admin: Administrator) -> list[ModelNode]:
    model = admin.model
    kube = model.kube_of(admin.sim.state_id())
    if kube is None or kube.etcd.alarms:
        return []
    answers = any(model.control_planes.api_up(machine, kube, model.now()) for machine in model.machines.values())
    return list(kube.nodes.values()) if answers else []


def _exchangeable(admin: Administrator) -> list[Entry]:
    """Return up to two workers, or else one of three control-plane hosts. Nothing joins a cluster before its conversion."""
    if admin.has_foreign_hosts():
        return []
    hosts = [host for host in admin.dispensable_hosts() if host["name"] not in admin.lost | admin.wiped and not host.get("maintenance")]
    workers = [host for host in hosts if "control-plane" not in host["roles"]]
    return workers[:2] or hosts[2:3]


async def swap_hosts(admin: Administrator) -> None:
    """Replace hosts by new machines in one edit. Each of these may refuse the login at first."""
    for old in _exchangeable(admin):
        number = 30 + int(admin.new_value())
        admin.hosts.remove(old)
        admin.removed[old["name"]] = old
        admin.add_host(f"n{number}", number, old["roles"][0])
        machine = admin.model.add(Machine(f"n{number}", admin.hosts[-1]["address"]))
        if admin.rng.random() < 0.5:
            _refuse_login(admin, machine)
    admin.apply()


def _refuse_login(admin: Administrator, machine: Machine) -> None:
    right, machine.login = machine.login, replace(machine.login, password=None)

    def fix() -> None:
        machine.login = right
        admin.retry()

    sign = has_reason(Reason.AUTHENTICATION_FAILED, host=machine.name)
    admin.faults.append(Fault(f"{machine.name} refuses the login", sign, fix, delay=60))


async def change_roles(admin: Administrator) -> None:
    """Make workers control-plane hosts that run pods, or one of three control-plane hosts a worker."""
    for host in _exchangeable(admin):
        host["roles"] = ["worker"] if "control-plane" in host["roles"] else ["control-plane", "worker"]
    admin.apply()


async def rename_hosts(admin: Administrator) -> None:
    """Rename hosts in one edit, and revert that at any moment. The other operations know each machine by its first name."""
    hosts = [host for host in _exchangeable(admin) if "bmc" not in host]
    for host in hosts:
        host["name"] = RENAMED + host["name"]
    admin.apply()
    await admin.until_ready(admin.rng.choice((10, 60, 300)))
    for host in hosts:
        host["name"] = host["name"].removeprefix(RENAMED)
    admin.apply()
    end = admin.model.now() + PATIENCE
    await admin.wait(5)
    while admin.model.now() < end and any(name.startswith(RENAMED) for name in admin.sim.management.history[-1].inventory):
        attend(admin)
        await admin.wait(15)


async def reboot_in_script(admin: Administrator) -> None:
    """Give all hosts a script that ends by rebooting its host, at once or a little later."""
    ending = admin.rng.choice(("reboot", "shutdown -r +1", "shutdown -r +5"))
    admin.spec["hostScripts"] = [{"name": "kernel", "script": f"echo {admin.new_value()}; {ending}"}]
    admin.apply()


async def reboot_by_hand(admin: Administrator) -> None:
    """Reboot a host of a Ready cluster without telling SealCluster. The next operation begins while it is away."""
    machine = admin.model.machine(admin.any_host())
    if await admin.until_ready(60) and machine.powered:
        order_reboot(admin.model, machine, 0)
        await admin.wait(35)
