"""Faults in which planned work has to wait for proof. `simulator.proofs` judges them."""

from __future__ import annotations

from sealcluster.api.conditions import ConditionType
from sealcluster.status.report import Report
from simulator.day_two.administrator import Administrator
from simulator.day_two.lasting import Fault
from simulator.day_two.operations import faults, hosts, updates
from simulator.proofs import DEAD_WEBHOOK, use_doomed_api


async def withhold_proof(admin: Administrator) -> None:
    """Begin planned work whose drain, upgrade or uncordon has to wait."""
    await admin.rng.choice((kill_webhook, upgrade_past_used_api, faults.break_in_maintenance))(admin)


async def kill_webhook(admin: Administrator) -> None:
    """Let admission refuse all pods, and ask for work that drains. The administrator takes a while to react."""
    kube = admin.kube
    kube.pod_refusal = DEAD_WEBHOOK

    def is_named(report: Report) -> bool:
        return DEAD_WEBHOOK in report.conditions[ConditionType.CONTROL_PLANE_HEALTHY].message

    def fix() -> None:
        kube.pod_refusal = ""

    admin.faults.append(Fault("a webhook is dead", is_named, fix, lambda: admin.kube is kube, prevents_ready=lambda: True, delay=120.0))
    await admin.wait(admin.rng.choice((0, 100)))
    await admin.rng.choice((updates.upgrade, updates.run_task, hosts.maintenance))(admin)


async def upgrade_past_used_api(admin: Administrator) -> None:
    """Upgrade to a version that removes an API which a client keeps calling."""
    use_doomed_api(admin.kube)
    await updates.upgrade(admin)
