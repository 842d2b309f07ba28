"""Work on the operating system of a host: the user's task (`spec.rollout.task`), then a reboot if the system asks for it. Pure.

Both are steps of the rollout, on a drained host.
"""

from __future__ import annotations

from sealcluster.api import Reboot, duration
from sealcluster.core import ops
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import Job, RunCommands
from sealcluster.core.view import ClusterView
from sealcluster.rules import waits

TASK_JOB = "os-task"
REBOOT_JOB = "reboot"
SHUTDOWN = 300.0
"""Seconds within which a host goes down after the order to reboot. Otherwise the order was refused and is repeated."""


def os_work(view: ClusterView, host: HostView) -> str:
    """Why the host has to be drained for its operating system; empty: it has not."""
    if task_due(view, host):
        return "the operating system's task has not run yet"
    return "its operating system asks for a reboot" if _reboot_due(view, host) and not _shutdown_is_blocked(host) else ""


def next_job(view: ClusterView, host: HostView) -> Job | None:
    """The next job on the operating system of a drained host; None: there is none, or a reboot is under way or did not help."""
    task, text = view.spec.rollout.task, task_text(view)
    if task is not None and text is not None and task_due(view, host):
        return Job(TASK_JOB, digest(text), RunCommands("/root", (text,)), duration(task.timeout).total_seconds())
    if _reboot_due(view, host) and not _shutdown_is_blocked(host) and not rebooting(view, host) and not _rebooted(host):
        assert host.facts is not None
        return Job(REBOOT_JOB, _reboot_digest(host), ops.Reboot(host.facts.boot_id), timeout=60)
    return None


def not_rebooted(view: ClusterView, host: HostView) -> str:
    """What is missing until the host is back from its reboot."""
    if rebooting(view, host):
        return waits.for_time("it to reboot")
    if _reboot_due(view, host) and _shutdown_is_blocked(host):
        return waits.for_person("a program that blocks its reboot, such as a package manager (systemd-inhibit --list)", waits.OWN_HOST)
    if _reboot_due(view, host):
        return waits.for_person("its operating system to stop asking for a reboot, because it has rebooted already", waits.OWN_HOST)
    node = view.node(host)
    if host.facts is None or node is None or REBOOT_JOB not in host.facts.journal:
        return ""
    return waits.for_health("its kubelet to report the reboot", waits.OWN_HOST) if node.boot_id not in ("", host.facts.boot_id) else ""


def task_text(view: ClusterView) -> str | None:
    """Text of the task; None: there is no task, or its text is not known yet."""
    task = view.spec.rollout.task
    reference = task.config_map_key_ref if task is not None else None
    return view.config_texts.get(("ConfigMap", str(reference.name), str(reference.key))) if reference is not None else None


def task_due(view: ClusterView, host: HostView) -> bool:
    """True if the task has not run on the host yet."""
    text = task_text(view)
    return text is not None and not host.done(TASK_JOB, digest(text))


def _reboot_due(view: ClusterView, host: HostView) -> bool:
    return view.spec.rollout.reboot is Reboot.IF_REQUIRED and host.facts is not None and host.facts.reboot_required


def _shutdown_is_blocked(host: HostView) -> bool:
    return host.facts is not None and host.facts.shutdown_blocked


def _reboot_digest(host: HostView) -> str:
    """Each boot is ended by at most one reboot of ours."""
    assert host.facts is not None
    return digest(REBOOT_JOB, host.facts.boot_id)


def rebooting(view: ClusterView, host: HostView) -> bool:
    """True from the order to reboot until the host has gone down."""
    if host.facts is None or not host.done(REBOOT_JOB, _reboot_digest(host)):
        return False
    return 0 <= view.clock_of(host) - host.facts.journal[REBOOT_JOB].time < SHUTDOWN


def _rebooted(host: HostView) -> bool:
    """True if we have rebooted the host since it was drained and its task ran. If it still asks for a reboot, another one would not help."""
    if host.facts is None or host.entry is None or host.entry.drained == host.facts.boot_id:
        return False
    return host.facts.after(REBOOT_JOB, TASK_JOB) and host.facts.journal[REBOOT_JOB].digest != _reboot_digest(host)
