"""What happens to the manager, its records and its annotations."""

from __future__ import annotations

from dataclasses import replace

from sealcluster.core.state import StateRecord
from simulator.day_two import DAY
from simulator.day_two.administrator import Administrator


async def weeks_pass(admin: Administrator) -> None:
    """Run no manager until the certificates are due, about to expire, or expired."""
    await admin.restart(admin.rng.choice((21, 27, 40)) * DAY)


async def replace_pod(admin: Administrator) -> None:
    """Give the operator a new pod with an empty store, or interrupt the command and run another."""
    await admin.restart()


async def replay_annotations(admin: Administrator) -> None:
    """Let Git put the annotations of an earlier commit back."""
    earlier = [commit for commit in admin.commits if commit not in ({}, admin.manager.annotations)]
    admin.manager.annotations = dict(admin.rng.choice(earlier)) if earlier else {}
    admin.apply()


async def old_records(admin: Administrator) -> None:
    """Restore the records from a backup, or let `sealcluster recover` write those of one."""
    management = admin.sim.management
    await admin.restart()
    state, management.pki, management.kubeconfig = admin.rng.choice(admin.records)
    assert state is not None
    management.state = replace(StateRecord.loads(state), from_backup=admin.rng.random() < 0.5).dumps()
    management.version += 1
    admin.outcomes.forget_beginnings()
    admin.model.removals.forget_resets()
    admin.power.records_replaced()
    await admin.wait(20)
