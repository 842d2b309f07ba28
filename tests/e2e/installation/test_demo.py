"""`make demo UPSTREAM=1`, with the lab's mirror in place of upstream's download sites."""

import os
import subprocess

import pytest

from labkit.built_in import mirror_of
from labkit.cluster import Cluster
from labkit.manifests import ROOT
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.alone, pytest.mark.timeout(1800)]


def make(*words, **variables):
    done = subprocess.run(["make", *words], cwd=ROOT, env=os.environ | variables, capture_output=True, text=True, check=False)
    print(done.stdout, done.stderr)  # noqa: T201 - pytest shows it when the test fails
    return done


def test_the_demo_runs_on_downloaded_programs_and_says_when_it_cannot_get_them():
    if (ROOT / "build/demo").exists():
        pytest.fail("a demo is running, and this test would remove it; run make demo-down")
    demo = ("demo", "SINGLE=1", "UPSTREAM=1")
    try:
        with mirror_of(KUBERNETES) as mirror:
            missing = make(*demo, SEALCLUSTER_MIRROR=mirror.url, DEMO_KUBERNETES="kubernetes:v1.34.99")
            assert missing.returncode != 0
            assert "without UPSTREAM=1" in missing.stderr

            done = make(*demo, SEALCLUSTER_MIRROR=mirror.url, DEMO_KUBERNETES=f"kubernetes:{KUBERNETES}")
        assert done.returncode == 0
        assert "The first run downloads about 500 MB from the mirror" in done.stdout
        assert "/upstream/programs/" in str((ROOT / "build/demo/bin/kubectl").resolve())
        cluster = Cluster(ROOT / "build/demo/kubeconfig")
        assert cluster.kubectl("--context", "single", "get", "nodes", "--no-headers").split()[:2] == ["m1", "Ready"]
    finally:
        make("demo-down")
