"""Repair hosts that answer over SSH and cannot start pods. `rules.repair.treatment` decides the steps."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import replace

from sealcluster.api import REPAIR_ANNOTATION
from sealcluster.api.conditions import Reason
from sealcluster.api.status import HostState
from sealcluster.core import paths
from sealcluster.core.disruption.drain_purpose import Purpose
from sealcluster.core.disruption.drains import drain_of
from sealcluster.core.errors import JobFailed, TerminalError
from sealcluster.core.host_view import UNTREATED, HostView
from sealcluster.core.hosts.service import service_of
from sealcluster.core.ops import HealHost, Job, Reboot, RebuildRuntime
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.repair.symptoms import REPAIRABLE, Part, Symptom
from sealcluster.core.requests import with_refusal, with_served
from sealcluster.core.safety.authorisation import NOT_PROVEN
from sealcluster.core.safety.permits import UPKEEP
from sealcluster.core.state import StateRecord
from sealcluster.core.state.requests import Refusal
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.phases.steps.drains import put_back
from sealcluster.phases.steps.kubelet_certificates import trusted_ca
from sealcluster.phases.steps.repair_drain import drain_sick_host, evict_from_unready_node
from sealcluster.rules import waits
from sealcluster.rules.commands import repair_command
from sealcluster.rules.disruption.trial import keeps_cordon_of_repair
from sealcluster.rules.etcd.damage import damage_of
from sealcluster.rules.joins.missing_nodes import with_rejoins_allowed
from sealcluster.rules.kubeadm.kubeadm_inputs import patches
from sealcluster.rules.names import REACHABLE_API_SERVER
from sealcluster.rules.repair import treatment
from sealcluster.rules.repair.diagnosis import diagnoses
from sealcluster.rules.repair.repair_evidence import Blamed, blamed_state
from sealcluster.rules.repair.repair_halt import Halt, halt_after_call, is_automatic
from sealcluster.rules.repair.treatment import BOOTED, DRAIN, INTERRUPTIONS, REBOOT, REBUILD, RECORDING, RESTART, job_of
from sealcluster.rules.requests import requested
from sealcluster.rules.safety import authorisations

SERVE = ActionType("serve", "record the request for a repair", Stops.NOTHING, permit=RECORDING)
END = ActionType("end", "record the end of its repair", Stops.NOTHING, permit=RECORDING)
HALT = ActionType("halt", "stop automatic reboots and rebuilds", Stops.NOTHING, permit=RECORDING)
UNCORDON = ActionType("uncordon", "uncordon", Stops.NOTHING, permit=RECORDING)
RECOVERED = 20.0
"""Seconds for which a host must pass its tests. A unit that keeps crashing passes one now and then."""


class RepairHosts(Phase):
    """The phase that treats sick hosts. On an adopted host it only refuses requests."""

    name = treatment.PHASE
    title = "repairing hosts"
    permit = UPKEEP
    host_state = HostState.NOT_READY
    stall_reason = futile_reason = Reason.HOST_NEEDS_REPAIR
    changes_nodes = True
    installs = False

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan the answer to a new request, or else the next step of each host."""
        if requested(view, REPAIR_ANNOTATION):
            return PhasePlan((Action(self.name, SERVE, why=f"the annotation {REPAIR_ANNOTATION} has a new value"),))
        found = list(self._steps(view))
        return PhasePlan(
            tuple(each for each in found if isinstance(each, Action)), tuple(each for each in found if isinstance(each, Problem))
        )

    def _steps(self, view: ClusterView) -> Iterator[Action | Problem | None]:
        hosts = [host for host in view.hosts.values() if _needs_attention(view, host) and not host.foreign]
        causes = {each.host: each.symptom for each in diagnoses(view) if each.host} if hosts else {}
        steps = {host.name: self._step(view, host, causes) for host in hosts}
        halts = [halt for host in hosts if (halt := _halt(view, host, steps[host.name], _sick(causes)))]
        yield from halts
        first = halts[0] if halts else None
        for host in hosts:
            step = steps[host.name]
            yield _uncordon(view, host, step)
            # The records do not show yet what begins in this pass.
            if isinstance(step, Action) and step.type in INTERRUPTIONS and not view.backing_off(step.key):
                if first is not None and not treatment.is_asked(view, host):
                    step = step.after(waits.for_step(f"the repair of {first.host}", self.name, first.host))
                first = first or step
            yield step

    def _step(self, view: ClusterView, host: HostView, causes: Mapping[str, Symptom]) -> Action | Problem | None:
        if host.treatment.boot_id:
            return treatment.after_order(view, host)
        if host.name in causes and (step := treatment.next_step(view, host, causes[host.name], _sick(causes))):
            return _authorised(view, host, step)
        if view.state.is_treated(host.name):
            return None if host.treatment.running else self._end(view, host)
        is_well = host.facts is not None and not host.symptoms
        if host.treatment.halt and (is_well or host.set_aside):
            return Action(self.name, END, host.name, why="it no longer needs a person")
        return None

    def _end(self, view: ClusterView, host: HostView) -> Action | None:
        """Return the action that closes the treatment of a host that needs no step, unless its health is unknown."""
        if host.set_aside:
            return Action(self.name, END, host.name, why="it is in maintenance")
        if host.facts is None or any(symptom.part in REPAIRABLE for symptom in host.symptoms):
            return None
        may_need_member = host.was_control_plane and (host.facts.etcd is None or damage_of(view, host))
        if may_need_member and treatment.is_asked(view, host):
            return None
        is_proven = host.steady_for >= RECOVERED and host.facts_age < RECOVERED and not host.facts.pending_tests
        wait = None if is_proven else waits.for_time(f"more tests of {host.name}", host.name)
        return Action(self.name, END, host.name, why="it passes its tests", waiting_for=wait)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Record a step, and then carry it out."""
        if action.type is SERVE:
            await context.executor.update_state(lambda state: _with_request(state, view))
            return
        host = view.hosts[action.host]
        if action.type is END:
            await _record(context, host, cause="", asked=False, halt="")
        elif action.type is HALT:
            futile_at = view.now if action.subject == Halt.FUTILE else host.treatment.futile_at
            await _record(context, host, halt=action.subject, futile_at=futile_at)
        elif action.type is UNCORDON:
            await put_back(context, view, host, Purpose.REPAIR)
        elif action.type is BOOTED:
            steps, halt = {**host.treatment.steps, BOOTED.name: view.now}, host.treatment.halt
            if treatment.was_never_begun(host):
                steps.pop(host.treatment.running, None)
                halt = ""
            await _record(context, host, running="", boot_id="", steps=steps, halt=halt)
        elif action.type is RESTART:
            await _restart(context, view, host)
        else:
            await _interrupt(context, view, host, action)

    def stale_hosts(self, view: Callable[[], ClusterView], action: Action) -> Iterable[str]:
        """Return the action's host, or the one that a request names, which is tested at once."""
        return (action.host,) if action.host else tuple(name for name, host in view().hosts.items() if host.treatment.asked)


