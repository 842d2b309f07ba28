"""Whether a host's Node is drained, and for what. It is derived from the records and the Node, and never stored.

All decisions read the marks of a drain through this module and `core.disruption.drain_purpose`, and `phases.steps.drains` writes them.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, auto
from typing import TYPE_CHECKING

from sealcluster.api.conditions import Reason
from sealcluster.core.disruption.drain_purpose import Purpose, drained_for
from sealcluster.core.reuse import reusable

if TYPE_CHECKING:
    from sealcluster.core.cluster_facts import NodeFacts
    from sealcluster.core.host_view import HostView
    from sealcluster.core.observed_cluster import ObservedCluster
    from sealcluster.core.plan import Failure

AWAIT_REPLICAS = "wait for other replicas"
AWAIT_PLACE = "wait for a host for other replicas"
"""The steps in which a drain fails that has kept the last working pod of a workload: while the others do not work, or have no Node."""
AWAIT_ADMISSION = "wait for the admission of pods"
"""The step in which a drain fails before its cordon, because the pods that it would evict could not return."""


class Cordon(Enum):
    """Who keeps new pods off a Node."""

    NONE = auto()
    OURS = auto()
    FOREIGN = auto()
    STALE_MARK = auto()
    """A person has ended our cordon, and may have cordoned the Node again since."""
    NO_NODE = auto()
    """The host has no Node, or the API does not answer."""


@dataclass(frozen=True, slots=True)
class Drain:
    """What the records and the Node say about the drain of one host."""

    purposes: frozenset[Purpose]
    """They overlap. A repair counts from its cordon on, and the others from the end of their drain."""
    cordon: Cordon

    @property
    def is_reopened(self) -> bool:
        """True if the Node may have pods although it counts as drained. It was uncordoned, or it is the only one for its pods."""
        return bool(self.purposes) and self.is_open

    @property
    def has_planned_cordon(self) -> bool:
        """True if we have cordoned the Node for a maintenance, an update or a removal. A repair's cordon begins none of them."""
        return self.cordon is Cordon.OURS and Purpose.REPAIR not in self.purposes

    @property
    def has_our_cordon(self) -> bool:
        """True if we have cordoned the Node, for whatever work."""
        return self.cordon is Cordon.OURS

    @property
    def is_open(self) -> bool:
        """True if there is a Node that may have taken pods: nobody has cordoned it, or a person has ended our cordon."""
        return self.cordon in (Cordon.NONE, Cordon.STALE_MARK)

    @property
    def has_needless_mark(self) -> bool:
        """True if our annotation has outlived its cordon. While the host counts as drained, it shows that pods may have come."""
        return self.cordon is Cordon.STALE_MARK and not self.purposes

    def is_for(self, *purposes: Purpose) -> bool:
        """Return True if the host counts as drained for one of these purposes, even if it was uncordoned since."""
        return not self.purposes.isdisjoint(purposes)

    def holds_for(self, purpose: Purpose) -> bool:
        """Return True if the Node was drained for this purpose, and can have taken no pods since."""
        return purpose in self.purposes and not self.is_reopened


_WITHOUT_PURPOSE = {cordon: Drain(frozenset(), cordon) for cordon in Cordon}
"""Thousands of hosts in service share these."""


def drain_of(view: ObservedCluster, host: HostView) -> Drain:
    """Return the state of the host's drain."""
    purposes = []
    if recorded := drained_for(host.entry):
        purposes.append(recorded)
    if host.name in view.drained:
        purposes.append(Purpose.REMOVAL)
    if host.treatment.cordoned:
        purposes.append(Purpose.REPAIR)
    cordon = _cordon_of(view.node(host))
    return Drain(frozenset(purposes), cordon) if purposes else _WITHOUT_PURPOSE[cordon]


def is_drain_blocked(view: ObservedCluster, host: HostView) -> bool:
    """Return True if a drain under somebody else's cordon has left pods. Nothing else shows that it has begun."""
    return _cordon_of(view.node(host)) is Cordon.FOREIGN and host.name in hosts_with_blocked_drain(view)


@reusable
def hosts_with_blocked_drain(view: ObservedCluster) -> dict[str, Failure]:
    """Return the hosts on which the last round of a drain has left pods, each with that failure."""
    failures = (failure for failure in view.failures.values() if failure.problem.reason is Reason.DRAIN_BLOCKED)
    return {failure.problem.host: failure for failure in failures if failure.problem.host in view.hosts}


def is_stopped_by_replicas(view: ObservedCluster, host: HostView) -> bool:
    """Return True if the host's drain keeps the last working pod of a workload, and a person is asked because the others do not work."""
    return any(each.step == AWAIT_REPLICAS and each.problem.host == host.name and each.problem.terminal for each in view.failures.values())


def is_cordoned_by_us(node: NodeFacts) -> bool:
    """Return True if this Node has our cordon, for a caller that has read it later than the view."""
    return node.cordoned


def _cordon_of(node: NodeFacts | None) -> Cordon:
    """Return who keeps new pods off this Node."""
    if node is None:
        return Cordon.NO_NODE
    if node.cordoned:
        return Cordon.OURS
    if node.has_cordon_mark:
        return Cordon.STALE_MARK
    return Cordon.FOREIGN if node.unschedulable else Cordon.NONE
