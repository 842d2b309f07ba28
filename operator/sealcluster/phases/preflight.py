"""Preflight: report the failed checks of `rules.preflight.checks`. A host that fails is left out; the others go on.

On request, it installs the packages that the checks name.
"""

from __future__ import annotations

from sealcluster.api.conditions import Reason
from sealcluster.core.host_view import HostView
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.rules.preflight.checks import CLUSTER, checks_of, excluded, preflight
from sealcluster.rules.preflight.packages import being_prepared, installations
from sealcluster.rules.preflight.report_line import Check

INSTALL = ActionType("install-packages", "install {subject}", Stops.NOTHING)
ASK = ActionType("ask", "check what the images need", Stops.NOTHING)


class Preflight(Phase):
    """Checks of hosts that are not part of the cluster yet."""

    name = "preflight"
    title = "checking hosts"

    def plan(self, view: ClusterView) -> PhasePlan:
        """Problems, and actions for the hosts that will pass without a person."""
        checks = [c for c in preflight(view) if c.blocks]
        prepared = being_prepared(view, checks)
        problems = []
        for check in checks:
            if check.host in prepared and check.scope != CLUSTER:
                continue
            concerned = view.desired if check.scope == CLUSTER or check.host not in view.hosts else (view.hosts[check.host],)
            joining = not all(view.joined(h) for h in concerned)
            if joining or check.reason in (Reason.HOST_OF_ANOTHER_CLUSTER, Reason.HOST_IDENTITY_CHANGED):
                problems.append(
                    Problem(
                        reason=check.reason,
                        message=f"{check.host}: {check.message}" if check.host and check.scope != CLUSTER else check.message,
                        host=check.host if check.scope != CLUSTER else "",
                        phase=self.name,
                        remedy=check.remedy,
                        cluster=check.scope == CLUSTER,
                        excludes=True,
                    )
                )
        problems += [self._duplicate(host, other) for host in view.hosts.values() if (other := _other_name(view, host)) is not None]
        out = excluded(checks, (h.name for h in view.desired))
        passed = sum(1 for h in view.desired if h.facts is not None and h.name not in out)
        return PhasePlan(self._preparations(view, checks, prepared), tuple(problems), done=passed, total=len(view.desired))

    def _preparations(self, view: ClusterView, checks: list[Check], hosts: frozenset[str]) -> tuple[Action, ...]:
        missing = installations(view, checks) if hosts else {}
        actions = []
        for name in sorted(hosts):
            if name not in missing:
                actions.append(Action(self.name, ASK, name, why="they declare more than the host was asked for"))
            elif view.desired_images(view.hosts[name]):  # they may need more
                actions.append(Action(self.name, INSTALL, name, why="preflight misses them", subject=" ".join(missing[name].packages)))
        return tuple(actions)

    def _duplicate(self, host: HostView, other: HostView) -> Problem:
        text = f"{host.name}: the machine at {host.address} is already host {other.name}"
        return Problem(Reason.DUPLICATE_MACHINE_ID, text, host.name, self.name, excludes=True)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Install the packages. To ask a host takes nothing more: it is observed after every action."""
        if action.type is INSTALL:
            missing = installations(view, checks_of(view, view.hosts[action.host]))
            await context.executor.install(action.host, missing[action.host])


def _other_name(view: ClusterView, host: HostView) -> HostView | None:
    """The other host of the spec that this machine is already; None if there is none, or if it is leaving."""
    owner = host.facts.owner if host.facts is not None and host.spec is not None else None
    other = view.hosts.get(owner.name) if owner is not None and owner.cluster_id == view.state.cluster_id else None
    stays = other is not None and other.name != host.name and other.entry is not None and other.spec is not None and not other.leaving
    return other if stays else None