def _sick(causes: Mapping[str, Symptom]) -> list[str]:
    """Return the hosts that have failed a test. One that may only be slow has not."""
    return [name for name, cause in causes.items() if cause.part is not Part.UNANSWERED]


def _needs_attention(view: ClusterView, host: HostView) -> bool:
    return bool(host.symptoms or host.treatment.halt) or drain_of(view, host).is_for(Purpose.REPAIR) or view.state.is_treated(host.name)


def _halt(view: ClusterView, host: HostView, step: Action | Problem | None, sick: list[str]) -> Action | None:
    """Return the action that records a call for a person, if the host's step is one."""
    failure = view.failures.get(step.key) if isinstance(step, Action) and view.backing_off(step.key) else None
    calls_person = isinstance(step, Problem) or (failure is not None and failure.problem.terminal)
    if not calls_person or not is_automatic(view):
        return None
    halt = halt_after_call(view, host, sick)
    if halt == host.treatment.halt:
        return None
    return Action(treatment.PHASE, HALT, host.name, subject=halt.value, why="it needs a person")


def _uncordon(view: ClusterView, host: HostView, step: Action | Problem | None) -> Action | None:
    """Return the action that ends the repair's cordon, unless the step for which the host was drained is under way."""
    if not drain_of(view, host).is_for(Purpose.REPAIR) or host.treatment.boot_id or treatment.runs_interruption(view, host):
        return None
    goes_on = isinstance(step, Action) and not view.backing_off(step.key)
    if goes_on and treatment.has_recent_drain(view, host):
        return None
    awaited_test = keeps_cordon_of_repair(view, host) if service_of(view, host).is_unproved else None
    wait = awaited_test if view.cluster.reachable else REACHABLE_API_SERVER
    return Action(treatment.PHASE, UNCORDON, host.name, why="it was drained for a repair", waiting_for=wait)


def _authorised(view: ClusterView, host: HostView, step: Action | Problem) -> Action | Problem:
    """Return the step, with its authorisation if it is a rebuild."""
    if isinstance(step, Action) and step.type is REBUILD:
        return replace(step, authorisation=authorisations.to_rebuild_runtime(view, host))
    return step


def _with_request(state: StateRecord, view: ClusterView) -> StateRecord:
    """Return the record with the annotation's value accepted or refused. An accepted one begins the ladder anew."""
    value = view.annotations[REPAIR_ANNOTATION]
    name = value.partition("@")[0].strip()
    if why := _reason_to_refuse(view, name):
        return with_refusal(state, REPAIR_ANNOTATION, Refusal(value, why))
    state = replace(with_served(state, REPAIR_ANNOTATION, value), repair_request=value)
    if name not in view.cluster.nodes:
        state = with_rejoins_allowed(view, state)
    former = state.treatments.get(name, UNTREATED)
    steps = former.steps if former.running else {}
    return state.with_treatment(name, asked=True, halt="", futile_at=0.0, interrupted_for="", steps={**steps, treatment.REQUEST: view.now})


