"""A user who only does what the status says. At each stop, every offered command is typed in a fork of the scenario.

It must be accepted, change something, lead to Ready within three remedies, lose nothing that no text has named, and leave the guards on.
The scenario itself takes the other way, on which the administrator undoes the fault.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from datetime import datetime
from functools import partial

from sealcluster.api import ACKNOWLEDGE_LOST_ANNOTATION, RESTORE_ANNOTATION, Reason
from sealcluster.core.plan import Problem
from sealcluster.rules.etcd.data_identity import recorded_data
from sealcluster.status.report import Report
from simulator import add_ons, invariants
from simulator.day_two.administrator import Administrator, rebuilt_by
from simulator.day_two.ending import settle
from simulator.day_two.lasting import mentions
from simulator.day_two.operations.faults import stays_down
from simulator.day_two.ways.offers import Way, ways_in
from simulator.day_two.ways.terminal import type_steps
from simulator.forks import result_in_copy
from simulator.model import data_disks, data_markers
from simulator.model.machine import Machine

MOST_REMEDIES = 3
EFFECT_WITHIN = 600.0
"""Virtual seconds after a command within which the status must say something else."""
_ANNOTATED = f"{ACKNOWLEDGE_LOST_ANNOTATION}="
_NAMES_BACKUP = re.compile(r"from the backup of (\S+Z)")
_NAMES_LOST_WRITES = re.compile(r"\b(writ|everything)[^;]*\blost|lacks? [^;:]*\bwrit|discard")


class WaysOut:
    """Remembers which ways it has taken, so that a stop that lasts is judged once."""

    def __init__(self, admin: Administrator) -> None:
        self._admin = admin
        self._taken: set[tuple[str, str, str]] = set()

    async def look(self) -> None:
        """If the cluster has stopped, take each new way out, and record a violation for each that fails."""
        model, report = self._admin.model, self._admin.manager.report()
        if report is None or not _has_stopped(report):
            return
        for problem in report.problems:
            for way in ways_in(problem.written_remedy):
                identity = (problem.reason, problem.host, re.sub(r"\d+", "", way.words))
                if identity in self._taken or not _can_apply(self._admin, problem, way):
                    continue
                self._taken.add(identity)
                model.note(f"WAY {problem.reason}: {way}")
                failures, trace = await result_in_copy(partial(_take, self._admin, problem, way))
                if failures:
                    model.ledger.trace += (f"    {line}" for line in trace)
                    model.violate(f"{problem.reason} offers '{way}', but {failures[0]}")


def _has_stopped(report: Report) -> bool:
    return not report.ready and not report.running


def _hosts_given_up(way: Way) -> list[str]:
    """Return the hosts that this way takes to be lost for good."""
    found = re.search(r"lost for good.*acknowledge-lost[= ](\S+)", str(way))
    return [pair.partition("=")[0] for pair in found[1].split(",") if "/" not in pair] if found else []


def _can_apply(admin: Administrator, problem: Problem, way: Way) -> bool:
    """Return True if the way's condition holds, or can be made to hold without a loss of the whole control plane."""
    if "only if you have" in way.words:  # only the scenario knows whether a person has done that
        return False
    if "has taken the cluster back" in way.words:  # in a scenario, the command line never does that behind the operator's back
        return False
    if rebuilt := rebuilt_by(next((word.removeprefix(_ANNOTATED) for word in way.steps[-1].split() if "@backup-" in word), "")):
        return rebuilt <= admin.wiped | admin.lost
    if "was reinstalled" in way.words:
        return problem.host in admin.wiped and not way.needs_files
    members = {member.name for member in admin.kube.etcd.voters()} & {machine.name for machine in admin.control_plane()}
    lost = set(_hosts_given_up(way))
    keeps_a_member = not lost or admin.manager.deleting or bool(members - admin.lost - admin.wiped - lost)
    return keeps_a_member and not way.needs_files


def _meet_condition(admin: Administrator, problem: Problem, way: Way) -> None:
    """Make true what the way supposes, and do the edit that it asks for in words."""
    lost = _hosts_given_up(way)
    for name in set(lost) - admin.wiped:
        admin.destroy(name)
    if "from spec.hosts and" in way.words:
        admin.spec["hosts"] = [host for host in admin.hosts if host["name"] not in lost]
    if problem.reason is Reason.ADD_ON_NEEDS_CONSENT:
        add_ons.give_up(admin.sim, problem.message)  # the model objects to any other loss
    if "disk/" in way.steps[-1]:
        for disk in filter(None, admin.model.machine(problem.host).mounts.values()):
            disk.is_dead = True
    if "it is off" in way.words and admin.model.machine(problem.host).powered:
        admin.model.power_off(admin.model.machine(problem.host))
        stays_down(admin, admin.model.machine(problem.host))


