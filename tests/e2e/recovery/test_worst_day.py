"""A cluster with nothing but defaults survives the loss of its records and of its quorum. Its owner only follows the messages."""

import json
import re
import shutil

import pytest
import yaml

from labkit.built_in import mirror_of
from labkit.cluster import Cluster
from labkit.manifests import ROOT
from labkit.product import journal, wait_for
from sealab import faults
from sealab.machines.systems import SUDO_USER
from sealab.mirror import FLANNEL
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1800)]


def run(here, mirror, masters, workers=(), *, check=True):
    words = ["run", f"kubernetes:{KUBERNETES}", FLANNEL, "--config-file", str(ROOT / "hack/lab/kubeadm.yaml"), "--mirror", mirror.url]
    for option, names in (("--masters", masters), ("--nodes", workers)):
        words += [word for name in names for word in (option, here.lab.machines[name].address)]
    return here.cli(*words, "--user", SUDO_USER, *here.flags(), check=check, timeout=1200)


def follow(here, stopped):
    """Runs the command with which a remedy ends."""
    assert stopped.returncode == 3
    command = re.findall(r"remedy: .*: sealcluster (.*)", stopped.stderr)[-1]
    return here.cli(*command.split(), "--yes", *state(here), check=False, timeout=1200)


def state(here):
    return "--state", str(here.folder / "state")


def snapshots(here):
    return [snapshot["name"] for snapshot in json.loads(here.cli("snapshots", "-o", "json", *state(here)).stdout)["snapshots"]]


def test_the_cluster_is_back_with_its_objects_after_its_records_and_two_control_plane_hosts_are_lost(site):
    here = site(5, images=[])
    hosts = ("m1", "m2", "m3"), ("m4", "m5")
    with mirror_of(KUBERNETES) as mirror:
        run(here, mirror, *hosts)
        assert sorted(name.partition("/")[0] for name in snapshots(here)) == ["default-m1", "default-m2", "default-m3"]
        cluster = Cluster(here.kubeconfig("default"))
        cluster.kubectl("create", "secret", "generic", "after-the-snapshot", "--from-literal=word=kept")
        secret = cluster.get("secret", "after-the-snapshot")

        shutil.rmtree(here.folder / "state")
        for name in ("m1", "m2"):
            faults.power_off(here.lab, here.lab.machines[name])

        recovered = follow(here, run(here, mirror, *hosts, check=False))
        assert "etcd has lost its quorum" in recovered.stderr
        restored = follow(here, recovered)
        assert (restored.returncode, "default is ready: 3 nodes" in restored.stderr) == (0, True)

    cluster = Cluster(here.kubeconfig("default"))
    found = cluster.get("secret", "after-the-snapshot")
    assert (found["metadata"]["uid"], found["data"]) == (secret["metadata"]["uid"], secret["data"])
    assert len(cluster.get("nodes")["items"]) == len(cluster.ready_nodes()) == 3
    cluster.kubectl("create", "configmap", "new")


def test_the_timer_takes_snapshots_and_a_host_without_a_copy_yields_its_records(site):
    here = site(1, images=[])
    machine = here.lab.machines["m1"]
    with mirror_of(KUBERNETES) as mirror:
        run(here, mirror, ["m1"])
        machine.exec("rm /var/lib/sealcluster/records.json")
        shutil.rmtree(here.folder / "state/default")
        before = journal(machine, safeguards=True)
        assert follow(here, run(here, mirror, ["m1"], check=False)).returncode == 0
        assert {step for _, step in journal(machine, safeguards=True)[len(before) :]} - {"fence"} == {"safeguards"}
        machine.exec("test -s /var/lib/sealcluster/records.json")

        assert len(snapshots(here)) == 1
        here.cli("snapshots", "--schedule", *state(here))
        manifest = yaml.safe_load((here.folder / "state/default/cluster.yaml").read_text())
        manifest["spec"]["etcd"]["snapshots"] = {"interval": "1m", "keep": 1}
        here.apply(manifest)
        taken = snapshots(here)
        wait_for(
            "the timer's snapshot", lambda: b" done etcd-snapshot-timer " in machine.exec("cat /var/lib/sealcluster/journal").stdout, 240, 3
        )
        (newest,) = snapshots(here)
        assert newest not in taken

        assert "its hosts are clean" in here.cli("delete", "--reset", "--yes", *state(here)).stderr
    assert (
        machine.exec(
            "find /etc/systemd /var/lib/systemd -name '*sealcluster*'; systemctl list-units --all --no-legend '*-snapshot*'"
        ).stdout
        == b""
    )
