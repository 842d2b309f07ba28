"""The administrator reads the status and does what it says: fixes the faults that it names, and follows its remedies."""

from __future__ import annotations

import re
from collections.abc import Callable

from sealcluster.api import (
    ACKNOWLEDGE_DATA_ANNOTATION,
    ACKNOWLEDGE_LOST_ANNOTATION,
    APPROVE_REMOVAL_ANNOTATION,
    POWER_ANNOTATION,
    REPAIR_ANNOTATION,
    RESTORE_ANNOTATION,
    RETIRE_AUTHORITIES_ANNOTATION,
    TAKE_OVER_ANNOTATION,
)
from sealcluster.api.conditions import ConditionType, Reason
from sealcluster.api.remedies import RETRY, written_for
from sealcluster.core.keys.key_files import ENCRYPTION_FILE
from sealcluster.core.plan import Problem
from sealcluster.status.report import Report
from simulator import entry_edits
from simulator.day_two import NEW_VERSION, OLD_VERSION
from simulator.day_two.administrator import Administrator, given_up_by, rebuilt_by
from simulator.day_two.lasting import Fault, mentions
from simulator.day_two.operations import disks
from simulator.dead_hosts import IF_OFF
from simulator.model.programs import DROPPED_GATES

BETWEEN_RETRIES = 120.0
"""Seconds for which a retry or a command is left alone."""
RELUCTANCE = 60.0
"""Seconds for which the administrator keeps a maintenance that the status names, because it may only tell of its progress."""
_ANNOTATION = re.compile(r'(sealcluster\.io/[a-z-]+)(?:=|: ")([^\s;"]+)')
_IF_REFILLED = re.compile(r"only if you have filled it again[^;]*")
_COMMANDS: dict[str, Callable[[Administrator, Report, str], tuple[str, str]]] = {
    r"--acknowledge-data ([^\s;]+)": lambda _admin, _report, value: (ACKNOWLEDGE_DATA_ANNOTATION, value),
    r"--acknowledge-lost ([^\s;]+)": lambda _admin, _report, value: (ACKNOWLEDGE_LOST_ANNOTATION, value),
    r"sealcluster restore \S+ --snapshot ([^\s;]+)": lambda admin, _report, name: (RESTORE_ANNOTATION, f"{name}@{admin.new_value()}"),
    r"sealcluster power on (\S+)": lambda admin, _report, host: (POWER_ANNOTATION, f"on:{host}@{admin.new_value()}"),
    r"join again: sealcluster repair (\S+)": lambda admin, _report, host: (REPAIR_ANNOTATION, f"{host}@{admin.new_value()}"),
    r"(--retire)": lambda _admin, report, _: (RETIRE_AUTHORITIES_ANNOTATION, report.view.state.rotation.request),
    r"(sealcluster take-over)": lambda _admin, report, _: (TAKE_OVER_ANNOTATION, report.view.hold.take_over if report.view.hold else ""),
    r"(apply -f - --yes)": lambda _admin, report, _: (
        APPROVE_REMOVAL_ANNOTATION,
        report.view.removal.digest if report.view.removal else "",
    ),
}
"""The commands that remedies print, each with the annotation that it gives the engine."""


def attend(admin: Administrator) -> bool:
    """Look at the status once, and act on it. Return True if that has fixed a fault."""
    report, manager = admin.manager.report(), admin.manager
    if report is None:
        return False
    if _fix_named_faults(admin, report):
        return True
    command_is_young = manager.by_commands and admin.sim.alive and admin.model.now() - manager.started_at < BETWEEN_RETRIES
    if command_is_young:
        return False
    acknowledged = _given_up_in(dict(report.view.annotations)) if admin.sim.alive else set()
    for problem in report.problems:
        if problem.host in admin.given_up - acknowledged:  # an acknowledgement ends with its command, or Git has reverted it
            admin.give_up(problem.host)
        follow(admin, report, problem)
    if "`sealcluster retry`" in report.view.network.fault:
        _retry(admin)
    _run_etcdctl(admin, report.conditions[ConditionType.ETCD_HEALTHY].message)
    return False


