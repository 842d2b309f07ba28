"""Decide which repair a sick host gets next: restart, reboot, rebuild, and then a person. Pure.

Each step follows only if the host still fails its own tests, so the same ladder serves faults that nobody has listed.
"""

from collections.abc import Mapping

from sealcluster.api.conditions import Reason
from sealcluster.core.activities import Activity
from sealcluster.core.digest import digest
from sealcluster.core.host_view import BOOT_TIME, HostView
from sealcluster.core.objects import short_list
from sealcluster.core.permits import UPKEEP
from sealcluster.core.plan import Action, ActionType, Problem, Stops
from sealcluster.core.symptoms import ONLY_RESTARTED, REPAIRABLE, Part, Symptom
from sealcluster.core.view import ClusterView
from sealcluster.rules import waits
from sealcluster.rules.commands import repair_command
from sealcluster.rules.diagnosis import own_symptoms
from sealcluster.rules.disruption import reason_to_keep_quorum
from sealcluster.rules.names import running_job
from sealcluster.rules.power.repair import HOSTS_PER_FAILURE, REPAIR_LASTS

PHASE = "repair-hosts"
RESTART = ActionType("restart", "restore files and restart what has failed", Stops.NOTHING)
REBOOT = ActionType("reboot", "reboot", Stops.ETCD)
REBUILD = ActionType("rebuild", "rebuild the state of containerd and the kubelet", Stops.ETCD)
RECORDING = UPKEEP.also_during(*(activity for activity in Activity if activity is not Activity.DELETION))
"""The permit of actions that only write the record."""
BOOTED = ActionType("booted", "record the end of its reboot", Stops.NOTHING, permit=RECORDING)

CONFIRMED = 60.0
"""Seconds for which a host must have failed its tests before each step."""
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


def may_interrupt(view: ClusterView, host: HostView) -> bool:
    """Return True if the spec or a person allows the repairs that interrupt this host."""
    return is_asked(view, host) or (view.spec.host_repair is not None and bool(view.spec.host_repair.rebuild))


def job_of(step: str) -> str:
    """Return the name under which the host's journal has this step."""
    return f"repair-{step}"


def restart_digest(steps: Mapping[str, float]) -> str:
    """Return the identity of the recorded restart. By it, the journal tells whether that has reached the host."""
    return digest(str(steps.get(RESTART.name)))


def repairable(view: ClusterView, host: HostView) -> list[Symptom]:
    """Return the symptoms that the ladder treats, the cause first."""
    return [symptom for symptom in own_symptoms(view, host) if symptom.part in REPAIRABLE]


def next_step(view: ClusterView, host: HostView, cause: Symptom, sick: list[str]) -> Action | Problem | None:
    """Return the host's next repair, or why a person is needed. `cause` is its diagnosis, and `sick` names all sick hosts."""
    assert host.facts is not None
    if cause.part in (Part.MOUNT, Part.DISK, Part.RESOLVER):  # a bad disk may not survive a reboot
        return _needs_person(host, cause, "SealCluster does not repair that")
    if cause.part is Part.UNANSWERED:
        return _waiting(host, cause, f"the answer to a test of {host.name}")
    symptom = next(iter(repairable(view, host)), None)
    # Drift repair starts a unit that somebody has stopped. A restarted kubelet would register a deleted Node again.
    if symptom is None or host.facts.units.get(symptom.subject) == "inactive":
        return None
    if host.node_missing and symptom.subject != "containerd":  # the join needs only containerd
        return None
    is_recovering = any(_age(view, host, step) - host.facts_age < seconds for step, seconds in PATIENCE.items())
    if is_recovering or running_job(host, job_of(RESTART.name)):
        return _waiting(host, symptom, f"{host.name} to recover after its repair")
    last = host.facts.journal.get(job_of(RESTART.name))
    has_arrived = last is not None and last.digest == restart_digest(host.treatment.steps)
    pause = BETWEEN_FUTILE_RESTARTS if host.done(job_of(RESTART.name)) else BETWEEN_RESTARTS
    if host.treatment.cause != symptom.subject or not has_arrived or _age(view, host, RESTART.name) >= pause:
        return _restart(view, host, symptom, sick)
    if host.steady_for < CONFIRMED:
        return _waiting(host, symptom, f"more tests of {host.name}")
    return _interruption(view, host, symptom, sick)


