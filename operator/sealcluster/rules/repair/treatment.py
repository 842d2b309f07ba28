"""Decide which repair a sick host gets next: restart, reboot, rebuild, and then a person. Pure.

On a person's request, each step follows if the host still fails its own tests. Otherwise an interruption needs the proofs of
`rules.repair.repair_evidence`, and `rules.repair.repair_halt` can stop it.
"""

from collections.abc import Mapping
from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import joined
from sealcluster.core.digest import digest
from sealcluster.core.disruption.drain_purpose import Purpose
from sealcluster.core.disruption.drains import drain_of
from sealcluster.core.host_view import BOOT_TIME, HostView
from sealcluster.core.hosts.service import service_of
from sealcluster.core.objects import short_list
from sealcluster.core.plan import Action, ActionType, Problem, Stops, action_key
from sealcluster.core.repair.next_boot import NextBoot
from sealcluster.core.repair.symptoms import KUBELET, ONLY_RESTARTED, REPAIRABLE, RUNTIME, Part, Symptom
from sealcluster.core.safety.activities import Activity
from sealcluster.core.safety.permits import UPKEEP
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Kind
from sealcluster.rules import waits
from sealcluster.rules.commands import repair_command
from sealcluster.rules.disruption.disruption import reason_to_keep_quorum
from sealcluster.rules.disruption.drains import Budget
from sealcluster.rules.names import BOOTED_STEP, running_job
from sealcluster.rules.power.repair import REPAIR_LASTS
from sealcluster.rules.repair.diagnosis import own_symptoms
from sealcluster.rules.repair.foreign_files import Cause, broken_configuration, obstacle_to_start, suspected_cause
from sealcluster.rules.repair.repair_drain import other_nodes
from sealcluster.rules.repair.repair_evidence import (
    CONFIRMED,
    Blamed,
    blamed_state,
    blames_settings,
    doubts,
    is_confirmed,
    reaches_a_registry,
)
from sealcluster.rules.repair.repair_halt import Halt, are_too_many, is_automatic, reason_to_halt

PHASE = "repair-hosts"
RESTART = ActionType("restart", "restore files and restart what has failed", Stops.NOTHING)
REBOOT = ActionType("reboot", "reboot", Stops.ETCD)
REBUILD = ActionType("rebuild", "rebuild the state of containerd and the kubelet", Stops.ETCD)
DRAIN = ActionType("drain", "drain before its {subject}", Stops.ETCD)
"""It waits for the same as the step that follows, so that no host is drained in vain."""
INTERRUPTIONS = (DRAIN, REBOOT, REBUILD)
RECORDING = UPKEEP.also_during(*(activity for activity in Activity if activity is not Activity.DELETION))
"""The permit of actions that only write the record."""
BOOTED = ActionType(BOOTED_STEP, "record the end of its reboot", Stops.NOTHING, permit=RECORDING)

EVICTION = "eviction"
"""The name under which the drain of a Node that is not Ready is recorded. It lacks the checks that a Ready one needs."""
DRAIN_LASTS = 600.0
"""Seconds from the start of a drain in which its step may follow. Then the Node is uncordoned."""
PATIENCE = {RESTART.name: 60.0, BOOTED.name: 120.0}
"""Seconds that a host gets to recover after each of these."""
BETWEEN_RESTARTS = 300.0
BETWEEN_FUTILE_RESTARTS = 3600.0
REQUEST = "request"
REQUEST_LASTS = 3600.0
"""A person's request is recorded like a step, and allows interruptions for so many seconds. A later fault needs another one."""


def is_asked(view: ClusterView, host: HostView) -> bool:
    """Return True while a person's request for this host holds."""
    return host.treatment.asked and abs(view.now - host.treatment.steps.get(REQUEST, view.now)) < REQUEST_LASTS


def is_asked_to_rejoin(view: ClusterView, host: HostView) -> bool:
    """Return True if a recent request, for whichever host, has found this one without its Node."""
    treated = (view.hosts[name] for name in view.state.treatments if name in view.hosts)
    return host.name in view.state.allowed_rejoins and any(_age(view, each, REQUEST) < REQUEST_LASTS for each in treated)


def may_interrupt(view: ClusterView, host: HostView) -> bool:
    """Return True if the spec or a person allows the repairs that interrupt this host."""
    return is_asked(view, host) or is_automatic(view)


