"""What removing one host and deleting the cluster share: is the host ours, is it lost, what is left on it."""

import re
from collections.abc import Mapping
from dataclasses import replace

from sealcluster.api import ACKNOWLEDGE_LOST_ANNOTATION
from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import Remedy, offer
from sealcluster.api.removals import removal_period
from sealcluster.core.etcd.quorum import etcd_state
from sealcluster.core.facts import ObservedMember
from sealcluster.core.host_view import HostView, describe_missing
from sealcluster.core.journal_steps import INIT_JOB, JOIN_JOB
from sealcluster.core.plan import ActionType, Problem, Stops
from sealcluster.core.requests import open_acknowledgements, unused_value, with_served
from sealcluster.core.safety.activities import Activity
from sealcluster.core.safety.permits import CLUSTER_WORK
from sealcluster.core.state import StateRecord
from sealcluster.core.state.hosts import Departure, FirstKey, InventoryEntry
from sealcluster.core.state.removal import RemovedMachine
from sealcluster.core.unknown import UNKNOWN, Answer, Unknown
from sealcluster.core.view import ClusterView
from sealcluster.render.fingerprint import fingerprint
from sealcluster.rules.commands import loss_command, removal_commands
from sealcluster.rules.hosts.missing_data import remedy_for_missing_data
from sealcluster.rules.hosts.ownership import lacks_our_disk, ownership, replaced
from sealcluster.rules.removal.replacements import makes_room

REMOVE_MEMBER = ActionType(
    "remove-member",
    "remove the etcd member of {subject}",
    Stops.MEMBER,
    permit=CLUSTER_WORK.also_during(Activity.REMOVAL),
    needs_drain=True,
)

CLEAN_JOB = "clean"
ETCD_JOB = "etcd-member"
COMPARE_JOB = "etcd-compare"
ETCD_JOBS = (INIT_JOB, JOIN_JOB, ETCD_JOB)
"""The jobs that change the members of etcd. They must not be interrupted on a control-plane host."""
LOST_AFTER_FAILURES = 3
"""The number of failed observations in a row after which a leaving host counts as lost, not as rebooting."""

_FINGERPRINT = re.compile(r"SHA256:[A-Za-z0-9+/]{43}")

NOT_CLEANED = "network interfaces and rules"
"""The last of the differences that the operation `ReleaseHost` reports. It resets a host, but does not clean it."""
SHOWN = 10
"""The number of differences of a cleaned host that a message lists. The log has more."""


def acknowledgements(state: StateRecord, annotations: Mapping[str, str]) -> list[tuple[str, str]]:
    """Return the host name and the machine ID of each open acknowledgement, which reads ``NAME=ID[@SUFFIX]``.

    For a reinstalled host, the ID is followed by the fingerprint of the new key. See `confirmation`.
    """
    pairs = []
    for text in open_acknowledgements(state, annotations, ACKNOWLEDGE_LOST_ANNOTATION):
        without_suffix = text.partition("@")[0]
        name, _, machine_id = without_suffix.partition("=")
        pairs.append((name, machine_id))
    return pairs


def with_host_removed(view: ClusterView, state: StateRecord, name: str) -> StateRecord:
    """Return the state record without this host, and with the acknowledgements of its loss marked as served.

    The record keeps the host's name, because a restore of etcd may bring its Node back.
    """
    host = view.hosts[name]
    state = _with_removal_counted(view, with_losses_served(view, state, name), host)
    return _with_successor_trusted(view, state, host).without_host(name).with_released(name)


def _with_successor_trusted(view: ClusterView, state: StateRecord, host: HostView) -> StateRecord:
    """Return the state record with the key under which a host that was ever reinstalled joins again. known_hosts may still lack it."""
    entry = host.entry
    if host.spec is None or entry is None:
        return state
    own_key = host.host_key if entry.replaced_keys else ""
    key = entry.next_host_key if out_of_reach(host) else own_key
    first = FirstKey(str(host.spec.address), int(host.spec.port or view.spec.ssh.port), key, entry.replaced_keys, reinstalled=True)
    return replace(state, first_keys={**state.first_keys, host.name: first}) if key else state


