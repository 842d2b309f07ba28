"""Delete with Reset: the machines are as they were before the first install.

Each test but the last takes up the cluster that the one before has left. Each also runs alone.
"""

import pytest

from labkit.cleanliness import assert_clean, picture
from labkit.product import commands, wait_for

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1200)]


@pytest.fixture(scope="module")
def here(module_managed):
    here = module_managed(5)
    here.before = {name: picture(machine) for name, machine in here.site.lab.machines.items()}
    return here


def assert_as_before(here, *names):
    assert_clean({name: here.before[name] for name in names}, {name: picture(here.site.lab.machines[name]) for name in names})


def secrets(here):
    return here.plane.kubectl("get", "secrets", "-o", "name").stdout.split()


def test_a_retained_cluster_runs_on_and_is_taken_up_again(here):
    machines = [here.site.lab.machines[name] for name in ("m1", "m2")]
    kept = here.site.document(["m1"], ["m2"], deletionPolicy="Retain")
    here.apply(kept)
    here.ready()
    cluster = here.cluster()
    identity = cluster.get("namespace", "kube-system")["metadata"]["uid"]
    done = list(map(commands, machines))
    here.delete(seconds=30)
    assert cluster.get("namespace", "kube-system")["metadata"]["uid"] == identity, "the cluster runs on"
    assert {"secret/ha-state", "secret/ha-ca", "secret/ha-kubeconfig"} <= set(secrets(here))

    here.apply(kept)
    here.ready()
    assert list(map(commands, machines)) == done, "nothing was run again"
    assert cluster.get("namespace", "kube-system")["metadata"]["uid"] == identity


def test_a_deleted_cluster_leaves_machines_as_they_were(here):
    here.apply(here.site.document(["m1"], ["m2"], deletionPolicy="Reset"))
    here.ready()
    here.delete()
    assert_as_before(here, "m1", "m2")
    assert secrets(here) == ["secret/lab-ssh"], "no record is left either"

    here.apply(here.site.document(["m2"], ["m1"]))
    here.ready()


def test_a_cluster_that_grows_is_deleted_in_the_middle_of_it(here):
    second = here.site.lab.machines["m3"]
    here.apply(here.site.document(["m2"], ["m1"]))
    here.ready()
    here.apply(here.site.document(["m2", "m3", "m4"], ["m1", "m5"]))
    wait_for("a second master to join", lambda: second.exec("test -e /etc/kubernetes/manifests", check=False).returncode == 0, 240)
    here.delete()
    assert_as_before(here, *here.before)


def test_a_half_made_cluster_with_a_dead_machine_is_deleted(here, fault):
    lab, machines = here.site.lab, here.site.lab.machines
    here.apply(here.site.document(["m1"], ["m2", "m3"]))
    wait_for("m3 to be claimed", lambda: machines["m3"].exec("test -e /var/lib/sealcluster/owner", check=False).returncode == 0, 120)
    wait_for("kubeadm init", lambda: machines["m1"].exec("test -e /etc/kubernetes/manifests", check=False).returncode == 0, 180)
    dead = machines["m3"].machine_id
    fault.power_off(lab, machines["m3"])
    here.plane.kubectl("delete", "sealcluster", "ha", "--wait=false")
    # Other conditions name the dead machine while the rest is still being cleaned.
    here.told("the deletion to stall", lambda: here.condition("Stalled").get("status") == "True", 240)
    stalled = here.condition("Stalled")
    assert stalled["reason"] == "LostHostNeedsAcknowledgement"
    assert f"sealcluster.io/acknowledge-lost=m3={dead}" in stalled["message"]
    assert_as_before(here, "m1", "m2")
    here.plane.kubectl("annotate", "sealcluster", "ha", f"sealcluster.io/acknowledge-lost=m3={dead}")
    wait_for("the object to be gone", lambda: here.plane.kubectl("get", "sealcluster", "ha", check=False).returncode != 0, 60)
