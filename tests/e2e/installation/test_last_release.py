"""A cluster that the last release has made with its default networks is taken up, and its manifest keeps its meaning."""

import pytest

from labkit.built_in import mirror_of
from labkit.manifests import ROOT
from labkit.product import LAB_KUBEADM, wait_for_copies
from labkit.releases import unpack
from sealab.mirror import FLANNEL
from sealab.versions import KUBERNETES

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1800)]

RELEASE = "1c82659a"
"""0.5.0, the last release whose CRD has written default networks into every SealCluster."""


def containers(machines):
    return {name: set(machine.exec("crictl ps --quiet").stdout.split()) for name, machine in machines.items()}


def install_crd(plane, source):
    plane.kubectl("apply", "--server-side", "--force-conflicts", "-f", str(source / "crds"))


@pytest.fixture
def sources():
    with mirror_of(KUBERNETES) as served:
        yield served


@pytest.fixture
def released(seal_plane, tmp_path):
    """The files of the release, whose CRD the management plane has during the test."""
    unpack(RELEASE, tmp_path / "release")
    install_crd(seal_plane, tmp_path / "release")
    yield tmp_path / "release"
    install_crd(seal_plane, ROOT)


def test_no_pod_restarts_and_the_manifest_still_applies(released, sources, managed):
    here = managed(3, images=[], PYTHONPATH=str(released / "operator"), SEALCLUSTER_MIRROR=sources.url)
    machines = here.site.lab.machines
    manifest = here.site.document(["m1"], ["m2", "m3"])
    images = [{"name": "kubernetes", "ref": f"kubernetes:{KUBERNETES}"}, {"name": "flannel", "ref": FLANNEL}]
    manifest["spec"] = {"images": images, "hosts": manifest["spec"]["hosts"], "ssh": manifest["spec"]["ssh"], "kubeadm": LAB_KUBEADM}
    here.apply(manifest)
    assert here.ready()["spec"]["network"]["podSubnet"] == "100.64.0.0/10"
    wait_for_copies(machines, ["m1"])
    cluster = here.cluster()
    cluster.kubectl("rollout", "status", "deployment/coredns", "-n", "kube-system", timeout=180)
    running = containers(machines)

    def assert_unchanged():
        assert here.ready()["status"]["network"] == {"podSubnet": "100.64.0.0/10", "serviceSubnet": "10.96.0.0/22"}
        assert containers(machines) == running

    here.operator.kill()
    install_crd(here.plane, ROOT)
    del here.operator.settings["PYTHONPATH"]
    here.operator.start()
    here.kubectl("annotate", "sealcluster", "ha", "sealcluster.io/retry=1")
    here.told("this release to answer", lambda: here.get()["status"].get("lastHandledRetryAt"), 120)
    assert_unchanged()

    here.apply(manifest)
    assert_unchanged()

    here.delete()
    here.apply(manifest)
    assert_unchanged()

    here.apply({**manifest, "spec": {**manifest["spec"], "hosts": manifest["spec"]["hosts"][:1]}})
    here.stalled("AwaitingRemovalApproval")
    here.apply(manifest)
    assert_unchanged()
