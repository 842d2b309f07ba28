"""Which taints a Node must have, and whether any Node takes ordinary pods."""

from collections.abc import Iterator

from sealcluster.api.hosts import TaintEffect
from sealcluster.api.registration import TEMPORARY_TAINTS
from sealcluster.core.cluster_facts import NodeFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.images.resolved import version_numbers
from sealcluster.core.objects import short_list
from sealcluster.core.view import ClusterView
from sealcluster.render.kubeadm.enforced import control_plane_taints
from sealcluster.render.kubeadm.inputs import NEWEST_MINOR
from sealcluster.rules.names import CONTROL_PLANE_TAINTS

Taint = tuple[str, str, str]
"""The key, value and effect of a taint. Key and effect identify it."""


def wanted_taints(view: ClusterView, host: HostView, node: NodeFacts) -> tuple[Taint, ...] | None:
    """Return the taints that the Node must have, including that of the control plane.

    Return None if the spec says nothing of them and we never set any. An empty list in the spec means no taint at all.
    Unless the host is also a worker, any other list adds to the control plane's taint, as it does when the host joins.
    """
    spec = host.spec
    assert spec is not None
    is_left_to_kubeadm = spec.taints is None and not spec.is_also_worker
    if is_left_to_kubeadm and node.our_taints is None:
        return None
    of_spec = tuple((taint.key, taint.value, str(taint.effect)) for taint in spec.taints or ())
    has_worker_role = not spec.is_control_plane or spec.is_also_worker
    runs_workloads = has_worker_role or spec.taints == () or len(view.desired_hosts) == 1
    if runs_workloads:
        return of_spec
    overridden = {taint_id(taint) for taint in of_spec}
    kept = [taint for taint in _of_kubeadm(node) if taint_id(taint) not in overridden]
    return (*kept, *of_spec)


def managed_taints(node: NodeFacts, wanted: tuple[Taint, ...]) -> set[Taint]:
    """Return those of the Node's taints that the wanted ones replace."""
    managed_ids = {taint_id(taint) for taint in wanted} | (node.our_taints or frozenset())
    return {taint for taint in node.taints if taint_id(taint) in managed_ids or _is_control_plane_taint(taint)}


def taint_id(taint: Taint) -> tuple[str, str]:
    """Return the key and the effect of a taint."""
    key, _, effect = taint
    return key, effect


def taint_warnings(view: ClusterView) -> Iterator[str]:
    """Yield a warning if taints keep ordinary pods from every Node, once the spec is in force."""
    if any(view.node(host) is None for host in view.desired_hosts):
        return  # the missing Node may take them
    obstacles: set[str] = set()
    for taints in _future_taints(view):
        repelling = {key for key, _, effect in taints if effect != TaintEffect.PREFER_NO_SCHEDULE}
        lasting = {key for key in repelling if not key.startswith(TEMPORARY_TAINTS)}
        if not lasting:
            return
        obstacles |= lasting
    if not obstacles:
        return
    remedy = "remove the taints of one Node"
    if obstacles.issubset(CONTROL_PLANE_TAINTS):
        remedy = "give control-plane hosts the roles [control-plane, worker] in spec.hosts, which restarts nothing"
    yield f"no Node takes pods without a toleration, because each has a taint ({short_list(sorted(obstacles))}): add a worker, or {remedy}"


def _future_taints(view: ClusterView) -> Iterator[set[Taint]]:
    """Yield the taints of each Node that stays, as they will be when it follows the spec."""
    for host in view.desired_hosts:
        node = view.node(host)
        assert node is not None
        wanted = wanted_taints(view, host, node)
        taints = set(node.taints)
        yield taints if wanted is None else (taints - managed_taints(node, wanted)) | set(wanted)
    joined_by_others = (node for node in view.cluster.nodes.values() if node.name not in view.hosts)
    yield from (set(node.taints) for node in joined_by_others)


def _of_kubeadm(node: NodeFacts) -> list[Taint]:
    """Return the control-plane taints that the Node has, or else those that kubeadm sets in its version."""
    if present := [taint for taint in node.taints if _is_control_plane_taint(taint)]:
        return present
    numbers = version_numbers(node.version)
    minor = numbers[1] if numbers else NEWEST_MINOR
    return [(taint["key"], "", taint["effect"]) for taint in control_plane_taints(minor)]


def _is_control_plane_taint(taint: Taint) -> bool:
    key, _, _ = taint
    return key in CONTROL_PLANE_TAINTS