def with_losses_served(view: ClusterView, state: StateRecord, name: str) -> StateRecord:
    """Return the state record in which the acknowledgements of this host's loss are served."""
    for text in open_acknowledgements(view.state, view.annotations, ACKNOWLEDGE_LOST_ANNOTATION):
        if text.partition("=")[0] == name:
            state = with_served(state, ACKNOWLEDGE_LOST_ANNOTATION, text)
    return state


def _with_removal_counted(view: ClusterView, state: StateRecord, host: HostView) -> StateRecord:
    """Return the state record with this machine among the removals of `spec.rollout.removalPeriod`, and without older ones.

    A machine that joins again is listed until it is back, whatever the period, because it counts as unavailable.
    """
    unjoined = {other.facts.machine_id for other in view.desired_hosts if other.facts is not None and not view.joined(other)}
    period = removal_period(view.spec)
    recent = {
        machine: removed for machine, removed in state.removed_machines.items() if view.now - removed.time < period or machine in unjoined
    }
    leaves_for_an_edit = host.spec is None or host.is_control_plane != host.was_control_plane
    counts = leaves_for_an_edit and not acknowledged_lost(view, host)
    comes_back = makes_room(view, host) and not out_of_reach(host)
    if (counts or comes_back) and host.entry is not None:
        recent[host.entry.machine_id] = RemovedMachine(view.now, host.was_control_plane)
    return replace(state, removed_machines=recent)


def acknowledged(view: ClusterView, host: HostView) -> bool:
    """Return True if a person has acknowledged this machine as lost."""
    if host.entry is None:
        return False
    return bool(host.entry.next_host_key) or (host.name, host.entry.machine_id) in acknowledgements(view.state, view.annotations)


def new_host_key(host: HostView) -> str:
    """Return the key of a machine that answers in the place of the installed one, and may be a new system. Empty if there is none."""
    if host.entry is None:
        return ""
    if host.refused_key is not None:
        return host.refused_key.key
    return host.host_key if replaced(host) and not host.claimed else ""


def confirmation(host: HostView) -> str:
    """Return what confirms that this host was reinstalled: the former machine ID, and the fingerprint of the new key."""
    assert host.entry is not None
    return f"{host.entry.machine_id}/{fingerprint(new_host_key(host))}"


def ineffective_acknowledgement(name: str, machine: str, recorded: str, *, stays: bool) -> tuple[str, str] | None:
    """Return why acknowledging this machine as lost has no effect, and the remedy. Return None if it has an effect.

    `recorded` is the machine ID on record, or empty if that is unknown. `stays` is True if the host does not have to
    leave the cluster.
    """
    machine_id, names_key, key = machine.partition("@")[0].partition("/")
    if names_key and not _FINGERPRINT.fullmatch(key):
        return f"{key!r} is not the fingerprint of a host key", "write it as the status and `ssh-keygen -l` print it: SHA256:…"
    if recorded and machine_id != recorded:
        return (
            f"the machine ID of {name} is {recorded}, not {machine_id or 'empty'}",
            f"if that machine is lost for good, use {name}={recorded}",
        )
    if stays and not names_key:
        return f"{name} is still in spec.hosts", "remove it from spec.hosts first, or bring it back"
    return None


def ineffective_acknowledgements(view: ClusterView) -> dict[str, str]:
    """Return by host a message about each acknowledgement in the annotation that has no effect.

    Only hosts that are out of reach count: the annotation may stay on the object for ever, also when a new machine has
    the same name.
    """
    found = {}
    for name, machine in acknowledgements(view.state, view.annotations):
        host = view.hosts.get(name)
        if host is None or host.entry is None or not out_of_reach(host):
            continue
        must_leave = host.leaving or view.deleting
        ineffective = ineffective_acknowledgement(name, machine, host.entry.machine_id, stays=not must_leave)
        names_other_key = "/" in machine and machine != confirmation(host)
        if ineffective is None and names_other_key:
            ineffective = f"{name} does not show the host key {machine.partition('/')[2]}", "compare the fingerprints again"
        if ineffective is not None:
            found[name] = f"annotation {ACKNOWLEDGE_LOST_ANNOTATION} has no effect: {'; '.join(ineffective)}"
    return found


