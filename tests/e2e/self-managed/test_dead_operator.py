"""A self-managed cluster whose operator is gone never reads as Ready, and the message leads back to it."""

import json
import re
import time

import pytest
import yaml

from labkit import own_wheel
from labkit.add_ons import pretend_queue
from labkit.manifests import ROOT
from labkit.product import wait_for
from labkit.self_managed import OWN, SelfManaged
from sealab import faults
from sealab.machines import MachineSpec
from sealab.machines.systems import SUDO_USER
from sealab.mirror import FLANNEL, serve
from sealab.versions import PREVIOUS

pytestmark = [pytest.mark.lab, pytest.mark.alone, pytest.mark.timeout(3600)]

CONTROL_PLANE, WORKERS = ["m1", "m2", "m3"], ["m4", "m5"]


@pytest.fixture
def own(site, tmp_path):
    here = site(*(MachineSpec(name, disk_gib=12) for name in CONTROL_PLANE), *map(MachineSpec, WORKERS), images=[])
    machines = here.lab.machines
    pretend_queue(machines.values())
    mirror = serve(here.lab.name, here.lab.bridge_address, [f"kubernetes:{PREVIOUS}", FLANNEL, "sealcluster"])
    try:
        own = SelfManaged(here, own_wheel.install(tmp_path / "user"), {f"default-{name}": machines[name] for name in CONTROL_PLANE})
        masters, nodes = (",".join(machines[name].address for name in names) for names in (CONTROL_PLANE, WORKERS))
        lab = ["--user", SUDO_USER, "--config-file", str(ROOT / "hack/lab/kubeadm.yaml"), "--mirror", mirror.url, "--key", str(here.key)]
        own.command("run", f"kubernetes:{PREVIOUS}", FLANNEL, "--masters", masters, "--nodes", nodes, "--self-managed", *lab)
        yield own
    finally:
        mirror.stop()


def a_manifest_is_planned_against_the_operator(own, through_kubeconfig):
    document = yaml.safe_load(own.command("status", "-o", "yaml").stdout)
    file = own.site.folder / "pull-request.yaml"
    file.write_text(yaml.safe_dump({**document, "metadata": {"name": OWN[0]}}))
    assert "nothing to do" in own.command("plan", "-f", str(file), *through_kubeconfig, "--exit-code").stdout
    del document["spec"]["hosts"][-1]
    file.write_text(yaml.safe_dump({**document, "metadata": {"name": OWN[0]}}))
    steps = json.loads(own.command("plan", "-f", str(file), *through_kubeconfig, "-o", "json").stdout)["steps"]
    assert "default-w2" in {step["host"] for step in steps if step["phase"] == "remove-hosts"}


def test_a_dead_operator_is_named_and_its_message_brings_it_back(own, limit):
    through_kubeconfig = ["--kubeconfig", str(own.cluster.kubeconfig), "-n", OWN[1]]
    workers = [own.site.lab.machines[name] for name in WORKERS]
    own.command("status", "--exit-code", *through_kubeconfig)
    a_manifest_is_planned_against_the_operator(own, through_kubeconfig)

    began = time.monotonic()
    own.cluster.kubectl("scale", "deployment/sealcluster", "-n", OWN[1], "--replicas=0")
    for machine in workers:
        faults.power_off(own.site.lab, machine)
    wait_for("the operator to be missed", lambda: "no operator" in own.command("list", *through_kubeconfig).stdout, 300, every=2)
    shown = own.command("status", "--exit-code", code=3).stdout
    limit(time.monotonic() - began, 90, "naming the dead operator")
    print(f"the dead operator was named after {time.monotonic() - began:.0f} s")  # noqa: T201 - for people
    assert shown.startswith("no operator holds this cluster")
    assert shown.count("Unreachable") >= len(WORKERS)
    assert own.command("status", "--exit-code", *through_kubeconfig, code=3).stdout.startswith("no operator holds this cluster")
    assert "no operator holds" in own.command("retry", code=3, timeout=120).stderr

    for machine in workers:
        faults.power_on(own.site.lab, machine)
    take_back, retry = re.findall(r"`sealcluster ([^`]+)`", shown.splitlines()[1])
    own.command(*take_back.split())
    assert "default is ready and manages itself" in own.command(*retry.split()).stderr
    assert len(own.pods()) == 2
    assert "it manages itself" in own.command("status", "--exit-code").stdout
