"""The load balancer of each worker: a static pod that forwards to the API servers.

The worker's join writes it first (`phases/steps/join.py`). This phase waits until it answers, and rewrites it when the control plane changes.
"""

from __future__ import annotations

import re
from collections.abc import Mapping

from sealcluster.api.conditions import ConditionType, Reason
from sealcluster.core.conditions import ConditionValue
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import ConnectKubelet, Job, WriteBalancer
from sealcluster.core.paths import MANIFESTS
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase, provisioning
from sealcluster.rules import waits
from sealcluster.rules.adoption.conversion import prepared
from sealcluster.rules.load_balancer import (
    EXTERNAL,
    balancer,
    balancer_answers,
    balancer_files,
    balancer_known,
    balancer_manifest,
    balancer_written,
    other_manifests,
)

WRITE = ActionType("write", "write the load balancer", Stops.NOTHING)
WAIT = ActionType("wait", "start the load balancer", Stops.NOTHING)
CONNECT = ActionType("connect", "connect kubelet to the load balancer", Stops.NOTHING)
WRITE_JOB = "load-balancer"
_CRASH_REMEDY = "remove the cause on the worker, or correct spec.endpoint.loadBalancerImage; its kubelet starts the container again"
_ADDRESS = re.compile(r"https://[\d.]+:")


class LoadBalancer(Phase):
    """lvscare or haproxy on every worker, in front of all control-plane hosts."""

    name = "load-balancer"
    title = "configuring the workers' load balancers"
    stall_reason = Reason.ENDPOINT_UNREACHABLE

    def plan(self, view: ClusterView) -> PhasePlan:
        """Joined workers whose files differ, and those whose load balancer does not answer yet. Needs no images once the files exist."""
        actions, problems = [], []
        done = 0
        workers = [h for h in view.workers if view.joined(h) and balancer_known(view, h) and prepared(h)]
        if not view.joined_control_plane:
            return PhasePlan(total=len(view.workers))
        for host in workers:
            own = balancer(view, host) != EXTERNAL
            interrupted = host.facts is not None and WRITE_JOB in host.facts.journal and not host.done(WRITE_JOB)
            if own and (interrupted or not balancer_written(view, host)):
                actions.append(Action(self.name, WRITE, host.name, why="its list of API servers differs", job=WRITE_JOB))
            elif own and not balancer_answers(view, host):
                waiting_for = waits.for_health("the load balancer to answer", host.name)
                actions.append(Action(self.name, WAIT, host.name, why="its pod is starting", waiting_for=waiting_for, watch=(host.name,)))
                if host.facts is not None and host.facts.balancer_crash:
                    message = f"starting the load balancer on {host.name}: {host.facts.balancer_crash}"
                    problems.append(Problem(Reason.ENDPOINT_UNREACHABLE, message, host.name, self.name, _CRASH_REMEDY, terminal=False))
            elif _bypassed(host):
                actions.append(Action(self.name, CONNECT, host.name, why="it depends on one API server"))
            else:
                done += 1
        return PhasePlan(tuple(actions), tuple(problems), done=done, total=len(view.workers))

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Write the files. kubelet starts the pod."""
        host = view.hosts[action.host]
        if action.type is CONNECT:
            server = f"https://{view.spec.endpoint.domain}:{view.spec.endpoint.port}"
            await context.executor.run(
                host.name, Job("connect-kubelet", digest(server), ConnectKubelet(server), timeout=60), reason=Reason.HOST_CHANGE_FAILED
            )
            return
        files = balancer_files(view, host)
        remove = tuple(f"{MANIFESTS}/{m}" for m in other_manifests(view, host))
        identity = digest(*(part for f in files for part in (f.path, f.content)), *remove)
        op = WriteBalancer(files, remove, balancer_manifest(view, host).removesuffix(".yaml"))
        await context.executor.run(host.name, Job(WRITE_JOB, identity, op, timeout=120), reason=Reason.HOST_CHANGE_FAILED)

    def conditions(self, view: ClusterView, plan: PhasePlan) -> Mapping[ConditionType, ConditionValue]:
        """Whether every load balancer answers. Only its own worker can tell. Those of workers in maintenance do not matter."""
        unseen = [h.name for h in view.workers if h.maintenance or (view.joined(h) and h.facts is None)]
        value = provisioning(plan, "the load balancer of a worker does not answer yet")
        if unseen and not plan.actions and plan.done + len(unseen) >= plan.total:
            missed = [name for name in unseen if not view.hosts[name].maintenance]
            text = f"cannot be observed on {', '.join(missed[:10])}"
            value = ConditionValue.unknown(Reason.HOST_UNREACHABLE, text) if missed else ConditionValue.true()
        return {ConditionType.ENDPOINT_REACHABLE: value}


def _bypassed(host: HostView) -> bool:
    """True if the kubelet uses the address of one API server, as it does on workers that some earlier releases joined."""
    return host.facts is not None and _ADDRESS.match(host.facts.kubelet_server) is not None