def out_of_reach(host: HostView) -> bool:
    """Return True if the machine that was installed cannot be changed: it does not answer, or another one does."""
    return host.error is not None or replaced(host)


def acknowledged_lost(view: ClusterView, host: HostView) -> bool:
    """Return True if the host is removed without its machine: that is out of reach, and acknowledged as lost."""
    return out_of_reach(host) and acknowledged(view, host)


def request_to_remove(view: ClusterView, host: HostView) -> str:
    """Return by what a person has asked for the host's removal; empty if nobody has."""
    if view.deleting:
        return "the deletion of the cluster"
    if host.departs:
        return "the accepted spec.hosts"
    if host.entry is None or not host.entry.has_begun_to_leave:
        return ""
    if acknowledged_lost(view, host):
        return "the acknowledgement of its loss"
    if host.entry.departure is Departure.REQUESTED:
        return "an earlier spec.hosts"
    # Releases before 0.3.0 did not record why a host leaves. One that is half cleaned, or that another tool has set up, cannot just join again.
    if host.last_run(CLEAN_JOB) is not None or host.foreign:
        return "a removal that has begun"
    return ""


def only_undoes_adoption(view: ClusterView) -> bool:
    """Return True if hosts are released without a reset: by a deletion before the conversion, or before the adoption is complete."""
    return view.adopted and (view.deleting or not view.initialized)


def missing_disk_problem(view: ClusterView, host: HostView, phase: str) -> Problem | None:
    """Return the problem of a host that only looks cleaned because our directory lacks its data, or None."""
    if not lacks_our_disk(host):
        return None
    text = f"{host.name} cannot be cleaned: {describe_missing(host)}"
    return Problem(Reason.HOST_NOT_CLEAN, text, host.name, phase, remedy_for_missing_data(view, host))


def member_of(view: ClusterView, host: HostView) -> ObservedMember | Unknown | None:
    """Return the etcd member of this host, or None if it is seen to have none."""
    if not host.was_control_plane:
        return None
    etcd = etcd_state(view)
    return etcd.member(host.name, host.node_ip) if etcd.voters else UNKNOWN


def hosts_with_dead_members(view: ClusterView) -> tuple[HostView, ...]:
    """Return the leaving control-plane hosts that are lost or cleaned, and are seen to have an etcd member. It goes before any host joins."""
    gone = (host for host in view.leaving if (acknowledged(view, host) if out_of_reach(host) else ownership(view, host) is Answer.NO))
    return tuple(host for host in gone if member_of(view, host) not in (None, UNKNOWN))


def differences(view: ClusterView) -> dict[str, str]:
    """Return by host a message about each cleaned host that is not as it was before its claim."""
    found = {}
    for name, lines in view.differences.items():
        if lines[-1:] == (NOT_CLEANED,):
            state = "was reset, but not cleaned. These stay"
        else:
            state = "is clean. These differ from before it was claimed and were left alone"
        more = f" and {len(lines) - SHOWN} more" if len(lines) > SHOWN else ""
        found[name] = f"{name} {state}: {', '.join(lines[:SHOWN])}{more}"
    return found


def what_is_left(view: ClusterView, inventory: Mapping[str, InventoryEntry]) -> str:
    """Describe what a finished deletion has left on the hosts, by their last observation.

    `inventory` is the inventory from before the deletion.
    """
    if view.adopted:
        return "the cluster runs on without SealCluster"
    hosts = {name: HostView(name) for name in inventory} | dict(view.hosts)
    given_up = {name for name, _ in acknowledgements(view.state, view.annotations)}
    names_by_template: dict[str, list[str]] = {}
    some_are_clean = False
    for name, host in hosts.items():
        template = _template_for_remains(host, inventory.get(name), given_up=name in given_up)
        if template is None:
            some_are_clean = True
        else:
            names_by_template.setdefault(template, []).append(name)
    if not names_by_template:
        return "its hosts are clean"
    sentences = [template.format(", ".join(names)) for template, names in names_by_template.items()]
    if some_are_clean:
        sentences.append("the other hosts are clean")
    return "; ".join(sentences)