def _reason_to_refuse(view: ClusterView, name: str) -> str:
    host = view.hosts.get(name)
    if host is None or host.leaving or not view.joined(host):
        return f"{name!r} is not the name of a joined host in spec.hosts"
    if host.foreign:
        return f"another tool has set {name} up; convert the cluster first"
    if host.set_aside:
        return f"{name} is in maintenance; end that first"
    if missing := host.missing_data:
        return f"{name} lacks its data in {missing[0]}; mount their disk or give them up first"
    return f"{name} does not answer over SSH; power cycle it" if host.facts is None and not host.booting else ""


async def _record(context: Context, host: HostView, **changes: object) -> None:
    await context.executor.update_state(lambda state: state.with_treatment(host.name, **changes))


async def _restart(context: Context, view: ClusterView, host: HostView) -> None:
    """Restore what is damaged, and restart every unit that has failed."""
    assert host.facts is not None
    symptoms = treatment.repairable(view, host)
    cause = symptoms[0].part
    proxies = tuple(symptom.subject for symptom in symptoms if symptom.part is Part.PROXY)
    server = f"https://{view.spec.endpoint.domain}:{view.spec.endpoint.port}"
    op = HealHost(
        root=paths.rootfs(view.name),
        node=host.name,
        units=treatment.units_to_restart(view, host),
        containers=proxies if cause is Part.PROXY else (),  # they return only if containerd and the kubelet work
        addresses=cause is Part.POD_NETWORK and host.facts.has_leaked_addresses,
        network=cause is Part.POD_NETWORK and not host.facts.has_leaked_addresses,
        ca=trusted_ca(view, host),
        server=server,
        other_server=f"https://{view.leader.node_ip}:{view.spec.endpoint.port}" if view.leader else server,
        patches=patches(view, host),
    )
    steps = {**host.treatment.steps, RESTART.name: view.now}
    await _record(context, host, cause=symptoms[0].subject, steps=steps)
    job = Job(job_of(RESTART.name), treatment.restart_digest(steps), op, timeout=300)
    await context.executor.run(host.name, job, reason=Reason.HOST_UNHEALTHY)


async def _interrupt(context: Context, view: ClusterView, host: HostView, action: Action) -> None:
    """Drain, reboot or rebuild the host. The drain is an action of its own, so that the evidence is weighed again after it."""
    try:
        if action.type is DRAIN:
            await _drain(context, view, host, action.subject)
        else:
            await _order_boot(context, view, host, action.type)
    except JobFailed as error:
        if error.exit_code == NOT_PROVEN:
            remedy = f"repair the host by hand, or accept the loss of its images: {repair_command(view, host.name)}"
            raise TerminalError(error.message, reason=Reason.HOST_NEEDS_REPAIR, host=host.name, remedy=remedy) from error
        raise


async def _drain(context: Context, view: ClusterView, host: HostView, step: str) -> None:
    """Move the host's pods before this step, and record that."""
    if view.has_ready_node(host):
        await drain_sick_host(context, view, host, step)
        kind = DRAIN.name
    else:
        await evict_from_unready_node(context, view, host)
        kind = treatment.EVICTION
    await context.executor.update_state(lambda state: _with_drain(state, host.name, kind, view.now))


def _with_drain(state: StateRecord, name: str, kind: str, time: float) -> StateRecord:
    """Return the record with a finished drain. A request may have changed the other steps meanwhile."""
    return state.with_treatment(name, steps={**state.treatments.get(name, UNTREATED).steps, kind: time})


async def _order_boot(context: Context, view: ClusterView, host: HostView, step: ActionType) -> None:
    """Record the reboot or the rebuild, and run its job."""
    assert host.facts is not None
    boot_id, former = host.facts.boot_id, host.treatment
    begun = {"halt": Halt.UNPROVEN.value, "interrupted_for": former.cause, "interrupted_at": view.now}
    await _record(context, host, running=step.name, boot_id=boot_id, steps={**former.steps, step.name: view.now}, **begun)
    has_database = blamed_state(host.facts, treatment.repairable(view, host)[0]) is not Blamed.DATABASE
    op = Reboot(boot_id) if step is REBOOT else RebuildRuntime(boot_id, requested=treatment.is_asked(view, host), must_list=has_database)
    try:
        await context.executor.run(host.name, Job(job_of(step.name), boot_id, op, timeout=600), reason=Reason.HOST_NEEDS_REPAIR)
    except JobFailed:  # the host has not rebooted, so the step may be tried again
        await _record(context, host, running="", boot_id="", steps=former.steps, halt=former.halt)
        raise
