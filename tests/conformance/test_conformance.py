"""`make conformance`: Kubernetes' own conformance tests on clusters that SealCluster creates or upgrades on lab machines."""

import os
import shutil
import subprocess
import xml.etree.ElementTree as ET
from pathlib import Path

import pytest
import yaml

from labkit.product import LAB_KUBEADM
from sealab.gobuild import binaries, binary
from sealab.machines import MachineSpec
from sealab.versions import KUBERNETES, PREVIOUS

pytestmark = [pytest.mark.lab, pytest.mark.timeout(4 * 3600)]

FOCUS = os.environ.get("CONFORMANCE_FOCUS") or r"\[Conformance\]"
SKIP = r"\[Serial\]|\[Disruptive\]|\[Slow\]"
EXPECTED_FAILURES = yaml.safe_load(Path(__file__).with_name("expected_failures.yaml").read_text()) or {}
RESULTS = Path(__file__).parents[2] / "build" / "conformance"


def images(version):
    """A cluster of this version with the container images of its tests."""
    return (f"kubernetes:{version}", "lab-cni:v1", f"conformance:{version}")


def test_a_new_cluster_conforms(site):
    version = KUBERNETES
    here = site(3, images=images(version))
    here.apply(here.document(["m1"], ["m2", "m3"], images=images(version)))
    conforms(here, version)


def test_a_cluster_that_was_upgraded_over_four_minor_versions_conforms(site):
    before, *between, version = PREVIOUS, KUBERNETES, "v1.35.12", "v1.36.8", "v1.37.3"
    kubeadm = {**LAB_KUBEADM, "kubelet": {**LAB_KUBEADM["kubelet"], "failCgroupV1": False}}
    first = MachineSpec("m1", disk_gib=12)  # its registry has the container images of all versions
    here = site(first, 2, images=(*(f"kubernetes:{other}" for other in (before, *between)), *images(version)))
    hosts = ["m1"], ["m2", "m3"]
    here.apply(here.document(*hosts, images=(f"kubernetes:{before}", "lab-cni:v1"), kubeadm=kubeadm))
    here.apply(here.document(*hosts, images=images(version), kubeadm=kubeadm), timeout=3600)
    conforms(here, version)


def conforms(here, version):
    """Runs this version's tests. Only the expected ones may fail."""
    built = binaries(["ginkgo", "e2e.test"], version)
    folder = RESULTS / version
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    log, report = folder / "e2e.log", folder / "junit_01.xml"
    print(f"\nrunning the tests; their output is in {log}")  # noqa: T201 - half an hour without a word otherwise
    command = [built["ginkgo"], "--procs=5", "--no-color", "--timeout=3h", f"--focus={FOCUS}", f"--skip={SKIP}", built["e2e.test"], "--"]
    kubectl = binary("kubectl", version)
    command += ["--provider=skeleton", f"--kubeconfig={here.kubeconfig()}", f"--kubectl-path={kubectl}", f"--report-dir={folder}"]
    with log.open("wb") as output:
        done = subprocess.run(command, stdout=output, stderr=output, check=False)

    assert report.exists(), f"ginkgo ended with {done.returncode} and without a report: {log.read_text(errors='replace')[-2000:]}"
    ran, failed = results(report)
    print(f"{len(ran) - len(failed)} of {len(ran)} tests of {version} passed")  # noqa: T201 - the result that the caller wants to see
    assert ran, f"no test matches {FOCUS}"
    assert failed == ran & EXPECTED_FAILURES.keys(), f"expected_failures.yaml and the result differ; see {log}"


def results(report: Path) -> tuple[set[str], set[str]]:
    """Returns the names of the tests that ran, and of those that failed. A failed set-up, and why the suite ended early, count as failed tests."""
    suite = ET.parse(report)
    cases = {(case.attrib["name"], case.attrib["status"]) for case in suite.iter("testcase") if case.attrib["status"] != "skipped"}
    failed = {name for name, status in cases if status != "passed"}
    failed |= {item.attrib["value"] for item in suite.iter("property") if item.attrib["name"] == "SpecialSuiteFailureReason"} - {""}
    return {name for name, _ in cases if name.startswith("[It]")} | failed, failed
