"""Decide what the rollout has to do on the operating system of a drained host.

It runs the user's task (`spec.rollout.task`), then reboots the host if the system asks for that.
"""

from sealcluster.api import Reboot, duration
from sealcluster.core import ops
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import Job, RunCommands
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.rules import waits

TASK_JOB = "os-task"
REBOOT_JOB = "reboot"
SHUTDOWN_SECONDS = 300.0
"""The time within which a host goes down after the order to reboot. Otherwise the order was refused and is repeated."""


def reason_for_os_work(view: ClusterView, host: HostView) -> str | None:
    """Return why the host has to be drained for its operating system, or None if it has not."""
    if task_due(view, host):
        return "the operating system's task has not run yet"
    if _reboot_due(view, host) and not _shutdown_is_blocked(host):
        return "its operating system asks for a reboot"
    return None


def next_job(view: ClusterView, host: HostView) -> Job | None:
    """Return the next job on the operating system of a drained host.

    Return None if none is due, and also if a reboot is blocked, is under way or did not help.
    """
    if task_due(view, host):
        task = view.spec.rollout.task
        text = task_text(view)
        assert task is not None and text is not None  # only a task with a text is due
        return Job(TASK_JOB, digest(text), RunCommands("/root", (text,)), duration(task.timeout).total_seconds())
    if not _reboot_due(view, host) or _shutdown_is_blocked(host):
        return None
    if rebooting(view, host) or _has_rebooted(host):
        return None
    assert host.facts is not None
    return Job(REBOOT_JOB, _reboot_digest(host), ops.Reboot(host.facts.boot_id), timeout=60)


def reason_to_await_reboot(view: ClusterView, host: HostView) -> Wait | None:
    """Return what is missing until the host is back from its reboot, or None if it is back or needs no reboot."""
    if rebooting(view, host):
        return waits.for_time("it to reboot")
    if _reboot_due(view, host):
        if _shutdown_is_blocked(host):
            text = "a process that blocks its reboot, such as a package manager (systemd-inhibit --list)"
        else:
            text = "its operating system to stop asking for a reboot, because it has rebooted already"
        return waits.for_person(text, waits.OWN_HOST)
    node = view.node(host)
    if host.facts is None or node is None:
        return None
    node_reports_earlier_boot = node.boot_id not in ("", host.facts.boot_id)
    if REBOOT_JOB in host.facts.journal and node_reports_earlier_boot:
        return waits.for_health("its kubelet to report the reboot", waits.OWN_HOST)
    return None


def task_text(view: ClusterView) -> str | None:
    """Return the script of the task, or None if there is no task or its ConfigMap was not read yet."""
    places = view.spec.task_places()
    return view.config_texts.get(places[0]) if places else None


def task_due(view: ClusterView, host: HostView) -> bool:
    """Return True if there is a task and it has not run on the host yet."""
    text = task_text(view)
    return text is not None and not host.done(TASK_JOB, digest(text))


def _reboot_due(view: ClusterView, host: HostView) -> bool:
    """Return True if the spec allows reboots and the host's operating system asks for one."""
    if view.spec.rollout.reboot is not Reboot.IF_REQUIRED:
        return False
    return host.facts is not None and host.facts.reboot_required


def _shutdown_is_blocked(host: HostView) -> bool:
    return host.facts is not None and host.facts.shutdown_blocked


def _reboot_digest(host: HostView) -> str:
    """Return the digest of the job that ends the host's current boot, so that each boot gets at most one reboot."""
    assert host.facts is not None
    return digest(REBOOT_JOB, host.facts.boot_id)


def rebooting(view: ClusterView, host: HostView) -> bool:
    """Return True from the order to reboot until the host has gone down."""
    if host.facts is None or not host.done(REBOOT_JOB, _reboot_digest(host)):
        return False
    return 0 <= view.seconds_since(host, REBOOT_JOB) < SHUTDOWN_SECONDS


def _has_rebooted(host: HostView) -> bool:
    """Return True if we have rebooted the host since it was drained and its task ran.

    If it still asks for a reboot, another one would not help.
    """
    if host.facts is None or host.entry is None:
        return False
    was_drained_in_this_boot = host.entry.drained == host.facts.boot_id
    if was_drained_in_this_boot or not host.facts.after(REBOOT_JOB, TASK_JOB):
        return False
    return host.facts.journal[REBOOT_JOB].digest != _reboot_digest(host)
