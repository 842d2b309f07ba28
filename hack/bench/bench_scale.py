"""`make bench-scale`: measures one operator with very many clusters, and with one very large cluster.

Separate processes simulate the machines and the API server. The benchmark measures the operator's start-up time, idle memory and CPU,
the duration of a reconciliation, and API requests. It reports the two simulations separately. SSH and TLS are not included.
"""

import argparse
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
import urllib.request
from pathlib import Path
from typing import Any

import scale_hosts
import yaml

from sealab.plane.ports import free_port

HERE = Path(__file__).resolve().parent
CRD = HERE.parents[1] / "crds" / "sealclusters.sealcluster.io.yaml"
TICK = os.sysconf("SC_CLK_TCK")
LIMIT = 1200.0
PASSES = 3
BETWEEN = 6.0
"""Seconds between two measured reconciliations. The operator writes a status at most every 5 seconds, and that delay must not count."""
ROUND = 360.0
"""Seconds in which each of 3,000 idle machines is observed once. They begin together, so a shorter measurement meets all or none."""
MANY = {"memory_mib": 400, "idle_cpu_percent": 10}
"""Limits for 1,000 clusters."""
LARGE = {"status_bytes": 1 << 20, "pass_seconds": 40}
"""Limits for one cluster of 2,000 machines."""


