"""Judges the health of a cluster from one view, as one condition for each aspect: the control plane, etcd, the workers, the pod network.

These detailed conditions tell a person where to look, and `status/conditions.py` sums them up as Ready. The health of the cluster
must be observed before it is called good: a phase with nothing to plan, or a test that has not run, proves nothing.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.conditions import Reason
from sealcluster.api.reasons.catalog import CATALOGUE, Nature
from sealcluster.api.status import ConditionStatus
from sealcluster.core.conditions import ConditionValue
from sealcluster.core.etcd.quorum import etcd_state
from sealcluster.core.host_view import HostView
from sealcluster.core.hosts.service import Service, service_of
from sealcluster.core.objects import short_list
from sealcluster.core.plan import PhasePlan, Problem
from sealcluster.core.reuse import reusable
from sealcluster.core.view import ClusterView
from sealcluster.phases import Phase
from sealcluster.phases.application_images import unready_add_on
from sealcluster.rules.etcd.health import NOSPACE, alarms, member_differences, space_warning
from sealcluster.rules.etcd.restore_checks import lost_quorum_problems
from sealcluster.rules.repair.diagnosis import Diagnosis
from sealcluster.status.causes import why_unready, with_causes
from sealcluster.status.conditions import HEALTH, first_failing
from sealcluster.status.problems import with_remedy


@reusable
def _conditions(view: ClusterView, phase: Phase, plan: PhasePlan) -> Mapping[C, ConditionValue]:
    return phase.conditions(view, plan)


def detailed_conditions(
    view: ClusterView,
    phases: Mapping[str, Phase],
    plans: Mapping[str, PhasePlan],
    problems: tuple[Problem, ...],
    causes: Sequence[Diagnosis],
) -> dict[C, ConditionValue]:
    """Return the condition for each aspect of the cluster's health.

    Later steps overrule earlier ones: first come the observations, then what the phases say, and last the problems. Each problem spoils the
    condition that the catalogue of reasons names for it.
    """
    details: dict[C, ConditionValue] = {C.SPEC_VALID: ConditionValue.true()}
    for kind in (C.CREDENTIALS_VALID, C.HOSTS_REACHABLE, C.PREFLIGHT_PASSED, C.IMAGE_AVAILABLE):
        details[kind] = ConditionValue.true()
    if not view.images:
        details[C.IMAGE_AVAILABLE] = ConditionValue.unknown()
    details.update(_control_plane(view))
    details.update(with_causes(view, causes, details))
    details.update(_without_proof(view, details))
    details[C.NETWORK_HEALTHY] = _network(view)
    for name, phase in phases.items():
        if type(phase).conditions is not Phase.conditions:  # most phases have none
            details.update(_conditions(view, phase, plans.get(name, PhasePlan())))
    details.update(_too_early_to_judge(view, details))
    by_condition: dict[C, list[Problem]] = {}
    for problem in problems:
        entry = CATALOGUE[problem.reason]
        host = view.hosts.get(problem.host)
        of_control_plane = entry.condition is C.WORKERS_READY and host is not None and host.is_control_plane
        condition = C.CONTROL_PLANE_HEALTHY if of_control_plane else entry.condition
        if condition is not None and condition in details and entry.nature is not Nature.NORMAL:
            by_condition.setdefault(condition, []).append(problem)
    for kind, found in by_condition.items():
        first = min(found, key=lambda p: not p.terminal)
        more = f" (and {len(found) - 1} more)" if len(found) > 1 else ""
        bad = ConditionValue.true if kind is C.DRIFTED else ConditionValue.false  # the only condition that is good when False
        details[kind] = bad(first.reason, f"{first.message}{more}; {first.written_remedy}")
    return details


def why_not_ready(view: ClusterView, details: Mapping[C, ConditionValue]) -> str:
    """Name the first thing that prevents Ready although everything is applied; empty if nothing does. A refused spec is left out."""
    if view.network.faults:
        return f"the pod network: {view.network.fault}"
    if view.first_unhealthy:
        return view.first_unhealthy.text
    if untested := untested_hosts(view, view.desired_hosts):
        return f"a test pod to start on {untested}"
    kind = first_failing(details, (kind for kind in HEALTH if kind is not C.SPEC_VALID))
    if kind is C.NETWORK_HEALTHY:
        return f"the pod network: {view.network.kubelet_fault or view.network.doubt}"
    if kind is C.GUESTS_APPLIED and unready_add_on(view) == details[kind]:
        return details[kind].message
    return "" if kind is None else f"the condition {kind.value}"


def untested_hosts(view: ClusterView, hosts: Sequence[HostView]) -> str:
    """Name those of these hosts that lack only their first test pod; empty if none does."""
    names = [host.name for host in hosts if host.untested and service_of(view, host) is Service.UNTESTED]
    return short_list(names) if names else ""


def _without_proof(view: ClusterView, details: Mapping[C, ConditionValue]) -> dict[C, ConditionValue]:
    """Return corrections of the conditions that are True although a host has started no pod. A test that has not run has not passed."""
    corrections = {}
    for kind, hosts in ((C.CONTROL_PLANE_HEALTHY, view.control_plane), (C.WORKERS_READY, view.workers)):
        if details[kind].status is ConditionStatus.TRUE and (untested := untested_hosts(view, hosts)):
            corrections[kind] = ConditionValue.false(Reason.PROVISIONING, f"no test pod has started on {untested} yet")
    return corrections


def _too_early_to_judge(view: ClusterView, details: Mapping[C, ConditionValue]) -> dict[C, ConditionValue]:
    """Return corrections of what the phases report without a host, a control plane or the images.

    A phase that can plan nothing yet looks like one that has finished.
    """

    def having(status: ConditionStatus, *kinds: C) -> list[C]:
        return [kind for kind in kinds if kind in details and details[kind].status is status]

    if not view.initialized:
        premature = having(ConditionStatus.TRUE, C.ENDPOINT_REACHABLE, C.GUESTS_APPLIED)
        corrections = dict.fromkeys(premature, details[C.CONTROL_PLANE_INITIALIZED])
        if not any(host.facts or host.entry for host in view.hosts.values()):
            unknown = ConditionValue.unknown(message="cannot be judged before a host has answered")
            corrections |= dict.fromkeys((C.CREDENTIALS_VALID, C.PREFLIGHT_PASSED), unknown)
        return corrections
    needs_no_images = view.adopted and not view.spec.images
    if view.images or needs_no_images:
        return {}
    # Without the images nobody knows what should be on the hosts.
    unfounded = [*having(ConditionStatus.FALSE, C.REGISTRY_AVAILABLE, C.ENDPOINT_REACHABLE), C.GUESTS_APPLIED]
    return dict.fromkeys(unfounded, ConditionValue.unknown(message="cannot be judged before the cluster images are available"))


def _counted(number: int, what: str) -> str:
    return f"{number} {what}{'' if number == 1 else 's'}"


@reusable
def _control_plane(view: ClusterView) -> dict[C, ConditionValue]:
    if not view.initialized:
        missing = ConditionValue.false(Reason.PROVISIONING, "it is not adopted yet" if view.adopted else "kubeadm init has not run yet")
        return {C.CONTROL_PLANE_INITIALIZED: missing, C.AVAILABLE: missing, C.CONTROL_PLANE_HEALTHY: missing, C.ETCD_HEALTHY: missing,
                C.WORKERS_READY: ConditionValue.false(Reason.PROVISIONING, "there are no nodes yet")}  # fmt: skip
    found = {C.CONTROL_PLANE_INITIALIZED: ConditionValue.true()}
    if view.cluster.reachable:
        found[C.AVAILABLE] = ConditionValue.true(
            Reason.CONTROL_PLANE_SERVING, f"{len(view.cluster.ready_control_plane)} of {len(view.control_plane)} API servers answer"
        )
    else:
        found[C.AVAILABLE] = ConditionValue.false(Reason.CONTROL_PLANE_UNHEALTHY, view.cluster.error or "no API server answers")
    silent = [h.name for h in view.control_plane if h.name not in view.cluster.ready_control_plane]
    found[C.CONTROL_PLANE_HEALTHY] = (
        ConditionValue.false(Reason.CONTROL_PLANE_UNHEALTHY, f"the API server does not answer on {', '.join(silent)}")
        if silent
        else _nodes(view, view.control_plane, "control-plane node")
    )
    found[C.ETCD_HEALTHY] = _etcd(view)
    found[C.WORKERS_READY] = _nodes(view, view.workers, "worker")
    lacks_dns_without_cause = view.cluster.reachable and not view.cluster.dns_ready and not view.network.faults
    if found[C.WORKERS_READY].status is ConditionStatus.TRUE and lacks_dns_without_cause:
        found[C.WORKERS_READY] = ConditionValue.false(Reason.NODES_NOT_READY, "no CoreDNS pod is Ready, so that no name can be resolved")
    return found


def _etcd(view: ClusterView) -> ConditionValue:
    """Judges etcd by its alarms, its list of members and their health, in this order."""
    # A command looks only once, so it never sees a host stay away for longer than a reboot.
    if not view.by_operator and not view.restoring and (lost := lost_quorum_problems(view, patience=0.0)):
        return ConditionValue.false(Reason.ETCD_UNHEALTHY, f"{lost[0].message}; {with_remedy(view, lost[0]).written_remedy}")
    if all(h.facts is None for h in view.control_plane):
        return ConditionValue.unknown(message="no control-plane host can be observed")
    if alarms(view, NOSPACE):
        return ConditionValue.false(Reason.ETCD_FULL, "etcd refuses writes (alarm NOSPACE): its database has reached its quota")
    if differences := member_differences(view):
        return ConditionValue.false(Reason.ETCD_MEMBERS_DIFFER, "; ".join(differences))
    etcd = etcd_state(view)
    unhealthy = sorted({h.name for h in view.control_plane} - etcd.healthy)
    if unhealthy or etcd.learners or len(etcd.voters) != len(view.control_plane):
        text = f"{etcd.healthy_voters} of {len(etcd.voters) or len(view.control_plane)} voting members are healthy; not: {', '.join(unhealthy)}"
        return ConditionValue.false(Reason.ETCD_UNHEALTHY, text)
    return ConditionValue.true(message="; ".join(filter(None, (_counted(len(etcd.voters), "voting member"), space_warning(view)))))


def _pressure(view: ClusterView, hosts: Sequence[HostView]) -> str:
    """Names the Nodes of these hosts that are under pressure; empty if none is."""
    nodes = [node for host in hosts if (node := view.node(host)) and node.pressure]
    more = f" (and {len(nodes) - 10} more)" if len(nodes) > 10 else ""
    return ", ".join(f"{node.name} has {' and '.join(node.pressure)}" for node in nodes[:10]) + more


def _network(view: ClusterView) -> ConditionValue:
    """Return whether the pod network, Services and DNS work."""
    verdict = view.network
    if faults := "; ".join(filter(None, (verdict.fault, verdict.kubelet_fault))):
        return ConditionValue.false(Reason.NETWORK_UNHEALTHY, faults)
    if verdict.doubt and verdict.built_in:
        return ConditionValue.false(Reason.PROVISIONING, f"it is being checked: {verdict.doubt}")
    if verdict.doubt:
        return ConditionValue.unknown(message=f"it is being checked: {verdict.doubt}")
    if not verdict.works:
        return ConditionValue.unknown(message="no host with a Ready Node can be probed")
    if not view.cluster.dns_ready:
        return ConditionValue.unknown(message="DNS cannot be probed while no CoreDNS pod is Ready")
    hosts = _counted(verdict.hosts, "host")
    if verdict.remark:
        return ConditionValue.true(message=f"the probes find no fault on {hosts}; {verdict.remark}")
    if not verdict.built_in:
        return ConditionValue.true(message=f"the probes find no fault on {hosts}")
    return ConditionValue.true(message=f"pod traffic, Services and DNS work on {hosts}")


def _nodes(view: ClusterView, hosts: Sequence[HostView], what: str) -> ConditionValue:
    """Whether the Nodes of these hosts are Ready and take pods."""
    aside = [h.name for h in hosts if h.set_aside]
    hosts = [h for h in hosts if not h.set_aside]
    unready = [h.name for h in hosts if not view.has_ready_node(h)]
    pressure = _pressure(view, hosts)
    if unready:
        ready = f"{len(hosts) - len(unready)} of {len(hosts)} {what}s are Ready"
        words = why_unready(view, unready)
        return ConditionValue.false(
            Reason.NODES_NOT_READY, "; ".join(filter(None, (ready, f"not: {', '.join(unready[:10])}", words, pressure)))
        )
    if pressure:
        return ConditionValue.false(Reason.NODE_PRESSURE, f"{pressure}: the kubelet evicts pods and refuses new ones")
    if held := [h.name for h in hosts if (node := view.node(h)) and node.awaits_flannel and view.joined(h)]:
        text = f"{held[0]} still has the condition NetworkUnavailable from its join, and gets no pods: delete Flannel's pod on it"
        return ConditionValue.false(Reason.NODES_NOT_READY, text)
    if aside:
        return ConditionValue.true(message=f"{_counted(len(hosts), what)} Ready; in maintenance: {', '.join(aside[:10])}")
    if not hosts:
        return ConditionValue.true(message=f"there are no {what}s")
    return ConditionValue.true(message=f"{_counted(len(hosts), what)} {'is' if len(hosts) == 1 else 'are'} Ready")
