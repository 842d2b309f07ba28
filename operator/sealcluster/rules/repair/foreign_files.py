"""Decide what may not start on a host where a package or a person has replaced files of the image, and word the way out. Pure.

A service that runs keeps its former binary and settings, so its pods go on until something restarts it. That is never SealCluster.
A file with which the service runs already is somebody's choice, and holds nothing back while the service works.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from sealcluster.api.conditions import Reason
from sealcluster.core.host_view import HostView
from sealcluster.core.images.image_content import CONTAINERD_BINARIES, CONTAINERD_FILE, ReplacedFile
from sealcluster.core.journal_steps import INIT_SCRIPT, ROOTFS_FILES_JOB, ROOTFS_PARTS_JOB
from sealcluster.core.plan import Action, Problem
from sealcluster.core.repair.symptoms import KUBELET, RUNTIME, Part, Symptom
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait, for_person

_UNITS = "/etc/systemd/system"
_READ_AT_START = {
    RUNTIME: ("/usr/bin/containerd", f"{_UNITS}/containerd.service", CONTAINERD_FILE),
    KUBELET: ("/usr/bin/kubelet", f"{_UNITS}/kubelet.service", f"{_UNITS}/kubelet.service.d/10-kubeadm.conf"),
}
_START_FILES = (*_READ_AT_START[RUNTIME], *_READ_AT_START[KUBELET])
_NEEDED = {RUNTIME: (*_READ_AT_START[RUNTIME], *CONTAINERD_BINARIES, "/usr/bin/runc"), KUBELET: _READ_AT_START[KUBELET]}
"""The files on which the work of each service depends."""


class Cause(NamedTuple):
    """What is wrong with the files of a host, and what a person does about it."""

    text: str
    remedy: str


def replaced_files(host: HostView) -> tuple[ReplacedFile, ...]:
    """Return the files that somebody has replaced. During an update, ours differ from the new image's too, so none is known."""
    facts = host.facts
    if facts is None or not facts.content.replaced or host.foreign:
        return ()
    is_installed = facts.done(INIT_SCRIPT) and facts.after(INIT_SCRIPT, ROOTFS_PARTS_JOB) and facts.after(INIT_SCRIPT, ROOTFS_FILES_JOB)
    return facts.content.replaced if is_installed else ()


def obstacle_to_start(host: HostView, units: Iterable[str], *, only_packages: bool = False) -> Cause | None:
    """Return the replaced files because of which these services are not started anew, or None if there are none."""
    files = [file for file in replaced_files(host) if file.package or not only_packages]
    if not files:
        return None
    assert host.facts is not None
    started = list(units)
    if KUBELET in started and host.facts.units.get(RUNTIME) != "active":  # systemd starts containerd with the kubelet
        started.append(RUNTIME)
    held = [unit for unit in started if any(_holds_back(file, unit, host.facts.units.get(unit, "")) for file in files)]
    return _cause(host, held)


def _holds_back(file: ReplacedFile, unit: str, state: str) -> bool:
    """Return True if the file forbids a start of the unit. An edit does not keep one down, because our own job may have stopped it."""
    if file.path not in _READ_AT_START.get(unit, ()):
        return False
    return file.unread if state == "active" else bool(file.package)


def broken_configuration(host: HostView) -> Cause | None:
    """Return the configuration with which containerd is known not to work and does not run yet, or None."""
    if host.facts is None:
        return None
    found, boot = host.facts.content.containerd, host.facts.next_boot
    if found.breaks_at_restart:
        return Cause(found.complaint, found.remedy)
    if boot is not None and RUNTIME in boot.unread_files and not boot.runtime_root:
        return Cause("containerd cannot read its configuration", "correct what this reports on the host: containerd config dump")
    return None


def suspected_cause(host: HostView, symptom: Symptom) -> Cause | None:
    """Return the replaced files on which the failed part depends, or None. Neither a reboot nor a rebuild would put ours back."""
    return _cause(host, [symptom.subject]) if symptom.part in (Part.UNIT, Part.POD) else None


def _cause(host: HostView, units: Sequence[str]) -> Cause | None:
    """Describe the replaced files that these services need."""
    needed = {path for unit in units for path in _NEEDED.get(unit, ())}
    files = [file for file in replaced_files(host) if file.path in needed]
    return describe(host, files) if files else None


def describe(host: HostView, files: Sequence[ReplacedFile]) -> Cause:
    """Name these files with their packages, and the one command after which drift repair restores the image's."""
    assert host.facts is not None
    packages = sorted({file.package for file in files if file.package})
    packaged = ", ".join(file.path for file in files if file.package)
    others = ", ".join(file.path for file in files if not file.package)
    texts, commands = [], []
    if packages:
        who = f"the package {packages[0]} has" if len(packages) == 1 else f"the packages {', '.join(packages)} have"
        texts.append(f"{who} replaced {packaged}")
        commands.append(f"{host.facts.content.package_manager} remove {' '.join(packages)}")
    if others:
        texts.append(f"somebody has replaced {others}")
    # A package leaves its files in /etc behind. A purge would delete them, but also all data of Docker.
    if left := [file.path for file in files if not file.package or file.path.startswith("/etc/")]:
        commands.append(f"rm -f {' '.join(left)}")
    remedy = f"to get the image's files back, run on {host.name}: {' && '.join(commands)}"
    if not packages and any(file.unread and file.path in _START_FILES for file in files):
        remedy = f"to keep the change, restart its service yourself; {remedy}"
    return Cause(", and ".join(texts), remedy)


def reason_to_await_own_files(view: ClusterView, action: Action) -> Wait | None:
    """Return the wait of an action that would start a service with replaced files, or None."""
    is_held = action.type.restarts and _obstacle_to(view, action)
    return for_person(f"the image's own files on {action.host}", action.host) if is_held else None


def problem_of(view: ClusterView, action: Action) -> Problem:
    """Return the problem of an action that has this wait."""
    cause = _obstacle_to(view, action)
    assert cause is not None
    text = f"{action.host}: {cause.text}, so this step waits: {action.title}"
    return Problem(Reason.DRIFT_FOUND, text, action.host, action.phase, cause.remedy)


def _obstacle_to(view: ClusterView, action: Action) -> Cause | None:
    """Return why the action waits. One that stops containers also needs containerd to start them again, with a package's shim."""
    host = view.hosts[action.host]
    of_runtime = obstacle_to_start(host, (RUNTIME,), only_packages=True) if action.disruptive else None
    return obstacle_to_start(host, action.type.restarts) or of_runtime