def job_of(step: str) -> str:
    """Return the name under which the host's journal has this step."""
    return f"repair-{step}"


def restart_digest(steps: Mapping[str, float]) -> str:
    """Return the identity of the recorded restart. By it, the journal tells whether that has reached the host."""
    return digest(str(steps.get(RESTART.name)))


def repairable(view: ClusterView, host: HostView) -> list[Symptom]:
    """Return the symptoms that the ladder treats, the cause first."""
    return [symptom for symptom in own_symptoms(view, host) if symptom.part in REPAIRABLE]


def units_to_restart(view: ClusterView, host: HostView) -> tuple[str, ...]:
    """Return the units that have failed, and containerd if it starts no pod.

    Unless a person asks, a running containerd is not made to read files that it might refuse.
    Not even then is a unit made to read files that are known to be foreign or broken.
    """
    symptoms = (symptom for symptom in repairable(view, host) if symptom.part in (Part.UNIT, Part.POD, Part.REGISTRY))
    units = dict.fromkeys(each.subject for each in symptoms if is_asked(view, host) or not _risks_runtime(host, each))
    return tuple(unit for unit in units if not obstacle_to_start(host, (unit,)) and not _would_break(host, unit))


def _would_break(host: HostView, unit: str) -> bool:
    """Return True for a containerd that runs, and would not work with its configuration after a restart."""
    assert host.facts is not None
    return unit == RUNTIME and host.facts.units.get(unit) == "active" and broken_configuration(host) is not None


def _risks_runtime(host: HostView, symptom: Symptom) -> bool:
    """Return True if a restart for this symptom might end a running containerd for good.

    One that answers keeps the Node Ready, so a doubt is enough. One that hangs may recover, which counts only if it cannot start again.
    """
    assert host.facts is not None
    boot = host.facts.next_boot
    if symptom.part is Part.POD:
        return boot is None or RUNTIME in boot.unread_files
    hangs = symptom.subject == RUNTIME and RUNTIME in host.facts.silent_units
    return hangs and boot is not None and RUNTIME in boot.unread_files and not boot.runtime_root


def next_step(view: ClusterView, host: HostView, cause: Symptom, sick: list[str]) -> Action | Problem | None:
    """Return the host's next repair, or why a person is needed. `cause` is its diagnosis, and `sick` names all sick hosts."""
    assert host.facts is not None
    if cause.part is Part.MOUNT:  # the phase guard-data names the ways on
        return None
    if cause.part in (Part.DISK, Part.RESOLVER, Part.DIRECTORY):  # a bad disk may not survive a reboot
        return _needs_person(host, cause, "SealCluster does not repair that")
    may_only_lag = cause.part is Part.PROXY and not host.facts.silent_containers and _may_be_slow(host)
    if cause.part is Part.UNANSWERED or may_only_lag:
        return _waiting(host, cause, f"the answer to a test of {host.name}")
    symptom = next(iter(repairable(view, host)), None)
    # Drift repair starts a unit that somebody has stopped. A restarted kubelet would register a deleted Node again.
    if symptom is None or host.facts.units.get(symptom.subject) == "inactive":
        return None
    if host.node_missing and symptom.subject != "containerd":  # the join needs only containerd
        return None
    if foreign := obstacle_to_start(host, (symptom.subject,)):
        return _with_known_cause(host, symptom, f"{symptom.subject} is not restarted", foreign)
    if _is_recovering(view, host):
        return _waiting(host, symptom, f"{host.name} to recover after its repair")
    last = host.facts.journal.get(job_of(RESTART.name))
    has_arrived = last is not None and last.digest == restart_digest(host.treatment.steps)
    pause = BETWEEN_FUTILE_RESTARTS if host.done(job_of(RESTART.name)) else BETWEEN_RESTARTS
    if host.treatment.cause != symptom.subject or not has_arrived or _age(view, host, RESTART.name) >= pause:
        return _restart(view, host, symptom, sick)
    if not is_confirmed(host):
        return _waiting(host, symptom, f"more tests of {host.name}")
    step = _interruption(view, host, symptom, sick)
    if isinstance(step, Problem) and cause.part is Part.CLOCK:  # the other symptoms may only follow from it
        return replace(step, message=f"{host.name}: {cause.text}; {step.message}", remedy=cause.remedy)
    return step


