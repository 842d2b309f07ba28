"""`sealcluster repair`."""

from __future__ import annotations

from sealcluster.api import REPAIR_ANNOTATION
from sealcluster.cli.commands.power import HostArgument, Yes
from sealcluster.cli.context import Context
from sealcluster.cli.hosts.targets import select_hosts
from sealcluster.cli.input.confirmation import confirm
from sealcluster.cli.managers.base import Wish
from sealcluster.cli.managers.choice import manager_of
from sealcluster.cli.options import ClusterOption, ManagementOptions, WaitOptions
from sealcluster.core.errors import invalid_spec


def repair(
    host: HostArgument, wait: WaitOptions, management: ManagementOptions, context: Context, cluster: ClusterOption = None, yes: Yes = False
) -> None:
    """Repair a host that cannot start pods, or whose etcd member has damaged data. A host that passes its tests is left alone.

    Restarts what has failed, then reboots the host, then rebuilds the state of containerd and the kubelet, until one of these helps.
    If the host's Node is missing, all hosts whose Nodes are missing join again.
    """
    manager = manager_of(context, management, cluster)
    names = [str(each.name) for each in select_hosts(manager.cluster(), hosts=host)]
    if len(names) != 1:
        raise invalid_spec("selecting hosts: repair takes exactly one host", "run the command once for each host")
    if manager.cluster().spec.paused:
        raise invalid_spec(f"asking for a repair: {manager.name} is paused", "set spec.paused to false first")
    what = f"repair {names[0]} of"
    confirm(what, manager.name, "the host may be rebooted with the pods that cannot move, and may lose its container images", yes=yes)
    manager.request(Wish("repair", {REPAIR_ANNOTATION: f"{names[0]}@{context.timestamp()}"}, what + " {}"), wait)
