"""Switch hosts at a person's request, repair dead ones, and take them back. See docs/dead-hosts.md.

The state record has the next step of each outage, so that another operator finishes what this one began.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator

from sealcluster.api import POWER_ANNOTATION
from sealcluster.api.status import HostState
from sealcluster.core.activities import Activity
from sealcluster.core.host_view import HostView
from sealcluster.core.permits import OUT_OF_SERVICE, RECORDS, UPKEEP, Permit
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.power import PowerRequest
from sealcluster.core.state import Cause, Outage, StateRecord, Step
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.phases.base import Context, Phase
from sealcluster.phases.steps.power_request import serve_request
from sealcluster.phases.steps.switching import Switching
from sealcluster.rules import waits
from sealcluster.rules.names import CHECK_BMCS, POWER, REACHABLE_API_SERVER
from sealcluster.rules.power import messages, outages, repair
from sealcluster.rules.power.proof import current_record, is_check_due
from sealcluster.rules.power.requests import is_still_urgent, is_urgent
from sealcluster.rules.requests import requested

SERVE = ActionType("serve", "accept or refuse the request to switch a host", Stops.NOTHING)
BEGIN = ActionType("begin", "begin the repair of {subject}", Stops.NOTHING)
SWITCH_OFF = ActionType("switch-off", "switch off", Stops.POWER)
AWAIT_OFF = ActionType("await-off", "see whether it has gone off", Stops.NOTHING)
CALL_OFF = ActionType("call-off", "leave it switched on", Stops.NOTHING)
FREE = ActionType("free", "free its pods and volumes", Stops.PODS)
SKIP_FREE = ActionType("skip-free", "give up freeing its pods", Stops.NOTHING)
SWITCH_ON = ActionType("switch-on", "switch on", Stops.NOTHING)
TAKE_BACK = ActionType("take-back", "take it back", Stops.NOTHING)
UNTAINT = ActionType("untaint", "put its Node into service again", Stops.NOTHING)
FORGET = ActionType("forget", "record the end of its outage", Stops.NOTHING)


class PowerControl(Phase):
    """The phase that deals with hosts that are dead or off."""

    name = POWER
    title = "switching hosts"
    permit = UPKEEP.also_during(
        Activity.RESTORE, Activity.DELETION, Activity.REMOVAL, *OUT_OF_SERVICE
    )  # restores and deletions need every host
    installs = False
    host_state = HostState.MAINTENANCE
    changes_nodes = True

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan the next step of each outage, and the beginning of at most one more."""
        found: list[Action | Problem] = []
        for host in view.hosts.values():
            if outages.needs_taint_removed(view, host):
                found.append(self._action(UNTAINT, host, "it runs again"))
            if (outage := view.state.outages.get(host.name)) is not None:
                found.extend(self._next_step(view, host, outage))
        found.extend(self._request(view) if requested(view, POWER_ANNOTATION) else self._repairs(view))
        actions = tuple(each for each in found if isinstance(each, Action) and _is_possible(view, each))
        problems = tuple(each for each in found if isinstance(each, Problem))
        return PhasePlan(actions, problems)

    def permit_of(self, view: ClusterView, action: Action) -> Permit:
        """Let the steps that need no records pass without them."""
        return self.permit.without(*RECORDS) if _passes_hold(view, action) else self.permit

    def _action(self, kind: ActionType, host: HostView, why: str, wait: Wait | None = None, *, urgent: bool = False) -> Action:
        """Return an action in a queue of its own, because the host's other actions may hang on its dead connection."""
        watch = (host.name,) if wait else ()
        repairs = kind is not FREE  # freeing waits for the API, and cannot bring it back
        return Action(self.name, kind, host.name, why=why, waiting_for=wait, watch=watch, parallel=POWER, urgent=urgent, repairs=repairs)

    def _request(self, view: ClusterView) -> Iterator[Action]:
        """Yield the action that serves the annotation. A BMC that has only just been named is checked first."""
        is_failing = any(failure.problem.phase == CHECK_BMCS for failure in view.failures.values())
        is_unchecked = any(is_check_due(view, host) and current_record(view, host) is None for host in view.desired)
        can_check = not (view.restoring or view.deleting or view.hold)
        waits_for_check = is_unchecked and not is_failing and can_check
        wait = waits.for_time("the check of the BMCs") if waits_for_check else None
        yield Action(self.name, SERVE, why=f"the annotation {POWER_ANNOTATION} has a new value", waiting_for=wait)

    def _repairs(self, view: ClusterView) -> Iterator[Action | Problem]:
        """Yield the beginning of one repair, and the problems of the dead hosts that get none."""
        is_next = view.spec.host_repair is not None and repair.busy_host(view) is None
        for host in view.desired:
            if not repair.has_been_dead_for_long(view, host):
                continue
            if why := repair.reason_to_leave_dead(view, host):
                yield messages.not_repaired(view, host, why)
            elif is_next and repair.seconds_until_repair(view, host) == 0:
                is_next = False
                yield Action(self.name, BEGIN, subject=host.name, why="its kubelet and its SSH server are silent")

    def _next_step(self, view: ClusterView, host: HostView, outage: Outage) -> Iterator[Action | Problem]:
        why = messages.describe(host.name, outage)
        if outage.step == Step.ENDED:
            if outages.is_back_at_work(view, host):
                yield self._action(FORGET, host, why)
        elif outages.has_returned(view, host, outage):
            yield self._action(TAKE_BACK, host, "it runs again")
        elif outage.step == Step.SWITCH_OFF:
            yield self._switching_off(view, host, outage)
        elif outage.step == Step.FREE:
            yield self._freeing(view, host, outage)
        elif outage.step == Step.SWITCH_ON:
            yield self._action(SWITCH_ON, host, why)
            if repair.is_overdue(view, outage) and self.key(host.name, SWITCH_ON) in view.failures:
                yield messages.not_back(view, host, repair.BOOT_DEADLINE / 60)
        elif repair.is_overdue(view, outage):
            yield messages.not_back(view, host, repair.BOOT_DEADLINE / 60)
        elif outage.step == Step.BOOT:
            yield self._action(TAKE_BACK, host, why, waits.answer(host.name))

    def _switching_off(self, view: ClusterView, host: HostView, outage: Outage) -> Action:
        why = messages.describe(host.name, outage)
        objection = outages.reason_to_call_off(view, host, outage)
        if outage.orders:
            lacks_bmc = host.spec is None or self.key(host.name, AWAIT_OFF) in view.failures
            if lacks_bmc and host.facts is not None and abs(view.now - outage.time) >= outages.OBEDIENCE:
                return self._action(CALL_OFF, host, "it still answers, and its BMC does not")
            return self._action(AWAIT_OFF, host, why)
        if objection:
            return self._action(CALL_OFF, host, objection)
        wait = outages.wait_before_switching_off(view, host, outage)
        return self._action(SWITCH_OFF, host, why, wait, urgent=is_still_urgent(view, host, outage))

    def _freeing(self, view: ClusterView, host: HostView, outage: Outage) -> Action:
        why = messages.describe(host.name, outage)
        is_hindered = not view.cluster.reachable or view.hold is not None or self.key(host.name, FREE) in view.failures
        is_late = abs(view.now - outage.time) >= outages.FREE_DEADLINE
        is_given_up = view.deleting or (is_hindered and is_late)
        if is_given_up and outages.step_after_freeing(outage) is Step.SWITCH_ON:
            return self._action(SKIP_FREE, host, "it must not stay off")
        return self._action(FREE, host, why, None if view.cluster.reachable else REACHABLE_API_SERVER)

    def stale_hosts(self, view: Callable[[], ClusterView], action: Action) -> Iterable[str]:
        """Return none: the next step must not wait for the observation of a dead host."""
        return ()

    def is_withdrawn(self, view: ClusterView, action: Action) -> bool:
        """Return True for the freeing of a host that was said to be off, and answers."""
        host = view.hosts.get(action.host)
        if action.type is not FREE or host is None or host.outage is None:
            return False
        return outages.has_returned(view, host, host.outage)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Carry out one step."""
        if action.type is SERVE:
            await serve_request(context, view.annotations[POWER_ANNOTATION])
        elif action.type is BEGIN:
            await _begin_repair(context, action.subject)
        elif action.type is UNTAINT:
            await context.executor.workload.return_node(action.host)
        else:
            await _go_on(Switching(context, view, action.host), action)


def _is_possible(view: ClusterView, action: Action) -> bool:
    """Return False for a step that needs the BMC of a host that has left the spec, and taken its entry with it."""
    return action.type not in (SWITCH_OFF, AWAIT_OFF, FREE, SWITCH_ON) or view.hosts[action.host].spec is not None


def _passes_hold(view: ClusterView, action: Action) -> bool:
    """Return True for a step that needs no confirmed records. An operator inside the cluster leaves all to a command that restores.

    Switching on is safe. A command's urgent cycle is no old request, and may revive the only host that can confirm the records.
    """
    may_cycle = view.hold is not None and view.hold.problem is None and not view.by_operator
    if action.type is SERVE:
        try:
            request = PowerRequest.parse(view.annotations[POWER_ANNOTATION])
        except ValueError:  # it is refused once the hold has ended
            return False
        host = view.hosts.get(request.hosts[0])
        is_urgent_cycle = host is not None and is_urgent(view, host, request.verb)
        return not view.inside if request.verb is Cause.ON else may_cycle and is_urgent_cycle
    if action.type in (SWITCH_OFF, AWAIT_OFF):
        return may_cycle and view.state.outages[action.host].urgent
    return action.type in (SKIP_FREE, SWITCH_ON, TAKE_BACK, FORGET) and not view.inside


async def _begin_repair(context: Context, name: str) -> None:
    now = context.clock.now()

    def begun(state: StateRecord) -> StateRecord:
        return state.with_outage(name, Outage(Cause.REPAIR, Step.SWITCH_OFF, began=now, time=now))

    await context.executor.update_state(begun)


async def _go_on(switching: Switching, action: Action) -> None:
    if action.type in (SWITCH_OFF, AWAIT_OFF):
        await switching.switch_off()
    elif action.type is CALL_OFF:
        await switching.call_off(action.why)
    elif action.type is FREE:
        await switching.free()
    elif action.type is SKIP_FREE:
        await switching.advance(Step.SWITCH_ON)
    elif action.type is SWITCH_ON:
        await switching.switch_on()
    elif action.type is TAKE_BACK:
        await switching.advance(Step.ENDED)
    else:
        await switching.forget()
