"""A cluster gets a later release of runc by the edit that the manual shows."""

import pytest
import yaml

from labkit.built_in import mirror_with
from labkit.cluster import Cluster
from labkit.docs import section_blocks
from labkit.product import journal
from sealab.machines import MachineSpec
from sealab.mirror import FLANNEL, later_runc
from sealab.versions import KUBERNETES, PREVIOUS

pytestmark = [pytest.mark.lab, pytest.mark.timeout(3600)]

LATER, BUILT = later_runc.VERSION.removeprefix("v"), later_runc.BUILD.removeprefix("v")


def runc_on(machine):
    return machine.exec("/usr/bin/runc --version").stdout.decode().split()[2]


def test_one_edit_brings_a_later_runc_and_an_upgrade_and_a_join_keep_it(site, monkeypatch):
    (shown,) = section_blocks("upgrades.md", "Patch runc or containerd", "yaml")
    minimums = yaml.safe_load(shown)["spec"]["images"][0]["minimumVersions"]
    with mirror_with([f"kubernetes:{KUBERNETES}", f"kubernetes:{PREVIOUS}", FLANNEL, later_runc.REF]) as mirror:
        monkeypatch.setenv("SEALCLUSTER_MIRROR", mirror.url)
        here = site(MachineSpec("m1", disk_gib=12), MachineSpec("m2"), images=[])
        first, second = here.lab.machines["m1"], here.lab.machines["m2"]
        state = ("--state", str(here.folder / "state"))
        document = here.document(["m1"], images=[])
        root = {"name": "kubernetes", "ref": f"kubernetes:{PREVIOUS}"}
        document["spec"]["images"] = [root, {"name": "flannel", "ref": FLANNEL}]
        here.apply(document, timeout=1200)
        assert runc_on(first) != BUILT

        for wrong, code in (("1.6.0", 2), ("1.5.99", 3)):
            root["minimumVersions"] = {"runc": wrong}
            refused = here.apply(document, check=False)
            assert (refused.returncode, "minimumVersions.runc" in refused.stderr) == (code, True)
        assert journal(first).count(("started", "init")) == 1

        root["minimumVersions"] = minimums
        here.apply(document, timeout=1200)
        assert runc_on(first) == BUILT

        here.cli("upgrade", "--to", KUBERNETES, "--yes", *state, timeout=1200)
        assert runc_on(first) == BUILT

    root["ref"] = f"kubernetes:{KUBERNETES}"
    document["spec"]["hosts"].append(here.row("m2", "worker"))
    here.apply(document, timeout=1200)
    assert runc_on(second) == BUILT
    nodes = Cluster(here.kubeconfig()).get("nodes")["items"]
    assert [node["status"]["nodeInfo"]["kubeletVersion"] for node in nodes] == [KUBERNETES] * 2
    assert f"runc {LATER}: 2/2" in here.cli("status", "--exit-code", *state).stdout
