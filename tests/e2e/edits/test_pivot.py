"""A cluster that the command line made is handed to an operator: its hosts only lose their copy of the records, and the operator can work with it."""

import json

import pytest

from labkit.product import journal, wait_for
from sealcluster.core.paths import RECORDS_COPY, SNAPSHOT_TIMER

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]


def on_machine(site, host):
    """Every job that its journal knows, and the fencing number that it has seen."""
    machine = site.lab.machines[host]
    return journal(machine, safeguards=True), machine.exec("cat /var/lib/sealcluster/fence").stdout


def safeguards(machine):
    """Those of the timer and the copy of the records that the machine has."""
    return machine.exec(f"ls /etc/systemd/system/{SNAPSHOT_TIMER} {RECORDS_COPY}", check=False).stdout.split()


def test_a_cluster_of_the_command_line_becomes_the_operators(managed):
    here = managed(3)
    here.operator.kill()
    site = here.site
    document = site.document(["m1"], ["m2"])
    assert "is ready" in site.apply(document).stderr
    name = document["metadata"]["name"]
    before = {host: on_machine(site, host) for host in ("m1", "m2")}
    state = ["--state", str(site.folder / "state")]
    plane = ["--kubeconfig", str(here.plane.kubeconfig), "-n", "default"]
    site.cli("pivot", name, *plane, *state, "--dry-run")
    assert here.plane.kubectl("get", "sealcluster", "-o", "name").stdout == ""
    site.cli("pivot", name, *plane, *state)
    assert {host: on_machine(site, host) for host in before} == before
    first = site.lab.machines["m1"]
    earlier = len(journal(first, safeguards=True))
    assert len(safeguards(first)) == 2

    here.operator.start()
    seen = here.ready(name, seconds=300)
    assert seen["status"]["nodes"]["ready"] == 2
    assert "plan" not in seen["status"]
    # The operator takes the snapshots from now on. Like every first change, that one comes with its fencing number.
    wait_for("the removal of the records", lambda: len(safeguards(first)) == 1, 60)
    assert {job for _, job in journal(first, safeguards=True)[earlier:]} == {"fence", "safeguards"}
    assert on_machine(site, "m2") == before["m2"]
    assert here.cluster(name).ready_nodes() == {"m1", "m2"}

    refused = site.cli("retry", name, *state, check=False)
    assert refused.returncode == 2
    assert "handed over" in refused.stderr

    body = json.loads(here.plane.kubectl("get", "sealcluster", name, "-o", "json").stdout)
    rows = [*body["spec"]["hosts"], site.row("m3", "worker")]
    here.plane.kubectl("patch", "sealcluster", name, "--type=merge", "-p", json.dumps({"spec": {"hosts": rows}}))
    wait_for("the third machine to join", lambda: "m3" in here.cluster(name).ready_nodes(), 300)
    here.ready(name)