def _run_etcdctl(admin: Administrator, message: str) -> None:
    """Correct the addresses of members as the condition says."""
    for identity, url in re.findall(r"`etcdctl member update (\w+) --peer-urls=(\S+)`", message):
        admin.model.note(f"FOLLOW etcdctl member update {identity}")
        for member in admin.kube.etcd.members.values():
            member.peer_url = url if member.id == identity else member.peer_url


def _fix_named_faults(admin: Administrator, report: Report) -> bool:
    admin.faults = [fault for fault in admin.faults if fault.lasts()]
    now, has_fixed = admin.model.now(), False
    for fault in list(admin.faults):
        if not fault.sign(report):
            continue
        fault.seen_at = fault.seen_at or now
        if now - fault.seen_at >= (RELUCTANCE if fault.is_wanted else fault.delay):
            admin.model.note(f"FIX {fault.name}")
            admin.faults.remove(fault)
            fault.fix()
            has_fixed = True
    return has_fixed


def _retry(admin: Administrator) -> None:
    if admin.model.now() - admin.retried_at >= BETWEEN_RETRIES:
        admin.retry()


def follow(admin: Administrator, report: Report, problem: Problem) -> None:
    """Follow the remedy of one problem, in the wording for the cluster's manager."""
    remedy = written_for(admin.manager.in_charge, problem.remedy)
    if IF_OFF in remedy and admin.sim.bmcs.has_power(problem.host):
        remedy = remedy.partition(IF_OFF)[0]
    remedy = _IF_REFILLED.sub("", remedy)
    asked = _requests_in(admin, report, remedy)
    if problem.reason is Reason.ADD_ON_NEEDS_CONSENT:
        entry_edits.consent(admin.sim, admin.rng, admin.spec["images"], problem)
        admin.apply(asked)
    elif problem.terminal and (_vouch(admin, problem, remedy) or _edit(admin, problem, remedy)):
        admin.model.note(f"FOLLOW {remedy}")
    elif _is_to_be_switched_on(admin, problem, remedy):
        admin.model.note(f"FOLLOW {remedy}")
        admin.model.power_on(admin.model.machine(problem.host))
    elif asked := _acceptable(admin, problem, asked):
        admin.model.note(f"FOLLOW {remedy}")
        _make(admin, asked)
    elif problem.terminal and written_for(admin.manager.in_charge, RETRY) in remedy:
        _retry(admin)
    else:
        return
    admin.followed.append(problem)


def _requests_in(admin: Administrator, report: Report, remedy: str) -> dict[str, str]:
    """Return the annotations that the commands of this remedy set."""
    asked = dict(_ANNOTATION.findall(remedy))
    for pattern, request in _COMMANDS.items():
        if found := re.search(pattern, remedy):
            asked.update([request(admin, report, found[1])])
    return asked


def _given_up_in(asked: dict[str, str]) -> set[str]:
    return given_up_by(asked.get(ACKNOWLEDGE_LOST_ANNOTATION, ""))


def _acceptable(admin: Administrator, problem: Problem, asked: dict[str, str]) -> dict[str, str]:
    """Return the requests that are new and true to the facts. Nobody gives up a machine that can be brought back."""
    assert admin.sim.desired is not None
    if not _given_up_in(asked) <= admin.lost | admin.given_up | admin.wiped:
        return {}
    if (
        problem.reason in (Reason.GATE_CLOSED, Reason.DRAIN_BLOCKED) and "crashing" in problem.message
    ):  # its cure must get through without this
        return {}
    if not rebuilt_by(asked.get(ACKNOWLEDGE_LOST_ANNOTATION, "")) <= admin.lost | admin.wiped:
        return {}
    if not disks.is_lost(admin, asked.get(ACKNOWLEDGE_DATA_ANNOTATION, "").rpartition(",")[2]):
        return {}
    power = asked.get(POWER_ANNOTATION, "on:")
    if not power.startswith("on:") or problem.host in admin.lost:
        asked = {key: value for key, value in asked.items() if key != POWER_ANNOTATION}
    is_in_force = bool(admin.sim.alive) and asked.items() <= admin.sim.desired.annotations.items()
    return {} if is_in_force else asked


