"""A virtual Debian 13 worker runs pods and is cleaned, with AppArmor on and with SELinux enforcing.

It also enforces NetworkPolicies. Their agent needs nftables' queue, which only the kernel of a virtual machine has.
"""

import pytest

from labkit.add_ons import STANDARD, assert_policies_enforced, pretend_queue
from labkit.built_in import assert_pods_connected, mirror_of
from labkit.cleanliness import LOADED_MODULES, assert_clean, picture
from labkit.cluster import Cluster
from labkit.product import wait_for
from sealab.machines import MachineSpec
from sealab.mirror import FLANNEL
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.alone, pytest.mark.timeout(3600)]

AGENT = "kube-network-policies"
ENFORCING = {"apparmor": "aa-enabled --quiet", "selinux": 'test "$(getenforce)" = Enforcing'}
UNCONFINE = """\
for name in kubelet containerd containerd-shim-runc-v2 runc; do
  echo "/usr/bin/$name /usr/bin/true" >>/etc/selinux/default/contexts/files/file_contexts.subs
done
"""
"""The command of docs/hosts.md. Debian's policy lets these programs do too little for a cluster."""
LABELS = "for file in $(grep -l -x hello /proc/[0-9]*/comm); do cat ${file%comm}attr/current; done"


@pytest.mark.parametrize("module", ENFORCING)
def test_a_worker_runs_pods_enforces_policies_and_is_cleaned(site, monkeypatch, module):
    here = site(1, MachineSpec("v1", kind="vm", system=f"debian-13-{module}", disk_gib=8), images=["hello:v1"])
    worker = here.lab.machines["v1"]
    worker.exec(ENFORCING[module])
    if module == "selinux":
        worker.exec(UNCONFINE)
    before = {"v1": picture(worker)}
    document = here.document(["m1"], ["v1"], images=["hello:v1"])
    refs = {"kubernetes": f"kubernetes:{KUBERNETES}", "flannel": FLANNEL, AGENT: STANDARD[AGENT]}
    document["spec"]["images"][:0] = [{"name": name, "ref": ref} for name, ref in refs.items()]
    pretend_queue([here.lab.machines["m1"]])
    with mirror_of(KUBERNETES, add_ons=[AGENT]) as mirror:
        monkeypatch.setenv("SEALCLUSTER_MIRROR", mirror.url)
        # An emulated processor may need longer for a pod than the command waits for one, so the test applies again.
        wait_for("a Ready cluster", lambda: here.apply(document, check=False, timeout=1800).returncode == 0, 2400)
        cluster = Cluster(here.kubeconfig())
        assert_pods_connected(cluster, ["m1", "v1"])
        assert_policies_enforced(cluster, "v1", "m1")
        if module == "apparmor":
            assert set(worker.exec(LABELS).stdout.decode().splitlines()) == {"cri-containerd.apparmor.d (enforce)"}
        here.cli("delete", "ha", "--reset", "--yes", "--state", str(here.folder / "state"), timeout=1200)
    worker.exec(ENFORCING[module])
    assert_clean(before, {"v1": picture(worker)}, LOADED_MODULES)
