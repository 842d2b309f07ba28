"""The end of a scenario. Nothing heals by itself: the administrator does what the status says, and that must lead to Ready."""

from __future__ import annotations

from sealcluster.api.conditions import ConditionType
from sealcluster.core.ports.workload import OUT_OF_SERVICE
from sealcluster.status.report import Report
from simulator.day_two import PATIENCE, SILENCE
from simulator.day_two.administrator import Administrator
from simulator.day_two.containment import check_containment
from simulator.day_two.remedies import attend
from simulator.simulation import describe

BETWEEN_LOOKS = 15.0
"""Virtual seconds between two looks at the status."""


async def settle(admin: Administrator) -> None:
    """Follow the status to Ready, also after the end of each maintenance, or to the end of the deletion. Raises AssertionError otherwise."""
    admin.model.note("ENDING")
    await check_containment(admin)
    await _follow_status(admin)
    if admin.manager.deleting:
        _check_deletion(admin)
        return
    if wanted := [fault for fault in admin.faults if fault.is_wanted and fault.lasts()]:
        for fault in wanted:
            admin.faults.remove(fault)
            fault.fix()
        await _follow_status(admin)
    admin.checks.add_ons()
    admin.checks.logins(admin.issuer)
    for node in admin.kube.nodes.values():
        assert not node.cordoned, f"Ready although {node.name} is cordoned"
        assert all(key != OUT_OF_SERVICE for key, _, _ in node.taints), f"Ready although {node.name} is out of service"


async def _follow_status(admin: Administrator) -> None:
    manager, now = admin.manager, admin.model.now
    patience = PATIENCE if admin.checks.storage is None else 2 * PATIENCE
    deadline = now() + patience
    await admin.wait(0)
    if manager.by_commands and not admin.sim.alive:
        admin.retry()  # the output of the last command is older than the last fault
    while now() < deadline:
        if await admin.wait(BETWEEN_LOOKS, until=lambda report: _is_at_rest(admin, report)) or admin.sim.operators[-1].finished:
            return
        await admin.look()
        has_fixed = attend(admin)
        if has_fixed:
            deadline = now() + patience
        await admin.wait(0)
        needs_a_command = manager.by_commands and not admin.sim.alive and has_fixed
        if needs_a_command or manager.idle_for >= SILENCE:
            admin.retry()
    unnamed = ", ".join(fault.name for fault in admin.faults if fault.lasts()) or "none"
    last = next(operator.last for operator in reversed(admin.sim.operators) if operator.last is not None)
    ready = last.conditions[ConditionType.READY]
    raise AssertionError(f"the status does not lead to Ready: {ready.reason}: {ready.message}\nfaults: {unnamed}\n{describe(last)}")


def _is_at_rest(admin: Administrator, report: Report) -> bool:
    is_unnoticed = admin.checks.ready.is_undecided or any(fault.lasts() and fault.prevents_ready() for fault in admin.faults)
    is_unfinished = bool(report.view.leaving) or admin.manager.deleting or admin.outcomes.awaits_snapshot
    return report.ready and not is_unfinished and not is_unnoticed


def _check_deletion(admin: Administrator) -> None:
    management = admin.sim.management
    assert management.state is None, "the deletion is complete although the state is still stored"
    assert management.pki is None, "the deletion is complete although the PKI is still stored"
    for machine in admin.model.machines.values():
        if machine.name in admin.given_up:
            continue
        assert machine.owner is None, f"{machine.name} still belongs to the deleted cluster"
        if not management.history[-1].adopted:  # the former tool's files stay
            assert not machine.leftovers(), f"{machine.name} is not clean: {', '.join(machine.leftovers())}"