async def _take(admin: Administrator, problem: Problem, way: Way) -> tuple[list[str], list[str]]:
    """Take the way, and then follow the status to its end. Return what went wrong, and the trace."""
    ledger, failures = admin.model.ledger, []
    earlier, began = set(invariants.model_violations(admin.model)), len(ledger.trace)
    admin.on_look, admin.followed = None, []
    belongings = _Belongings(admin)
    try:
        _meet_condition(admin, problem, way)
        await type_steps(admin, way.steps)
        await _await_effect(admin, problem)
        await settle(admin)
        further = {each.written_remedy for each in admin.followed if (each.host or each.reason) == (problem.host or problem.reason)}
        assert len(further) < MOST_REMEDIES, f"that needs {len(further)} more remedies: {sorted(further)}"
        if not admin.manager.deleting:
            if "disk/" in way.steps[-1]:
                await _await_markers(admin, admin.model.machine(problem.host))
            texts = [problem.message, str(way), *(f"{each.message}; {each.written_remedy}" for each in admin.followed)]
            failures += [*belongings.unnamed_losses("; ".join(texts)), *_writes_before_backup(admin, way), *_guards_off(admin)]
    except AssertionError as error:
        failures.append(str(error))
    failures += [text for text in invariants.model_violations(admin.model) if text not in earlier]
    return failures, ledger.trace[began:]


async def _await_effect(admin: Administrator, problem: Problem) -> None:
    """Wait for Ready or for another stop. Raises AssertionError if the same problem remains, and no other one explains that."""

    def has_moved_on(report: Report) -> bool:
        return report.ready or (_has_stopped(report) and report.problems not in ((), (problem,)))

    await admin.wait(EFFECT_WITHIN, until=has_moved_on)
    report = admin.manager.report()
    assert report is None or report.problems != (problem,), "that changes nothing"


async def _await_markers(admin: Administrator, machine: Machine) -> None:
    """Raise AssertionError unless a host that has given up data is soon guarded again."""

    def is_guarded(_report: Report | None = None) -> bool:
        return {data_disks.KUBELET, data_disks.RUNTIME} <= set(machine.files.text(data_markers.RECORD).splitlines())

    if admin.is_in_service(machine.name) and not is_guarded():
        assert await admin.wait(EFFECT_WITHIN, until=is_guarded), f"afterwards nothing guards the data of {machine.name}"


class _Belongings:
    """What the user has at a stop. The model itself notices deleted files, snapshots, backups and PVCs."""

    def __init__(self, admin: Administrator) -> None:
        self._admin, desired = admin, admin.sim.desired
        assert desired is not None
        admin.kube.writes += 1
        has_asked_for_restore = RESTORE_ANNOTATION in desired.annotations or admin.sim.management.history[-1].restore.running
        self._writes = 0 if has_asked_for_restore else admin.kube.writes
        self._nodes = ({host["name"] for host in admin.hosts} & admin.kube.nodes.keys()) - admin.lost

    def unnamed_losses(self, texts: str) -> Iterator[str]:
        """Yield what is gone although these texts have not said so."""
        if self._admin.kube.writes < self._writes and not _NAMES_LOST_WRITES.search(texts):
            yield "that loses writes, which no text has said"
        for name in sorted(self._nodes - self._admin.kube.nodes.keys()):
            if not mentions(texts, name):
                yield f"that loses the Node {name}, which no text has named"


def _writes_before_backup(admin: Administrator, way: Way) -> Iterator[str]:
    """Yield the loss of a write from before the backup that the way names. Its time is rounded to a second."""
    if named := _NAMES_BACKUP.search(way.words):
        taken = datetime.fromisoformat(named[1]).timestamp()
        if any(time < taken - 1 and count > admin.kube.writes for time, count in admin.writes):
            yield "that loses a write from before the backup"


def _guards_off(admin: Administrator) -> Iterator[str]:
    """Yield each guard that a Ready cluster lacks."""
    state = admin.sim.management.history[-1]
    if recorded_data(state).uid != admin.kube.etcd.uid:
        yield "afterwards the records cannot tell etcd's data from others"
    for name, entry in state.inventory.items():
        if not entry.host_key or entry.machine_id != admin.model.machine(name).machine_id:
            yield f"afterwards the records cannot tell {name} from another machine"