def _make(admin: Administrator, asked: dict[str, str]) -> None:
    if not admin.manager.deleting:
        admin.spec["hosts"] = [host for host in admin.hosts if host["name"] not in _given_up_in(asked)]
    admin.apply(asked)


def _vouch(admin: Administrator, problem: Problem, remedy: str) -> bool:
    """Follow the remedy for a machine that only seems to be another one. Return False if that is not the problem."""
    is_on_record = problem.host in admin.sim.management.history[-1].inventory
    if problem.host in admin.wiped and is_on_record:
        return False
    if problem.reason is Reason.HOST_KEY_MISMATCH and "known_hosts" in remedy:
        admin.list_host_keys()
        _retry(admin)
    elif former := re.search(r"echo (\w+) >/etc/machine-id", remedy):
        admin.model.machine(problem.host).machine_id = former[1]
        admin.model.reboot(admin.model.machine(problem.host))
    else:
        return False
    return True


def _edit(admin: Administrator, problem: Problem, remedy: str) -> bool:
    """Follow a remedy that asks for an edit or for work on a machine. Return False if it asks for neither."""
    can_be_put_back = problem.host in admin.removed and problem.host not in admin.lost and not admin.manager.deleting
    has_moved = can_be_put_back and not mentions(problem.message, admin.model.machine(problem.host).address)
    if (has_moved and "put it into spec.hosts with that address" in remedy) or (
        can_be_put_back and "put its entry in spec.hosts back" in remedy
    ):
        admin.hosts.append(admin.removed.pop(problem.host))
        admin.apply()
    elif remedy.startswith(f"copy {ENCRYPTION_FILE}"):
        keys = max(machine.files.text(ENCRYPTION_FILE) for machine in admin.control_plane())
        admin.model.machine(problem.host).files.force(ENCRYPTION_FILE, keys.encode())
    elif node := re.search(r"kubectl delete node (\S+)", remedy):
        admin.kube.nodes.pop(node[1], None)
    elif problem.reason is Reason.CUSTOM_CA_REFUSED:
        admin.supply_ca()
        admin.apply()
    elif DROPPED_GATES[0] in problem.message:
        admin.set_kubeadm(kubeProxy={})
        admin.set_version(OLD_VERSION if "set spec.images back" in remedy else NEW_VERSION)
    elif version := re.match(r"set (?:the reference in )?spec.images to an image of (v[\d.]*\d)", remedy):
        admin.set_version(version[1])
    elif remedy.startswith("to delete all its data, remove spec.adopt"):
        admin.spec.pop("adopt", None)
        admin.apply()
    elif remedy.startswith("let the restore end first"):
        _put_deletion_off(admin)
    elif problem.reason is Reason.ADOPTION_REFUSED and remedy == "remove the annotation":
        admin.withdraw(problem.message.partition(":")[0])
    elif (refused := re.search(r"remove the annotation (sealcluster\.io/[a-z-]+)", remedy)) and not remedy.startswith("restore another"):
        admin.withdraw(refused[1])
    else:
        return False
    return True


def _put_deletion_off(admin: Administrator) -> None:
    """Manage the cluster again, and delete it once it is Ready."""

    def delete() -> None:
        admin.manager.deleting = True
        admin.apply()

    admin.manager.deleting = False
    admin.retry()
    admin.faults.append(Fault("the deletion is put off", lambda report: report.ready, delete, prevents_ready=lambda: True))


def _is_to_be_switched_on(admin: Administrator, problem: Problem, remedy: str) -> bool:
    """Return True if the remedy sends a person to a machine that SealCluster has switched off."""
    is_off_by_order = problem.host in admin.model.machines and bool(admin.sim.bmcs.of(problem.host).orders)
    if not is_off_by_order or problem.host in admin.lost or admin.model.machine(problem.host).powered:
        return False
    return any(words in remedy for words in ("by hand", "bring it back", "power it on;"))
