"""Removes every trace of a lab, whatever its state: running, half created, crashed, or already gone."""

import contextlib
import errno
import os
import shutil
import signal
import time
from collections.abc import Iterator
from pathlib import Path

from sealab.command import MARK, run
from sealab.errors import LabError
from sealab.machines.disk import unmount_below
from sealab.machines.layout import Layout
from sealab.machines.network import remove_network


def remove_everything(layout: Layout) -> set[int]:
    """Kills the lab's processes, then removes mounts, loop devices, cgroups, network and files.

    Returns the killed processes for `wait_until_reaped`.
    """
    killed = end_processes(layout)
    unmount_below(layout.data)
    _detach_loops(layout.data)
    remove_cgroups(layout)
    remove_network(layout)
    _remove_files(layout)
    return killed


def _remove_files(layout: Layout) -> None:
    """Removes lab.json last, so that an incompletely removed lab stays listed and can be taken down."""
    for folder in (layout.data, *layout.run.glob("*")):
        if folder == layout.state:
            continue
        if folder.is_dir():
            shutil.rmtree(folder)
        else:
            folder.unlink(missing_ok=True)
    layout.state.unlink(missing_ok=True)
    for folder in (layout.run, layout.data.parent):
        with contextlib.suppress(OSError):  # absent, or other labs use it
            folder.rmdir()


@contextlib.contextmanager
def _may_vanish() -> Iterator[None]:
    """Ignores that a file below /sys is gone. If it vanishes while it is open, the kernel answers ENODEV."""
    try:
        yield
    except OSError as error:
        if error.errno not in (errno.ENOENT, errno.ENODEV):
            raise


def _detach_loops(folder: Path) -> None:
    """Detaches loop devices that were never mounted. The others detach at their last unmount."""
    for device in Path("/sys/block").glob("loop*"):
        with _may_vanish():
            backing = (device / "loop/backing_file").read_text().strip()
            if backing.startswith(f"{folder}/"):
                run("losetup", "--detach", f"/dev/{device.name}", check=False)


# --- cgroups ---------------------------------------------------------------------------------------------------------
def _hierarchies() -> list[Path]:
    """Returns the mount points of all cgroup file systems. Version 1 has one per controller."""
    lines = (line.split() for line in Path("/proc/self/mounts").read_text().splitlines())
    return [Path(point) for _, point, kind, *_ in lines if kind in ("cgroup", "cgroup2")]


def lab_cgroups(layout: Layout) -> list[Path]:
    """Returns all cgroups of a lab, inner before outer. Uses os.walk, which tolerates vanishing groups."""
    tops = (hierarchy / layout.cgroup for hierarchy in _hierarchies())
    return [Path(folder) for top in tops for folder, _, _ in os.walk(top, topdown=False)]


def remove_cgroups(layout: Layout, timeout: float = 10) -> None:
    """Removes the lab's cgroups. The kernel keeps a cgroup busy for a moment after its last process has ended."""
    deadline = time.monotonic() + timeout
    while groups := lab_cgroups(layout):
        for group in groups:
            with contextlib.suppress(OSError):  # busy or already gone; the loop checks again
                group.rmdir()
        if time.monotonic() > deadline:
            raise LabError(f"removing cgroups of lab {layout.lab}: still busy: {groups[0]}")
        time.sleep(0.02)
    for hierarchy in _hierarchies():
        with contextlib.suppress(OSError):  # absent, or another lab uses it
            (hierarchy / layout.cgroup).parent.rmdir()


# --- processes -------------------------------------------------------------------------------------------------------
def lab_processes(layout: Layout) -> set[int]:
    """Returns the lab's living processes: those in its cgroups, and host tools. Excludes this process and its parents."""
    inside = {pid for group in lab_cgroups(layout) for pid in _members(group)}
    return (inside | set(_marked(layout))) - _own_line()


def end_processes(layout: Layout, timeout: float = 20) -> set[int]:
    """Kills processes until none is left, because a dying process may have just started another one.

    Returns the killed processes for `wait_until_reaped`.
    """
    deadline = time.monotonic() + timeout
    killed: set[int] = set()
    _thaw(layout)
    while remaining := lab_processes(layout):
        if time.monotonic() > deadline:
            names = " ".join(map(str, sorted(remaining)))
            raise LabError(f"ending the processes of lab {layout.lab}: still there after {timeout:g} s: {names}")
        killed |= remaining
        for pid in remaining:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        _thaw(layout)
        time.sleep(0.02)
    return killed


def wait_until_reaped(killed: set[int], timeout: float = 10) -> None:
    """Waits until no killed process is a zombie. Zombies hold no resources, but some init processes take seconds to reap."""
    deadline = time.monotonic() + timeout
    while any(_state(pid) == "Z" for pid in killed) and time.monotonic() < deadline:
        time.sleep(0.02)


def _thaw(layout: Layout) -> None:
    """Thaws the lab's cgroups, because frozen processes cannot die."""
    for group in lab_cgroups(layout):
        for name, value in (("freezer.state", "THAWED"), ("cgroup.freeze", "0")):
            switch = group / name
            with _may_vanish():
                if switch.exists() and switch.read_text().strip() not in (value, ""):
                    switch.write_text(value)


def _members(group: Path) -> Iterator[int]:
    with _may_vanish():
        for line in (group / "cgroup.procs").read_text().split():
            if _state(int(line)) not in ("Z", "X", ""):
                yield int(line)


def _marked(layout: Layout) -> Iterator[int]:
    mark = f"{MARK}={layout.lab}".encode()
    folders = (f"{layout.run}/", f"{layout.data}/")
    for entry in Path("/proc").iterdir():
        if not entry.name.isdigit():
            continue
        # Ended processes, kernel threads and zombies have no readable environment.
        with contextlib.suppress(FileNotFoundError, ProcessLookupError, PermissionError):
            if mark in (entry / "environ").read_bytes().split(b"\0") or _works_in(entry, folders):
                yield int(entry.name)


def _works_in(entry: Path, folders: tuple[str, ...]) -> bool:
    """Returns True for `runc init`, which has no mark in its environment but works in its machine's bundle."""
    return any(f"{(entry / link).readlink()}/".startswith(folders) for link in ("cwd", "root"))


def _state(pid: int) -> str:
    """Returns the state letter of ps(1), or an empty string if there is no such process."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0]
    except (FileNotFoundError, ProcessLookupError):
        return ""


def _own_line() -> set[int]:
    """Returns this process and its ancestors. `down` may run in a marked process or from the lab's folder."""
    line, pid = set(), os.getpid()
    while pid > 0:
        line.add(pid)
        pid = int(Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[1])
    return line
