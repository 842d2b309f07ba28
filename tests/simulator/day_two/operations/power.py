"""BMCs, and what people and SealCluster do with them."""

from __future__ import annotations

from sealcluster.api import POWER_ANNOTATION
from sealcluster.status.report import Report
from simulator import add_ons
from simulator.day_two.administrator import Administrator
from simulator.day_two.lasting import Fault, names_host
from simulator.day_two.operations.faults import stays_down
from simulator.day_two.operations.requests import take_snapshots
from simulator.model import bmcs, lost_nodes

TIME_FOR_A_REPAIR = 180.0
"""Seconds for which the administrator leaves a frozen host to `spec.hostRepair`."""


async def name_bmcs(admin: Administrator) -> None:
    """Give every host its BMC, ask for repairs, and give the BMCs time to be checked."""
    for host in admin.hosts:
        host["bmc"] = bmcs.entry(host["name"])
    admin.spec["hostRepair"] = {**admin.spec.get("hostRepair", {}), "after": "1m"}
    admin.apply()
    await admin.wait(20, until=lambda report: len(report.view.state.bmcs) == len(admin.hosts))


def _ask(admin: Administrator, verb: str, name: str) -> None:
    admin.apply({POWER_ANNOTATION: f"{verb}:{name}@{admin.new_value()}"})


def _dispensable_host(admin: Administrator) -> str:
    workers = [host["name"] for host in admin.hosts if "control-plane" not in host["roles"]]
    return str(admin.rng.choice(workers)) if workers and len(admin.control_plane()) < 3 else admin.any_host()


async def switch_off(admin: Administrator) -> None:
    """Ask to switch a host off. It stays off until it is in the way, or the cluster is Ready without it."""
    _switch_off(admin, _dispensable_host(admin))


async def fail_over(admin: Administrator) -> None:
    """Switch off a host that has a database, also in the newest snapshots."""
    name = _dispensable_host(admin)
    lost_nodes.add_stateful_pod(add_ons.api(admin.sim), name, f"db-{admin.new_value()}")
    await take_snapshots(admin)
    _switch_off(admin, name)
    await admin.until_ready(120)


def _switch_off(admin: Administrator, name: str) -> None:
    _ask(admin, "off", name)
    machine = admin.model.machine(name)

    def press_button() -> None:
        if name not in admin.lost:
            admin.model.power_on(machine)

    def has_unverified_bmc(report: Report) -> bool:
        """Records from before the identity check must not use the BMC, and the status says so."""
        return name not in report.view.state.bmcs and names_host(name)(report)

    def end() -> None:
        if admin.entry(name) is None or name in admin.given_up:
            press_button()
            return
        _ask(admin, "on", name)
        admin.faults.append(
            Fault(f"{name} is off, and its BMC is unverified", has_unverified_bmc, press_button, lambda: not machine.powered)
        )

    admin.faults.append(Fault(f"{name} is asked to be off", names_host(name), end, is_wanted=True))


async def switch_on(admin: Administrator) -> None:
    """Ask to switch a host on, if possible one that is off."""
    off = [host["name"] for host in admin.hosts if not admin.sim.bmcs.has_power(host["name"]) and host["name"] not in admin.lost]
    _ask(admin, "on", admin.rng.choice(off) if off else admin.any_host())


async def cycle(admin: Administrator) -> None:
    """Ask to switch a host off and on."""
    _ask(admin, "cycle", admin.any_host())


async def freeze(admin: Administrator) -> None:
    """Stop a machine while it keeps its power."""
    machine = admin.model.machine(admin.any_host())
    if machine.powered:
        admin.sim.bmcs.freeze(machine.name)
        stays_down(admin, machine, delay=0.0 if admin.manager.by_commands else TIME_FOR_A_REPAIR)


async def break_power_supply(admin: Administrator) -> None:
    """Let a host stay off in its repair or its power cycle, whatever its BMC is told, until a person replaces the part."""
    name = _dispensable_host(admin)
    bmc = admin.sim.bmcs.of(name)
    if name in admin.lost or not admin.model.machine(name).powered:
        return
    if admin.manager.by_commands or admin.rng.random() < 0.5:
        _ask(admin, "cycle", name)
    else:
        admin.sim.bmcs.freeze(name)
        stays_down(admin, admin.model.machine(name), delay=TIME_FOR_A_REPAIR)
    bmc.has_supply = False
    await admin.wait(240, until=lambda _report: not admin.sim.bmcs.has_power(name))
    admin.faults.append(Fault(f"{name} has a dead power supply", names_host(name), lambda: setattr(bmc, "has_supply", True), delay=120.0))
