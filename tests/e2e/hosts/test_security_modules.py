"""A virtual Debian 13 worker runs a pod and is cleaned, with AppArmor on and with SELinux enforcing."""

import json

import pytest

from labkit.built_in import HELLO, assert_pods_connected, mirror_of
from labkit.cleanliness import LOADED_MODULES, assert_clean, picture
from labkit.cluster import Cluster
from sealab.machines import MachineSpec
from sealab.mirror import FLANNEL
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.alone, pytest.mark.timeout(3600)]

ENFORCING = {"apparmor": "aa-enabled --quiet", "selinux": 'test "$(getenforce)" = Enforcing'}
UNCONFINE = """\
echo '/usr/bin/(kubelet|containerd.*|runc) -- system_u:object_r:bin_t:s0' >/etc/selinux/default/contexts/files/file_contexts.local
"""
"""What the `semanage` command of docs/hosts.md writes. Debian's policy lets these programs do too little for a cluster."""
LABELS = "for file in $(grep -l -x hello /proc/[0-9]*/comm); do cat ${file%comm}attr/current; done"


@pytest.mark.parametrize("module", ENFORCING)
def test_a_worker_runs_a_pod_and_is_cleaned(site, monkeypatch, module):
    here = site(1, MachineSpec("v1", kind="vm", system=f"debian-13-{module}", disk_gib=8), images=["hello:v1"])
    worker = here.lab.machines["v1"]
    worker.exec(ENFORCING[module])
    if module == "selinux":
        worker.exec(UNCONFINE)
    before = {"v1": picture(worker)}
    document = here.document(["m1"], ["v1"], images=["hello:v1"])
    document["spec"]["images"][:0] = [{"name": "kubernetes", "ref": f"kubernetes:{KUBERNETES}"}, {"name": "flannel", "ref": FLANNEL}]
    with mirror_of(KUBERNETES) as mirror:
        monkeypatch.setenv("SEALCLUSTER_MIRROR", mirror.url)
        # An emulated processor may need longer for a pod than the command waits for one, so the test waits and applies again.
        first = here.apply(document, check=False, timeout=1800)
        assert first.returncode == 0 or "kube-flannel" in first.stdout + first.stderr, first.stdout + first.stderr
        cluster = Cluster(here.kubeconfig())
        cluster.kubectl("-n", "kube-flannel", "wait", "--for=condition=Ready", "--timeout=600s", "pods", "--all", timeout=610)
        here.apply(document, timeout=900)
        assert_pods_connected(cluster, ["m1", "v1"])
        cluster.kubectl("run", "confined", f"--image={HELLO}", "--overrides", json.dumps({"spec": {"nodeName": "v1"}}))
        cluster.kubectl("wait", "--for=condition=Ready", "--timeout=240s", "pod/confined", timeout=250)
        if module == "apparmor":
            assert set(worker.exec(LABELS).stdout.decode().splitlines()) == {"cri-containerd.apparmor.d (enforce)"}
        here.cli("delete", "ha", "--reset", "--yes", "--state", str(here.folder / "state"), timeout=1200)
    worker.exec(ENFORCING[module])
    assert_clean(before, {"v1": picture(worker)}, LOADED_MODULES)
