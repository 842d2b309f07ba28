"""The operation on a machine's firewall."""

from __future__ import annotations

from sealcluster.core.ops import OpenFirewall
from simulator.model.execution import Execution, Failed, simulates


@simulates(OpenFirewall, seconds=(0.5, 6.0))
async def open_firewall(run: Execution, op: OpenFirewall) -> None:
    """Replace SealCluster's rules. They take effect late, so that whoever does not wait for them is turned away."""
    await run.spend(1.0)
    if run.machine.files.full:
        raise Failed(1, "opening the firewall failed: No space left on device")
    if run.machine.firewall:
        run.machine.firewall_rules = op
