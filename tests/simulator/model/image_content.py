"""What the image has put on a machine, and the operations that repair it. The model's images keep records as built-in ones do."""

from __future__ import annotations

from sealcluster.core.image_content import FORWARDING, PROGRAM_MODE, SYSCTL_FILE, ContentFacts, DriftedFile, KernelSetting
from sealcluster.core.ops import RepairKernel, RestoreImageFiles
from simulator.model import containerd
from simulator.model.execution import Execution, Failed, simulates
from simulator.model.machine import KUBELET_CONF, Machine
from simulator.model.shell import BINARIES


def observe(machine: Machine, rootfs: str) -> ContentFacts:
    """Return what the script finds once the machine has a kubelet."""
    if not rootfs or not machine.files.exists(KUBELET_CONF):
        return ContentFacts()
    listed = "init" in machine.journal
    lost = [name for name in BINARIES if listed and machine.files.read(f"/usr/bin/{name}") is None]
    sources = {name: f"{rootfs}/bin/{name}" for name in lost if machine.files.exists(f"{rootfs}/bin/{name}")}
    files = tuple(DriftedFile(f"/usr/bin/{name}", "kubelet", True, source, PROGRAM_MODE) for name, source in sources.items())
    own = ((SYSCTL_FILE, 1),) if listed else ()
    forwarding = KernelSetting(FORWARDING, machine.forwarding, files=(*own, *machine.forwarding_files))
    return ContentFacts(listed, files + containerd.lost_ways(machine), (forwarding,), containerd=containerd.observe(machine))


@simulates(RestoreImageFiles, seconds=(0.1, 3.0))
async def restore_image_files(run: Execution, op: RestoreImageFiles) -> None:
    """Copy the files that are still missing."""
    await run.spend(1.0)
    for file in op.files:
        content = run.machine.files.read(file.source)
        if content is None:
            raise Failed(1, f"restoring {file.path} from {file.source} failed")
        if not run.machine.files.exists(file.path):
            run.machine.files.write(file.path, content, file.mode)


@simulates(RepairKernel, seconds=(0.05, 0.3))
async def repair_kernel(run: Execution, op: RepairKernel) -> None:
    """Write the setting."""
    await run.spend(1.0)
    run.machine.forwarding = op.settings.get(FORWARDING, run.machine.forwarding)