def _restart(view: ClusterView, host: HostView, symptom: Symptom, sick: list[str]) -> Action | Problem:
    """Return the first step, which interrupts no pod."""
    if not is_asked(view, host):
        if host.steady_for < CONFIRMED:
            return _waiting(host, symptom, f"more tests of {host.name}")
        if len(sick) > max(1, len(view.desired) // 2):
            return _needs_person(host, symptom, _together(sick), repair_command(view, host.name))
    if _age(view, host, RESTART.name) < BETWEEN_RESTARTS:
        return _waiting(host, symptom, f"{BETWEEN_RESTARTS / 60:.0f} minutes to pass since the last repair of {host.name}")
    return Action(PHASE, RESTART, host.name, why=symptom.text, repairs=True)


def _interruption(view: ClusterView, host: HostView, symptom: Symptom, sick: list[str]) -> Action | Problem:
    """Return the step after a restart that has not helped."""
    if symptom.part in ONLY_RESTARTED:
        return _needs_person(host, symptom, "a restart has not helped")
    command = repair_command(view, host.name)
    if _age(view, host, REBUILD.name) < REPAIR_LASTS:
        return _needs_person(host, symptom, "a restart, a reboot and a rebuild were tried within 24 hours", command)
    step = REBUILD if _age(view, host, REBOOT.name) < REPAIR_LASTS else REBOOT
    if obstacle := _obstacle(view, host, needs_images=step is REBUILD or symptom.part is Part.POD):
        return _needs_person(host, symptom, f"it gets no {step.name}, because {obstacle}")
    if not may_interrupt(view, host):
        return _needs_person(host, symptom, "a restart has not helped, and spec.hostRepair.rebuild is not set", command)
    if host.activities and not is_asked(view, host):
        return _needs_person(host, symptom, "a restart has not helped, and its update or its move may be the cause", command)
    failing = [each.name for each in view.desired if each.name in sick or _is_out(view, each)]
    if len(failing) > max(1, len(view.desired) // HOSTS_PER_FAILURE) and not is_asked(view, host):
        return _needs_person(host, symptom, _together(failing), command)
    if booting := next((each.name for each in view.desired if each.treatment.boot_id), ""):
        return _waiting(host, symptom, f"{booting} to boot")
    return Action(PHASE, step, host.name, why=symptom.text, gated=view.has_ready_node(host))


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


def reaches_a_registry(view: ClusterView, host: HostView) -> bool:
    """Return True if this very host has connected to a filled registry of the cluster at its last observation."""
    answers = host.facts.answers if host.facts else frozenset()
    reached = (each.facts for each in (*view.registry_hosts, *view.registry_copies) if (each.node_ip, view.spec.registry.port) in answers)
    return any(facts is not None and facts.units.get("registry") == "active" and not facts.registry_empty for facts in reached)


def _is_out(view: ClusterView, host: HostView) -> bool:
    """Return True for a joined host that does not work, unless a person has set it aside."""
    is_unready = view.cluster.reachable and not view.has_ready_node(host)
    is_down = host.error is not None or Activity.REPAIR in host.activities or is_unready
    return is_down and view.joined(host) and not host.set_aside


def after_order(view: ClusterView, host: HostView) -> Action:
    """Return the action that ends a recorded reboot or rebuild. It waits for the boot, unless none is to come."""
    step = host.treatment.running
    has_booted = host.facts is not None and host.facts.boot_id != host.treatment.boot_id
    is_over = has_booted or _age(view, host, step) >= BOOT_TIME or was_never_begun(host)
    wait = None if is_over else waits.for_time(f"{host.name} to boot", host.name)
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


def _needs_person(host: HostView, symptom: Symptom, why: str, command: str = "") -> Problem:
    remedy = f"{symptom.remedy}; or allow a reboot and a rebuild: {command}" if command else symptom.remedy
    return Problem(Reason.HOST_NEEDS_REPAIR, f"{host.name}: {symptom.text}; {why}", host.name, PHASE, remedy)