def main() -> int:
    """Prints one line of JSON per scenario. Returns 1 if a limit is exceeded."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--clusters", type=int, default=1000, help="clusters of 1 master and 2 workers")
    parser.add_argument("--hosts", type=int, default=2000, help="machines of the large cluster; 0: skip it")
    parser.add_argument("--idle", type=float, default=ROUND, help="seconds of the idle measurement; a third of that passes before it")
    options = parser.parse_args()
    good = True
    if options.clusters:
        good &= report(f"{options.clusters} clusters of 3", measure(1, 2, options.clusters, options.idle), MANY)
    if options.hosts:
        good &= report(f"1 cluster of {options.hosts}", measure(3, options.hosts - 3, 1, options.idle), LARGE)
    return 0 if good else 1


def report(name: str, found: dict[str, Any], bounds: dict[str, int]) -> bool:
    """Prints the results. Returns False if a limit is exceeded."""
    sys.stdout.write(json.dumps({"scenario": name, **found}) + "\n")
    sys.stdout.flush()
    passed = [f"{key} {found[key]}, which must be below {most}" for key, most in bounds.items() if _worst(found[key]) >= most]
    for text in passed:
        sys.stderr.write(f"{name}: {text}\n")
    return not passed


def _worst(found: float | list[float]) -> float:
    return max(found) if isinstance(found, list) else found


def measure(masters: int, workers: int, clusters: int, idle: float) -> dict[str, Any]:
    """Runs one scenario."""
    with tempfile.TemporaryDirectory(prefix="sealcluster-scale-") as directory:
        home = Path(directory)
        subprocess.run([sys.executable, str(HERE / "scale_model.py"), str(masters), str(workers), str(home / "model")], check=True)
        running: list[subprocess.Popen[str]] = []
        try:
            api = _child(running, "scale_api.py", str(CRD), str(home / "model"), str(clusters))
            assert api.stdout is not None
            port = int(api.stdout.readline())
            machines = _child(running, "scale_hosts.py", str(home / "model"), str(home / "wire"))
            assert machines.stdout is not None
            machines.stdout.readline()
            return _operator(home, port, clusters, idle, running)
        finally:
            for child in reversed(running):
                child.send_signal(signal.SIGTERM)
            for child in running:
                child.wait(60)


def _child(running: list[subprocess.Popen[str]], script: str, *arguments: str, **environment: str) -> subprocess.Popen[str]:
    child = subprocess.Popen(
        [sys.executable, str(HERE / script), *arguments], stdout=subprocess.PIPE, text=True, env={**os.environ, **environment}
    )
    running.append(child)
    return child


def _operator(home: Path, port: int, clusters: int, idle: float, running: list[subprocess.Popen[str]]) -> dict[str, Any]:
    server = f"http://127.0.0.1:{port}"
    config = {
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{"name": "bench", "cluster": {"server": server}}],
        "users": [{"name": "bench", "user": {}}],
        "contexts": [{"name": "bench", "context": {"cluster": "bench", "user": "bench"}}],
        "current-context": "bench",
    }
    (home / "kubeconfig").write_text(yaml.safe_dump(config))
    probes = free_port()
    settings = {
        "SEALCLUSTER_KUBECONFIG": str(home / "kubeconfig"),
        "SEALCLUSTER_LISTEN_ADDRESS": "127.0.0.1",
        "SEALCLUSTER_LISTEN_PORT": str(probes),
        "SEALCLUSTER_LOG_LEVEL": "WARNING",
    }
    began = time.monotonic()
    child = _child(running, "scale_operator.py", str(home / "model"), str(home / "wire"), **settings)
    while (seen := _ready(probes)) < clusters:
        assert child.poll() is None, "the operator ended"
        assert time.monotonic() - began < LIMIT, f"{seen} of {clusters} clusters are ready"
        time.sleep(2)
    started = time.monotonic() - began
    start_cpu = cpu_of(child.pid)
    time.sleep(idle / 3)  # the first round of observations is not the steady state
    api, machines = running[0].pid, running[1].pid
    before = {pid: cpu_of(pid) for pid in (child.pid, api, machines)}
    requests, at, most = _requests(server), time.monotonic(), 0
    while (seconds := time.monotonic() - at) < idle:
        most = max(most, scale_hosts.open_connections(str(home / "wire")))
        time.sleep(1)
    share = {pid: round(100 * (cpu_of(pid) - spent) / seconds, 1) for pid, spent in before.items()}
    found = {
        "startup_seconds": round(started, 1),
        "startup_cpu_seconds": round(start_cpu, 1),
        "idle_cpu_percent": share[child.pid],
        "api_requests_per_minute": round(60 * (_requests(server) - requests) / seconds),
        "memory_mib": _resident_mib(child.pid),
        "most_connections_open": most,
        "connections_open": scale_hosts.open_connections(str(home / "wire")),
        "machines_cpu_percent": share[machines],
        "machines_memory_mib": _resident_mib(machines),
        "api_server_cpu_percent": share[api],
        "api_server_memory_mib": _resident_mib(api),
        "load": os.getloadavg()[0],
    }
    if clusters == 1:
        passes = [_pass(server, child.pid, f"bench-{number}") for number in range(PASSES)]
        found |= passes[-1] | {name: [one[name] for one in passes] for name in ("pass_seconds", "pass_cpu_seconds")}
    return found


def _pass(server: str, pid: int, word: str) -> dict[str, Any]:
    """Measures a requested reconciliation, from the annotation until the status confirms it."""
    time.sleep(BETWEEN)
    url = f"{server}/apis/sealcluster.io/v1alpha1/namespaces/tenant-0/sealclusters/demo"
    patch = json.dumps({"metadata": {"annotations": {"sealcluster.io/retry": word}}}).encode()
    request = urllib.request.Request(url, patch, {"Content-Type": "application/merge-patch+json"}, method="PATCH")
    began, cpu = time.monotonic(), cpu_of(pid)
    urllib.request.urlopen(request).close()
    while True:
        with urllib.request.urlopen(url) as answer:
            text = answer.read()
        status = json.loads(text)["status"]
        if status.get("lastHandledRetryAt") == word:
            return {
                "pass_seconds": round(time.monotonic() - began, 1),
                "pass_cpu_seconds": round(cpu_of(pid) - cpu, 1),
                "status_bytes": len(json.dumps(status, separators=(",", ":"))),
                "object_bytes": len(text),
            }
        assert time.monotonic() - began < LIMIT
        time.sleep(0.2)


def _ready(port: int) -> int:
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics") as answer:
            lines = answer.read().decode().splitlines()
    except OSError:
        return 0
    return sum(line.startswith("sealcluster_ready{") and line.endswith(" 1.0") for line in lines)


def _requests(server: str) -> int:
    with urllib.request.urlopen(f"{server}/count") as answer:
        return int(json.loads(answer.read())["requests"])


def cpu_of(pid: int) -> float:
    """Returns the CPU seconds of a process."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / TICK


def _resident_mib(pid: int) -> int:
    line = next(row for row in Path(f"/proc/{pid}/status").read_text().splitlines() if row.startswith("VmRSS"))
    return int(line.split()[1]) // 1024


if __name__ == "__main__":
    sys.exit(main())
