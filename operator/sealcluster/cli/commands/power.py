"""`sealcluster power`."""

from __future__ import annotations

import asyncio
import secrets
from collections.abc import Callable
from dataclasses import asdict, dataclass
from typing import Annotated

import typer

from sealcluster.api import POWER_ANNOTATION, Host
from sealcluster.cli import errors
from sealcluster.cli.context import Context, present
from sealcluster.cli.hosts.targets import select_hosts
from sealcluster.cli.input.confirmation import confirm
from sealcluster.cli.managers.base import Manager, Wish
from sealcluster.cli.managers.choice import manager_of
from sealcluster.cli.options import ClusterOption, ManagementOptions, OutputOptions, WaitOptions
from sealcluster.cli.output.columns import table
from sealcluster.cli.session import desired_of
from sealcluster.cli.state.settings import Settings
from sealcluster.cli.typer_support import Command, flatten_options
from sealcluster.core.errors import SealError, invalid_spec
from sealcluster.core.ports import Management
from sealcluster.core.power import PowerRequest
from sealcluster.core.state import StateRecord
from sealcluster.core.state.power import Cause
from sealcluster.engine.hosts.bmc_access import bmc_target
from sealcluster.engine.hosts.connections import FirstHostKeys, SecretCache
from sealcluster.rules.power.proof import reading_of

PARALLEL = 20
"""BMCs that are read at the same time."""

HostArgument = Annotated[str, typer.Argument(metavar="HOST", help="Name or address of the host.")]
Yes = Annotated[bool, typer.Option("-y", "--yes", help="Do not ask for confirmation.")]


@dataclass(frozen=True)
class Reading:
    """What a BMC says of its host."""

    host: str
    bmc: str
    power: str
    problem: str


def status(
    management: ManagementOptions,
    output: OutputOptions,
    context: Context,
    hosts: Annotated[list[str] | None, typer.Argument(metavar="[HOST]...", help="Default: all hosts with a BMC.")] = None,
    cluster: ClusterOption = None,
) -> None:
    """Ask BMCs whether their hosts are on. This workstation connects to them, whoever manages the cluster.

    Exits with code 1 if a BMC does not answer, or has not passed the check that it belongs to its host.
    """
    manager = manager_of(context, management, cluster)
    selected = select_hosts(manager.cluster(), hosts=",".join(hosts or ()))
    with_bmc = [host for host in selected if host.bmc is not None]
    if not with_bmc or (hosts and len(with_bmc) < len(selected)):
        lacking = next(host.name for host in selected if host.bmc is None)
        raise invalid_spec(f"reading the power of {lacking}: its entry in spec.hosts has no bmc", "add one; docs/dead-hosts.md shows how")
    readings = _read(context, manager, with_bmc)
    lines = table(("HOST", "BMC", "POWER", "PROBLEM"), [[each.host, each.bmc, each.power, each.problem] for each in readings])
    present(output.format, lines, {"hosts": [asdict(each) for each in readings]})
    if any(each.problem for each in readings):
        raise typer.Exit(errors.FAILED)


def _read(context: Context, manager: Manager, hosts: list[Host]) -> list[Reading]:
    desired = desired_of(manager.cluster())

    async def work(records: Management) -> list[Reading]:
        state = (await records.load_state())[0] or StateRecord("")
        texts, slots = SecretCache(records), asyncio.Semaphore(PARALLEL)
        async with context.environment.connect(context.common.root, Settings()) as connections:
            bmcs = connections.ports(records).bmcs

            async def read(host: Host) -> Reading:
                assert host.bmc is not None
                try:
                    async with slots:
                        systems = await bmcs.systems(await bmc_target(desired, texts, host, FirstHostKeys(lambda: state)))
                except SealError as error:
                    return Reading(host.name, host.bmc.place, "Unknown", error.with_remedy())
                return Reading(host.name, host.bmc.place, *reading_of(state.bmcs.get(host.name), host.bmc.place, systems))

            return await asyncio.gather(*map(read, hosts))

    return manager.with_records(work)


def _ask(manager: Manager, verb: Cause, hosts: list[str], wait: WaitOptions, effect: str = "", *, yes: bool = False) -> None:
    """Has the manager carry the request out. `effect` is what the user must confirm first."""
    names = tuple(str(host.name) for host in select_hosts(manager.cluster(), hosts=",".join(hosts)))
    if len(names) > 1 and verb is not Cause.IS_OFF:
        raise invalid_spec(f"selecting hosts: power {verb} takes one host, not {len(names)}", "run the command once for each host")
    if manager.cluster().spec.paused:
        raise invalid_spec(f"asking for power {verb}: {manager.name} is paused", "set spec.paused to false first")
    listed = ", ".join(names)
    what = f"fail over the pods of {listed} in" if verb is Cause.IS_OFF else f"power {verb} {listed} of"
    if effect:
        confirm(what, manager.name, effect, yes=yes)
    value = f"{PowerRequest(verb, names)}@{manager.context.timestamp()}-{secrets.token_hex(2)}"
    manager.request(Wish(f"power {verb}", {POWER_ANNOTATION: value}, what + " {}"), wait)


def on(host: HostArgument, wait: WaitOptions, management: ManagementOptions, context: Context, cluster: ClusterOption = None) -> None:
    """Power a host on through its BMC, and return it to service."""
    _ask(manager_of(context, management, cluster), Cause.ON, [host], wait)


def off(
    host: HostArgument, wait: WaitOptions, management: ManagementOptions, context: Context, cluster: ClusterOption = None, yes: Yes = False
) -> None:
    """Power a host off. A working host is drained first. A dead host is fenced: its pods fail over once it is off."""
    effect = "its power is cut without a shutdown, and stays off"
    _ask(manager_of(context, management, cluster), Cause.OFF, [host], wait, effect, yes=yes)


def cycle(
    host: HostArgument, wait: WaitOptions, management: ManagementOptions, context: Context, cluster: ClusterOption = None, yes: Yes = False
) -> None:
    """Power a host off as `off` does, then power it on and return it to service."""
    effect = "its power is cut without a shutdown"
    _ask(manager_of(context, management, cluster), Cause.CYCLE, [host], wait, effect, yes=yes)


def is_off(
    hosts: Annotated[list[str], typer.Argument(metavar="HOST...", help="Names or addresses of the hosts.")],
    wait: WaitOptions,
    management: ManagementOptions,
    context: Context,
    cluster: ClusterOption = None,
    yes: Yes = False,
) -> None:
    """Confirm that hosts are off, so that their pods and volumes fail over. It needs no BMC, and is refused for a host that answers.

    The hosts stay in the cluster, and return by themselves when they boot.
    """
    effect = "if a host only lacks its network, two pods may write to the same volume"
    _ask(manager_of(context, management, cluster), Cause.IS_OFF, hosts, wait, effect, yes=yes)


_SUMMARIES: dict[Callable[..., None], str] = {
    status: "Ask BMCs whether their hosts are on.",
    on: "Power a host on.",
    off: "Drain or fence a host, and power it off.",
    cycle: "Power a host off and on.",
    is_off: "Fail over the pods of powered-off hosts.",
}
group = typer.Typer(no_args_is_help=True, rich_markup_mode=None)
for _command, _summary in _SUMMARIES.items():
    group.command(_command.__name__.replace("_", "-"), cls=Command, short_help=_summary)(flatten_options(_command))
