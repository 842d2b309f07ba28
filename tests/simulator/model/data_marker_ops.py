"""Operations on the markers of data directories."""

from sealcluster.core.ops import ForgetData, MarkData
from simulator.model import data_disks, data_markers
from simulator.model.execution import Execution, Failed, simulates


@simulates(MarkData, seconds=(0.1, 0.5))
async def mark_data(run: Execution, op: MarkData) -> None:
    """Write new markers. It is a violation if they make other data count than the cluster's."""
    machine = run.machine
    await run.spend(1.0)
    if machine.boot_id != op.boot_id or data_markers.observe(machine).missing:
        raise Failed(75, "marking the data directories: the host has changed since it was observed")
    if run.model.control_planes.stray_on(machine) is not None:
        run.model.violate(f"{machine.name}: an etcd without the cluster's data gets a marker")
    data_markers.mark(machine, run.now, op.volumes)


@simulates(ForgetData, seconds=(0.1, 0.5))
async def forget_data(run: Execution, op: ForgetData) -> None:
    """Let the units start with what is in these directories."""
    await run.spend(1.0)
    if run.machine.boot_id != op.boot_id:
        raise Failed(75, "ending the wait for data: the host has booted since it was observed")
    data_markers.forget(run.machine, op.directories)
    for point in (*op.directories, data_disks.FORMER_MOUNT):
        data_disks.stop_waiting(run.model, run.machine, point)
