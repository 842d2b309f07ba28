"""The scenario `idle` of `make bench`: what an idle operator costs a cluster of 3+2 that it reaches with sudo, beside the last release.

That release creates the cluster. Then its operator and that of the work tree take turns, and neither may start a job while it is measured.
"""

import json
import statistics
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from bench_line import ROOT, source_of
from bench_release import LAST_COMMIT, LAST_RELEASE
from bench_scale import cpu_of
from bench_start import managed_lab, replace_operator
from fork_counts import count_forks

from labkit.cluster import Cluster
from labkit.product import IMAGES, Managed, commands, wait_for
from sealab.machines import Machine
from sealab.mirror import FLANNEL

CONTROL_PLANE, WORKERS = ["m1", "m2", "m3"], ["w1", "w2"]
WATCHED = ("m2", "w1")
WINDOW = 600.0
"""Seconds of each measurement. Every host starts three test pods in that time."""
WARM_UP = 20.0
"""Seconds between an operator's first pass and the measurement, so that the work of its start does not count."""
QUIET = 30.0
"""Seconds without a job after which the creation's housekeeping has ended."""
SUDO_LOG = "/var/log/sudo.log"
COUNTERS = {
    "bytes in sudo's log": f"cat {SUDO_LOG} | wc -c",
    "bytes received over SSH": "iptables-save -c -t raw | sed -n 's/^.[0-9]*:\\([0-9]*\\).* --dport 22.*/\\1/p'",
    "processes and threads of the whole host": "cat /proc/sys/kernel/ns_last_pid",
}
OURS = "processes and threads below sshd"


def measure(runs: int, *, timeline: bool) -> dict[str, float]:
    """Returns the median of each figure, and prints each run to stderr. With `timeline`, the operators' logs go there too."""
    images, results = (IMAGES[0], FLANNEL), []
    with (
        source_of(LAST_COMMIT) as release,
        managed_lab("bench-idle", (*CONTROL_PLANE, *WORKERS), images, show_log=timeline, user="ops", PYTHONPATH=str(release)) as managed,
    ):
        for name in WATCHED:
            _start_counters(managed.site.lab.machines[name])
        managed.operator.start()
        managed.apply(managed.site.document(CONTROL_PLANE, WORKERS, images=images))
        managed.ready(seconds=900)
        cluster = managed.cluster()
        wait_for("the canary Service", lambda: _has_canary(cluster), 600, every=5)
        wait_for("the end of all jobs", lambda: time.time() - managed.operator.log.stat().st_mtime > QUIET, 600)
        for _ in range(runs):
            # The work tree goes first, so that whatever is left of the creation counts against it.
            ours, former = _costs(managed, ROOT / "operator"), _costs(managed, release)
            results.append(ours | {f"{LAST_RELEASE}: {key}": value for key, value in former.items()})
            print(json.dumps({"scenario": "idle", **results[-1]}), file=sys.stderr)
    return {key: statistics.median(result[key] for result in results) for key in results[0]}


def lines(figures: dict[str, float]) -> Iterator[str]:
    """Yields a line for each figure."""
    for key, value in figures.items():
        if former := figures.get(f"{LAST_RELEASE}: {key}"):
            yield f"idle, {key}: {value:.5g}, and {former:.5g} with {LAST_RELEASE}; ratio {value / former:.3f}"


def _start_counters(machine: Machine) -> None:
    """Gives sudo the log that CIS asks for, and lets a rule without a target count what arrives for sshd."""
    machine.exec(f"echo 'Defaults logfile={SUDO_LOG}' >/etc/sudoers.d/log && iptables -t raw -A PREROUTING -p tcp --dport 22")


def _has_canary(cluster: Cluster) -> bool:
    """Returns True once the canary Service has both of its ports. Until then, hosts do not probe it."""
    services = cluster.get("services", "-n", "kube-system")["items"]
    return any(service["metadata"]["name"] == "test-sealcluster" and len(service["spec"]["ports"]) == 2 for service in services)


def _jobs(managed: Managed) -> int:
    return sum(map(commands, managed.site.lab.machines.values()))


def _costs(managed: Managed, source: Path) -> dict[str, float]:
    """Returns the cores that the machines and the operator of this source use, and what each watched host counts in a minute."""
    machines = {name: managed.site.lab.machines[name] for name in WATCHED}
    replace_operator(managed.operator, source)
    managed.ready()
    time.sleep(WARM_UP)
    jobs = _jobs(managed)  # a newer operator has marked the data directories by now
    cpu, before = _cpu_seconds(managed), _counters(machines)
    forks = count_forks({process: name for name in WATCHED for process in _ssh_servers(managed, name)}, WINDOW)
    cores = (_cpu_seconds(managed) - cpu) / WINDOW
    counts = {key: value - before[key] for key, value in _counters(machines).items()} | {(name, OURS): forks[name] for name in WATCHED}
    assert managed.is_ready()
    assert _jobs(managed) == jobs, "the operator has changed the idle cluster"
    return {"cores": cores} | {f"{what} of {name}, a minute": count * 60 / WINDOW for (name, what), count in sorted(counts.items())}


def _counters(machines: dict[str, Machine]) -> dict[tuple[str, str], int]:
    return {(name, what): int(machine.exec(command).stdout) for name, machine in machines.items() for what, command in COUNTERS.items()}


def _ssh_servers(managed: Managed, name: str) -> list[int]:
    """Returns the IDs that the processes in a machine's SSH service have outside of it."""
    group = managed.site.lab.layout.cgroup.strip("/")
    (members,) = (
        file
        for root in ("/sys/fs/cgroup/unified", "/sys/fs/cgroup")
        if (file := Path(root, group, name, "system.slice/ssh.service/cgroup.procs")).exists()
    )
    return [int(word) for word in members.read_text().split()]


def _cpu_seconds(managed: Managed) -> float:
    """Returns the CPU time of the lab's cgroup and of the operator, so that other work on this machine does not count."""
    group = managed.site.lab.layout.cgroup.strip("/")
    if (of_version_1 := Path("/sys/fs/cgroup/cpuacct", group, "cpuacct.usage")).exists():
        machines = int(of_version_1.read_text()) / 1e9
    else:
        machines = int(Path("/sys/fs/cgroup", group, "cpu.stat").read_text().split()[1]) / 1e6
    assert managed.operator.process is not None
    return machines + cpu_of(managed.operator.process.pid)
