"""`make bench-scale` works, in a small size: one operator with the model hosts and the model API server."""

import json
import os
import subprocess
import sys

from labkit.manifests import ROOT


def test_a_small_benchmark_measures_both_scenarios():
    sizes = ("--clusters", "3", "--hosts", "9", "--idle", "1")
    command = [sys.executable, str(ROOT / "hack/bench/bench_scale.py"), *sizes]
    folders = {"PYTHONPATH": os.pathsep.join(sys.path)}  # as `make` sets it
    done = subprocess.run(command, check=False, capture_output=True, text=True, timeout=300, env={**os.environ, **folders})
    found = done.stdout.splitlines()  # the limits are for long measurements
    assert len(found) == 2, done.stderr
    many, large = map(json.loads, found)
    assert many["scenario"] == "3 clusters of 3"
    assert len(large["pass_seconds"]) == 3