def _template_for_remains(host: HostView, entry: InventoryEntry | None, *, given_up: bool) -> str | None:
    """Return a sentence on what the deletion has left on a host, with ``{}`` for its name. None if it is clean."""
    did_not_answer = host.facts is None and (entry is None or given_up)
    is_other_machine = host.facts is not None and entry is not None and host.facts.machine_id != entry.machine_id
    if did_not_answer or is_other_machine:
        return "{} could not be reached for cleaning"
    if host.claimed:  # our owner file is gone after the deletion, so this one names another cluster
        return "nothing was changed on {}, where another SealCluster runs"
    if entry is not None and entry.foreign:
        return "the former tool's files stay on {} after the reset"
    if host.facts is not None and host.facts.leftovers:
        return "nothing was changed on {}, where files of Kubernetes remain"
    return None


def lost_host_problem(view: ClusterView, host: HostView, phase: str) -> Problem:
    """Return the problem of a host that must be removed and is out of reach."""
    if host.error is not None:
        why = host.error.message
        needs_person = host.error.terminal or host.failures >= LOST_AFTER_FAILURES
    else:
        machine_id = host.facts.machine_id if host.facts is not None else "?"
        why = f"another machine (machine-id {machine_id}) answers there"
        needs_person = True
    would_be_awaited_again = host.spec is not None and not view.deleting
    edit = ", remove it from spec.hosts and acknowledge that" if would_be_awaited_again else ""
    remedy = f"bring it back to have it cleaned or, if it is lost for good{edit}: {loss_command(view, acknowledgement(view, host))}"
    if host.spec is None:
        if_moved = "if it has another address now, put it into spec.hosts with that address until it answers"
        remedy = f"{if_moved}; else {remedy}"
    return Problem(
        Reason.LOST_HOST_NEEDS_ACKNOWLEDGEMENT,
        f"{host.name} ({host.address}) must be removed and cannot be reached: {why}",
        host.name,
        phase,
        remedy,
        terminal=needs_person,
    )


def acknowledgement(view: ClusterView, *hosts: HostView, reinstalled: HostView | None = None) -> str:
    """Return the value that acknowledges the loss of these hosts, or confirms that one was reinstalled.

    It keeps the earlier acknowledgements of hosts that are not removed yet.
    """
    earlier = acknowledgements(view.state, view.annotations)
    values = []
    for host in view.hosts.values():
        machine_id = host.entry.machine_id if host.entry else "?"
        was_confirmed = bool(new_host_key(host)) and (host.name, confirmation(host)) in earlier
        if host is reinstalled or (was_confirmed and host not in hosts):
            values.append(f"{host.name}={confirmation(host)}")
        elif host in hosts or (host.name, machine_id) in earlier:
            values.append(f"{host.name}={machine_id}")
    return ",".join(unused_value(view.state, ACKNOWLEDGE_LOST_ANNOTATION, value) for value in values)


def down_host_remedy(view: ClusterView, host: HostView) -> Remedy:
    """Return the remedy for a host of the spec that is down: bring it back, or remove it with the given commands."""
    commands = removal_commands(view, host.name, acknowledgement(view, host))
    back = f"bring {host.name} back"
    return offer(f"{back} or, if it is lost for good, remove it from spec.hosts: {commands}", {}, back, [host.name])


def leftovers_problem(view: ClusterView, host: HostView, phase: str) -> Problem | None:
    """Return the problem of a cleaned host on which something is left, or None."""
    if view.adopted or host.foreign:  # such hosts are only reset, so the former tool's files stay
        return None
    if host.facts is None or not host.facts.leftovers:
        return None
    if host.facts.owner is not None or replaced(host):  # what is there now belongs to a cluster or to another machine
        return None
    if host.entry is not None and host.entry.preparing:  # it never joined, so these are files that a host script has brought
        return None
    left = ", ".join(host.facts.leftovers[:5])
    remedy = "remove what is named; the host is then released"
    return Problem(Reason.HOST_NOT_CLEAN, f"{host.name} is not clean: {left}", host.name, phase, remedy)