def _is_recovering(view: ClusterView, host: HostView) -> bool:
    """Return True while the host's restart runs, or its facts are from too soon after its last step to judge that."""
    is_too_soon = any(_age(view, host, step) - host.facts_age < seconds for step, seconds in PATIENCE.items())
    return is_too_soon or bool(running_job(host, job_of(RESTART.name)))


def _restart(view: ClusterView, host: HostView, symptom: Symptom, sick: list[str]) -> Action | Problem:
    """Return the first step, which interrupts no pod."""
    if not is_asked(view, host):
        if host.steady_for < CONFIRMED:
            return _waiting(host, symptom, f"more tests of {host.name}")
        if len(sick) > max(1, len(view.desired_hosts) // 2):
            return _left_to_person(view, host, symptom, _together(sick), sick)
    if _age(view, host, RESTART.name) < BETWEEN_RESTARTS:
        return _waiting(host, symptom, f"{BETWEEN_RESTARTS / 60:.0f} minutes to pass since the last repair of {host.name}")
    return Action(PHASE, RESTART, host.name, why=symptom.text, repairs=True)


def _interruption(view: ClusterView, host: HostView, symptom: Symptom, sick: list[str]) -> Action | Problem:
    """Return the step after a restart that has not helped."""
    if symptom.part in ONLY_RESTARTED:
        return _needs_person(host, symptom, "a restart has not helped")
    if cause := obstacle_to_start(host, (RUNTIME, KUBELET)) or suspected_cause(host, symptom) or broken_configuration(host):
        return _with_known_cause(host, symptom, "it gets no reboot or rebuild", cause)
    step = _requested_step(view, host, symptom) if is_asked(view, host) else _earned_step(view, host, symptom, sick)
    if isinstance(step, Problem):
        return step
    if other := next((each.name for each in view.desired_hosts if each.name != host.name and _is_interrupted(view, each)), ""):
        return _waiting(host, symptom, f"{other} to boot")
    if view.has_ready_node(host) and _may_have_pods(view, host, step):
        retried = action_key(PHASE, host.name, step)
        return Action(PHASE, DRAIN, host.name, subject=step.name, why=symptom.text, gated=True, takes_slot=Purpose.REPAIR, undoes=retried)
    # Kubernetes moves the pods of a Node that stays NotReady, but not those of one that returns Ready and starts none.
    may_strand_pods = view.cluster.reachable and not view.has_ready_node(host) and not is_asked(view, host)
    if may_strand_pods and _age(view, host, EVICTION) >= DRAIN_LASTS:
        return Action(PHASE, DRAIN, host.name, subject=step.name, why=symptom.text)
    return Action(PHASE, step, host.name, why=symptom.text)


def _requested_step(view: ClusterView, host: HostView, symptom: Symptom) -> ActionType | Problem:
    """Return the next step that a person's request allows."""
    if _age(view, host, REBUILD.name) < REPAIR_LASTS:
        return _after_futile_rebuild(host, symptom, "a restart, a reboot and a rebuild were tried within 24 hours")
    step = REBUILD if _age(view, host, REBOOT.name) < REPAIR_LASTS else REBOOT
    return _refusal(view, host, symptom, step) or step


def _earned_step(view: ClusterView, host: HostView, symptom: Symptom, sick: list[str]) -> ActionType | Problem:
    """Return the one step that the evidence supports."""
    assert host.facts is not None
    blamed = blamed_state(host.facts, symptom)
    step = REBOOT if blamed in (None, Blamed.KERNEL) else REBUILD
    if refusal := _refusal(view, host, symptom, step):
        return refusal
    failing = [each.name for each in view.desired_hosts if each.name in sick or _is_out(view, each) or _may_be_slow(each)]
    if _risks_runtime(host, symptom):
        why = "containerd is not restarted, because its settings or its binary may have changed since its start"
    elif not is_automatic(view):
        why = "a restart has not helped, and spec.hostRepair.rebuild is not set"
    elif host.activities:
        why = "a restart has not helped, and its update or its move may be the cause"
    elif are_too_many(view, failing):
        why = _together(failing)
    elif halt := reason_to_halt(view, host, symptom.subject):
        why = f"automatic reboots and rebuilds are stopped, because {halt}"
    elif blamed is None:
        why = "a restart has not helped, and nothing shows that a reboot or a rebuild would"
    elif min(_age(view, host, step.name), _age(view, host, REBUILD.name)) < REPAIR_LASTS:
        why = f"it has had a {step.name} within 24 hours"
    elif doubt := next(doubts(view, host, repairable(view, host), rebuilds=step is REBUILD), ""):
        why = f"it gets no {step.name}, because {doubt}"
    else:
        return step
    return _left_to_person(view, host, symptom, why, sick)


def _left_to_person(view: ClusterView, host: HostView, symptom: Symptom, why: str, sick: list[str]) -> Problem:
    """Return the problem of a step that only a request would allow.

    None is offered for a fault that many hosts share or that is in the host's settings, nor one that has just failed.
    """
    assert host.facts is not None
    sharing = [name for name in sick if symptom in view.hosts[name].symptoms]
    if are_too_many(view, sharing):
        remedy = joined(symptom.remedy, f"fix what these hosts have in common, and restart {symptom.subject} where it still fails then")
        return replace(_needs_person(host, symptom, _together(sharing)), remedy=remedy)
    if blames_settings(host.facts, symptom):
        return replace(_needs_person(host, symptom, why), remedy=joined("correct the setting that the error names", symptom.remedy))
    if _has_just_failed(view, host, symptom, REBUILD):
        return _after_futile_rebuild(host, symptom, why)
    needs_slot = symptom.part not in ONLY_RESTARTED and view.has_ready_node(host)
    if needs_slot and (wait := Budget(view).reason_to_wait(host, Purpose.REPAIR)):
        return replace(_needs_person(host, symptom, why), remedy=joined(symptom.remedy, f"a request for its repair would wait for {wait}"))
    if symptom.part in ONLY_RESTARTED:
        steps = "a restart"
    elif _has_just_failed(view, host, symptom, REBOOT):
        steps = "a rebuild, which comes after another restart and reboot"
    else:
        steps = "a reboot and a rebuild"
    return replace(_needs_person(host, symptom, why), remedy=joined(symptom.remedy, f"or allow {steps}: {repair_command(view, host.name)}"))


def _has_just_failed(view: ClusterView, host: HostView, symptom: Symptom, step: ActionType) -> bool:
    """Return True if the host has had this step for this part within a day, and has not been well since."""
    has_not_recovered = host.treatment.halt in (Halt.UNPROVEN, Halt.FUTILE) and host.treatment.interrupted_for == symptom.subject
    return has_not_recovered and _age(view, host, step.name) < REPAIR_LASTS


def _after_futile_rebuild(host: HostView, symptom: Symptom, why: str) -> Problem:
    """Return the problem of a host for which no step is left."""
    return replace(_needs_person(host, symptom, why), remedy=joined(symptom.remedy, "fix the cause by hand, or replace the host"))


def _with_known_cause(host: HostView, symptom: Symptom, left_out: str, cause: Cause) -> Problem:
    """Return the problem of a host whose files forbid a step. Its remedy is the one that ends that cause."""
    return replace(_needs_person(host, symptom, f"{left_out}, because {cause.text}"), remedy=cause.remedy)


def _may_have_pods(view: ClusterView, host: HostView, step: ActionType) -> bool:
    """Return True if the step needs a drain first: there was none, or the Node was uncordoned since."""
    if not has_recent_drain(view, host):
        return True
    if view.backing_off(action_key(PHASE, host.name, step)):  # it takes pods until the next try
        return False
    return drain_of(view, host).is_open and bool(other_nodes(view, host))


def has_recent_drain(view: ClusterView, host: HostView) -> bool:
    """Return True if the host's drain for the next step has ended, and is recent enough."""
    return _age(view, host, DRAIN.name) < min(DRAIN_LASTS, _age(view, host, BOOTED.name))


def goes_on_by_itself(view: ClusterView, action: Action) -> bool:
    """Return True if the action only waits for time, in a repair that was asked for or has begun to interrupt its host."""
    if action.phase != PHASE or action.awaited is None or action.awaited.kind is not Kind.TIME:
        return False
    host = view.hosts[action.host]
    return is_asked(view, host) or _is_interrupted(view, host)


def runs_interruption(view: ClusterView, host: HostView) -> bool:
    """Return True while an action drains the host, or orders its reboot or rebuild."""
    running = view.running.get(host.name)
    return running is not None and running.phase == PHASE and running.type in INTERRUPTIONS


def _is_interrupted(view: ClusterView, host: HostView) -> bool:
    """Return True while the host's interruption holds back others. A lost API waits neither for a cordon, which needs it, nor for a worker."""
    is_stopped = bool(host.treatment.boot_id) or runs_interruption(view, host)
    if not view.cluster.reachable:
        return is_stopped and host.was_control_plane
    return is_stopped or drain_of(view, host).is_for(Purpose.REPAIR)


def _refusal(view: ClusterView, host: HostView, symptom: Symptom, step: ActionType) -> Problem | None:
    """Return the problem of a step that not even a request allows."""
    obstacle = _obstacle(view, host, needs_images=step is REBUILD or symptom.part is Part.POD)
    if not obstacle and host.facts is not None and host.facts.next_boot is not None:
        obstacle = _obstacle_on_host(host.facts.next_boot, step)
    return _needs_person(host, symptom, f"it gets no {step.name}, because {obstacle}") if obstacle else None


def _obstacle_on_host(boot: NextBoot, step: ActionType) -> str:
    """Return whose work or data the step would destroy; empty if it concerns only the cluster."""
    if boot.is_blocked:
        return "a process blocks its shutdown, such as a package manager (systemd-inhibit --list)"
    if step is not REBUILD:
        return ""
    if not boot.runtime_root:
        return "containerd cannot read its configuration"
    if boot.has_foreign_root:
        return f"{boot.runtime_root} was in use before the host joined"
    others = sorted(boot.namespaces - {"k8s.io"})
    return f"{boot.runtime_root} also has the containers of {short_list(others)}" if others else ""


def _obstacle(view: ClusterView, host: HostView, *, needs_images: bool) -> str:
    """Return why the host might not come back from this step; empty if nothing speaks against it."""
    if host.treatment.running:
        return "its etcd member is being replaced"
    disk = host.facts.disks.get("/var/lib") if host.facts else None
    if disk is not None and not disk.free:
        return "the disk of /var/lib is full, so the pods that still run could not start again; free some space"
    if not view.cluster.reachable and not host.is_control_plane:
        return "its pods could not start again while no API server answers"
    if view.inside and reason_to_keep_quorum(view, host):
        return "the operator needs its etcd member; run `sealcluster take-back` first"
    if needs_images and not reaches_a_registry(view, host):
        return "no registry could give it its images again"
    return ""


def _may_be_slow(host: HostView) -> bool:
    """Return True for a host in service with a test that has had no answer for a while."""
    return not host.set_aside and any(symptom.part is Part.UNANSWERED for symptom in host.symptoms)


def _is_out(view: ClusterView, host: HostView) -> bool:
    """Return True for a joined host that does not work, unless a person has set it aside."""
    is_down = host.error is not None or Activity.REPAIR in host.activities or service_of(view, host).fails
    return is_down and view.joined(host) and not host.set_aside


def after_order(view: ClusterView, host: HostView) -> Action:
    """Return the action that ends a recorded reboot or rebuild. It waits for the boot, unless none is to come."""
    step = host.treatment.running
    has_booted = host.facts is not None and host.facts.boot_id != host.treatment.boot_id
    is_over = has_booted or _age(view, host, step) >= BOOT_TIME or was_never_begun(host)
    wait = None if is_over else waits.with_known_end(f"{host.name} to boot", host.name)
    return Action(PHASE, BOOTED, host.name, why=f"{host.treatment.cause} has failed", waiting_for=wait)


def was_never_begun(host: HostView) -> bool:
    """Return True if the host shows that the recorded reboot or rebuild has not reached it, or that it has refused it."""
    job, boot_id = job_of(host.treatment.running), host.treatment.boot_id
    return host.facts is not None and host.facts.boot_id == boot_id and not host.done(job, boot_id) and not running_job(host, job)


def _age(view: ClusterView, host: HostView, step: str) -> float:
    """Return the seconds since this step last began. A clock that was set back must not postpone a repair for ever."""
    return abs(view.now - host.treatment.steps.get(step, float("-inf")))


def _together(names: list[str]) -> str:
    return f"{len(names)} hosts fail together ({short_list(names)}), which points to a common cause"


def _waiting(host: HostView, symptom: Symptom, text: str) -> Action:
    return Action(PHASE, RESTART, host.name, why=symptom.text, waiting_for=waits.for_time(text, host.name))


def _needs_person(host: HostView, symptom: Symptom, why: str) -> Problem:
    return Problem(Reason.HOST_NEEDS_REPAIR, f"{host.name}: {symptom.text}; {why}", host.name, PHASE, symptom.remedy)
