"""Which manifest of etcd a host stages when its flags change, and what it does after a power cut during their trial."""

import subprocess

import pytest

from sealcluster.core.ops import KubeadmConfigure, StopControlPlane, UndoSettings
from sealcluster.host.scripts import STRICT, load
from sshkit.ops import ROOT, do

MANIFESTS = "/etc/kubernetes/manifests"
API_SERVER = "    kubeadm.kubernetes.io/kube-apiserver.advertise-address.endpoint: 192.0.2.11:6443\n"


def etcd(tag, *flags):
    return "".join(f"    - {word}\n" for word in ("etcd", *flags)) + f"    image: registry.k8s.io/etcd:{tag}\n"


def staged(root, running, written, version):
    """Returns the manifest that is staged if kubeadm writes this one; None if etcd stays as it is."""
    manifests = root / MANIFESTS[1:]
    manifests.mkdir(parents=True)
    (root / "in").mkdir()
    (manifests / "kube-apiserver.yaml").write_text(API_SERVER)
    (manifests / "etcd.yaml").write_text(running)
    (root / "written").write_text(written)
    (root / "config").write_text("apiVersion: kubeadm.k8s.io/v1beta4\n")
    (root / "kubeadm").write_text(f"#!/bin/sh\ncp {root}/written {manifests}/etcd.yaml\n")
    (root / "kubeadm").chmod(0o755)
    libraries = "\n".join(map(load, ("base", "static_pods", "staging")))
    script = f"{STRICT}R={root} kubeadm={root}/kubeadm node=m1 patches=''\n{libraries}\nstage_from config {version}"
    subprocess.run(["sh", "-c", script], cwd=root, check=True)
    file = root / "in/staged/etcd.yaml"
    return file.read_text() if file.exists() else None


SMALL, LARGE = "--quota-backend-bytes=1000", "--quota-backend-bytes=9000"


@pytest.mark.lab
@pytest.mark.parametrize(
    ("running", "written", "version", "expected"),
    [
        (etcd("3.5.21", LARGE), etcd("3.5.21", SMALL), "", etcd("3.5.21", SMALL)),
        (etcd("3.5.27"), etcd("3.5.21", LARGE), "", etcd("3.5.27", LARGE)),
        (etcd("3.6.5", LARGE), etcd("3.5.21", LARGE, "--other"), "", None),
        (etcd("3.5.27-0"), etcd("3.5.21-0", "--patched"), "", etcd("3.5.27-0", "--patched")),
        (etcd("3.5.27-0"), etcd("3.5.24-0"), "v1.33.7", None),
        (etcd("v3.5.27"), etcd("3.6.5-0"), "v1.34.3", etcd("3.6.5-0")),
        (etcd("3.5.27", LARGE), etcd("3.6.5", SMALL), "v1.34.3", etcd("3.6.5", LARGE)),
    ],
    ids=[
        "another quota",
        "a newer etcd keeps its version",
        "a newer minor version is not restarted for less",
        "a late patch gets other changes",
        "a patch upgrade keeps it",
        "a tag with v is no newer",
        "an upgrade keeps the quota",
    ],
)
def test_the_staged_manifest(tmp_path, running, written, version, expected):
    assert staged(tmp_path, running, written, version) == expected


@pytest.mark.parametrize(("tag", "is_undone"), [("3.5.21", True), ("3.6.5", False)])
@pytest.mark.parametrize("mark", ["restarting", "on-trial"])
async def test_flags_of_an_interrupted_trial_are_taken_back_but_not_a_version(m1, mark, tag, is_undone):
    former, tried = etcd("3.5.21"), etcd(tag, "--heartbeat-interval=500")
    files = {
        f"/var/lib/sealcluster/{mark}": "",
        "/var/lib/sealcluster/manifests/etcd.yaml": former,
        f"{MANIFESTS}/etcd.yaml": tried,
        f"{ROOT}/bin/kubeadm": "#!/bin/sh\nexit 9\n",
    }
    for path, text in files.items():
        m1.file(path).parent.mkdir(parents=True, exist_ok=True)
        m1.file(path).write_text(text)
        m1.file(path).chmod(0o755)
    m1.box.tool("kubectl", "#!/bin/sh\n")
    assert (await do(m1, KubeadmConfigure(ROOT, "m1", b"kind: ClusterConfiguration"))).rc == (9 if is_undone else 125)
    assert m1.file(f"{MANIFESTS}/etcd.yaml").read_text() == (former if is_undone else tried)
    m1.file(f"/var/lib/sealcluster/{mark}").touch()
    m1.file(f"{MANIFESTS}/etcd.yaml").write_text(tried)
    assert (await do(m1, UndoSettings())).rc == 0
    assert m1.file(f"{MANIFESTS}/etcd.yaml").read_text() == (former if is_undone else tried)


@pytest.mark.parametrize(
    ("mark", "tag", "is_undone"), [("on-trial", "3.5.21", True), ("on-trial", "3.6.5", False), ("other", "3.5.21", False)]
)
async def test_a_restore_does_not_start_the_flags_of_an_interrupted_trial(m1, mark, tag, is_undone):
    former, tried = etcd("3.5.21"), etcd(tag, "--heartbeat-interval=500")
    pods = ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler")
    copies = {f"/var/lib/sealcluster/manifests/{pod}.yaml": former for pod in pods}
    for path, text in {**copies, f"/var/lib/sealcluster/{mark}": "", f"{MANIFESTS}/etcd.yaml": tried}.items():
        m1.file(path).parent.mkdir(parents=True, exist_ok=True)
        m1.file(path).write_text(text)
    m1.box.tool("crictl", "#!/bin/sh\n")
    assert (await do(m1, StopControlPlane())).rc == 0
    assert m1.file("/var/lib/sealcluster/restore/etcd.yaml").read_text() == (former if is_undone else tried)


async def test_the_control_plane_does_not_count_as_stopped_while_containerd_is_silent(m1):
    m1.file(MANIFESTS).mkdir(parents=True, exist_ok=True)
    for pod in ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"):
        m1.file(f"{MANIFESTS}/{pod}.yaml").write_text(etcd("3.5.21"))
    m1.box.tool("crictl", "#!/bin/sh\nexit 1\n")
    failed = await do(m1, StopControlPlane())
    assert (failed.rc, "containerd must run" in failed.log) == (69, True)
