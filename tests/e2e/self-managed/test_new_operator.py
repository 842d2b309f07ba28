"""A cluster that an earlier release has made to manage itself gets this release's operator by the documented command."""

from dataclasses import replace

import pytest

from labkit import own_wheel, releases
from labkit.manifests import ROOT
from labkit.self_managed import OWN, SelfManaged
from sealab.machines import MachineSpec
from sealab.machines.systems import DEBIAN, SUDO_USER
from sealab.mirror import FLANNEL, serve
from sealab.versions import KUBERNETES
from sealcluster.api.built_in import own_version

pytestmark = [pytest.mark.lab, pytest.mark.timeout(2400)]


def other_containers(own):
    """Returns the IDs of the containers of all pods but the operator's. A restart gives a container another one."""
    pods = [pod for pod in own.cluster.get("pods", "-A")["items"] if pod["metadata"]["namespace"] != OWN[1]]
    return {pod["metadata"]["name"]: [status["containerID"] for status in pod["status"]["containerStatuses"]] for pod in pods}


@pytest.mark.parametrize("release", ["576c959d", "cc3347f3", "99cd3660", "2e895b59", "4d136e63", "1c82659a"])
def test_only_the_operator_is_replaced(site, tmp_path, release):
    releases.unpack(release, tmp_path / "source")
    # No earlier release can set up a host with GNU awk.
    here = site(MachineSpec("m1", disk_gib=12, system=DEBIAN, user=SUDO_USER), images=[])
    machine = here.lab.machines["m1"]
    old = SelfManaged(here, own_wheel.install(tmp_path / "old", tmp_path / "source"), {"default-m1": machine})
    new = replace(old, program=own_wheel.install(tmp_path / "new"))
    with releases.wheels_of(tmp_path / "source") as wheels:
        mirror = serve(here.lab.name, here.lab.bridge_address, [f"kubernetes:{KUBERNETES}", FLANNEL, "sealcluster"], more=[wheels])
        lab = ["--user", SUDO_USER, "--config-file", str(ROOT / "hack/lab/kubeadm.yaml"), "--mirror", mirror.url, "--key", str(here.key)]
        try:
            old.command("run", f"kubernetes:{KUBERNETES}", "--masters", machine.address, "--self-managed", *lab)
            containers, operators = other_containers(old), old.pods()
            done = new.command("run", "--self-managed")
        finally:
            mirror.stop()
    assert "default is ready and manages itself" in done.stderr
    deployment = new.cluster.get("deployment", "sealcluster", "-n", OWN[1])
    assert deployment["metadata"]["labels"]["app.kubernetes.io/version"] == own_version()
    assert new.pods().keys().isdisjoint(operators)
    assert other_containers(new) == containers
    new.patch(*OWN, {"op": "add", "path": "/spec/rollout/removalApproval", "value": "Large"})
    new.wait(*OWN)
    assert new.seal(*OWN)["spec"]["rollout"]["removalApproval"] == "Large"
    (served,) = new.cluster.get("crd", "sealclusters.sealcluster.io")["spec"]["versions"]
    rollout = served["schema"]["openAPIV3Schema"]["properties"]["spec"]["properties"]["rollout"]
    assert "topologyKey" in rollout["properties"], "the CRD is the new one too: no earlier one has this field"
