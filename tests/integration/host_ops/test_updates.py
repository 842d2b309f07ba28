"""kubeadm upgrade, changed settings, and the images' scripts on hosts that are part of a cluster."""

import base64
import hashlib
import os
import shutil
import socket
from dataclasses import replace

import pytest

from sealcluster.core.ops import File, KubeadmConfigure, KubeadmUpgrade, LeaveControlPlane, RunScript, StopControlPlane
from sealcluster.core.paths import API_SERVER_FILES, IMAGE_LINKS
from sealcluster.core.ports import FactsQuery
from sshkit.ops import ROOT, do, done, part, tree

SYSTEMCTL = """#!/bin/sh
case "$1 $*" in
show*) cat @ROOT@/restarts 2>/dev/null || echo 0 ;;
is-active*) exec @BIN@/units "$@" ;;
*) echo "systemctl $*" >>@ROOT@/calls ;;
esac
"""
NEW_KUBEADM = """#!/bin/sh
echo "$(cat /proc/sys/kernel/hostname): kubeadm $*" >>@ROOT@/calls
mkdir -p @ROOT@/etc/kubernetes/manifests @ROOT@/etc/kubernetes/tmp/kubeadm-backup-etcd-2
echo new >@ROOT@/etc/kubernetes/manifests/kube-apiserver.yaml
exit "$(cat @ROOT@/code 2>/dev/null || echo 0)"
"""
WATCHING = "crictl ps -q --label io.kubernetes.pod.namespace=kube-system -a"
"""The look for crashing pods. It changes nothing, and runs the more often the longer kubeadm takes."""
FINDING_ETCD = "crictl ps -q --state Running --name ^etcd$"


@pytest.fixture
def calls(m1):
    """The commands that were run, on a host whose kubelet answers on its health port."""
    root = str(m1.box.root)
    m1.box.tool("units", (m1.box.bin / "systemctl").read_text())  # it knows our own jobs
    m1.box.tool("systemctl", SYSTEMCTL.replace("@ROOT@", root).replace("@BIN@", str(m1.box.bin)))
    m1.box.tool("crictl", f'#!/bin/sh\necho "crictl $*" >>{root}/calls\n')
    m1.box.tool("containerd", f"#!/bin/sh\ncat {root}/runtime\n")
    m1.file("/runtime").write_text("containerd 1.7.0\n")
    m1.file("/proc/net").unlink()
    m1.file("/proc/net").mkdir()
    m1.file("/proc/net/tcp").write_text("   0: 0100007F:2808 00000000:0000 0A\n")
    tool = m1.file(f"{ROOT}/bin/kubeadm")
    tool.parent.mkdir(parents=True)
    tool.write_text(NEW_KUBEADM.replace("@ROOT@", root))
    tool.chmod(0o755)

    def read():
        file = m1.file("/calls")
        lines = file.read_text().splitlines() if file.exists() else []
        file.unlink(missing_ok=True)
        return [line for line in lines if not line.startswith((WATCHING, FINDING_ETCD))]

    return read


@pytest.mark.privileged
async def test_the_first_control_plane_host_upgrades_the_cluster_and_keeps_certificates(m1, calls):
    older = m1.file("/etc/kubernetes/tmp/kubeadm-backup-etcd-1")
    older.mkdir(parents=True)
    os.utime(older, (1, 1))
    await done(m1, KubeadmUpgrade(ROOT, "v1.35.2", "n1", "control-plane", first=True))
    (line,) = calls()
    assert line.startswith("n1: kubeadm upgrade apply v1.35.2 --yes --certificate-renewal=false"), "the Node's name, not the host's"
    assert (m1.box.state / "manifests/kube-apiserver.yaml").read_text() == "new\n", "the new manifest is no edit of somebody else's"
    assert list(older.parent.iterdir()) == [older], "only the copy of etcd's data that this upgrade made is removed"


@pytest.mark.privileged
async def test_no_attempt_leaves_a_copy_of_etcd_and_the_next_removes_that_of_an_interrupted_one(m1, calls):
    persons, interrupted = (m1.file(f"/etc/kubernetes/tmp/kubeadm-backup-etcd-{number}") for number in (0, 1))
    persons.mkdir(parents=True)
    interrupted.mkdir()
    (m1.box.state / "others-etcd-copies").write_text(f"{persons}\n")
    for code in (1, 1, 0):
        m1.file("/code").write_text(str(code))
        assert (await do(m1, KubeadmUpgrade(ROOT, "v1.35.2", "n1", "control-plane", first=True))).rc == code
        assert list(persons.parent.iterdir()) == [persons]


@pytest.mark.parametrize("answers", [True, False], ids=["it answers", "it hangs"])
async def test_the_only_control_plane_host_releases_the_leases_before_its_api_server_stops(m1, calls, answers):
    log = m1.file("/calls")
    m1.box.tool("crictl", f'#!/bin/sh\ncase $1 in ps) echo "$6" | tr -d "^$" ;; stop) echo "stop $4" >>{log} ;; *) exit 1 ;; esac\n')
    lease = f'*" get lease "*) echo "$(cat /proc/sys/kernel/hostname)_1" ;; *" patch lease "*) echo release >>{log} ;;'
    m1.box.tool("kubectl", f'#!/bin/sh\ncase "$*" in *--raw*) exit {int(not answers)} ;; {lease} esac\n')
    manifest = m1.file("/etc/kubernetes/manifests/kube-apiserver.yaml")
    manifest.parent.mkdir(parents=True)
    manifest.write_text("    - --shutdown-delay-duration=5s\n")
    await done(m1, LeaveControlPlane())
    releases = ["release"] * 2 if answers else []
    assert calls()[1:] == ["stop kube-controller-manager", "stop kube-scheduler", *releases, "stop kube-apiserver"]


async def test_a_control_plane_host_returns_to_its_static_pods_from_before_the_upgrade(m1, calls):
    before = {
        name: f"    image: registry.example/{name}:v1.34.4\n"
        for name in ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler")
    }
    pods, snapshots = m1.file("/etc/kubernetes/manifests"), m1.box.state / "snapshots"
    for folder in (pods, m1.box.state / "manifests"):
        folder.mkdir(parents=True)
        for name, text in before.items():
            (folder / f"{name}.yaml").write_text(text)
    snapshots.mkdir()
    (snapshots / "etcdutl").write_text("old")
    upgrade = KubeadmUpgrade(ROOT, "v1.35.2", "m1", "control-plane", first=True)
    m1.file("/code").write_text("5")
    assert (await do(m1, upgrade)).rc == 5
    m1.file("/code").unlink()
    (snapshots / "new").write_text("new")  # as a snapshot of the new etcd does it
    (snapshots / "new").rename(snapshots / "etcdutl")
    await done(m1, upgrade)
    assert (await m1.port_.facts(FactsQuery())).previous_versions == {"v1.34.4"}
    for _ in range(2):
        await done(m1, StopControlPlane("v1.34.4"))
        assert list(pods.iterdir()) == []
        assert {file.stem: file.read_text() for file in (m1.box.state / "restore").iterdir()} == before
        assert {file.stem: file.read_text() for file in (m1.box.state / "manifests").glob("*.yaml")} == before
        assert (snapshots / "etcdutl").read_text() == "old"


@pytest.mark.privileged
async def test_other_hosts_upgrade_themselves(m1, calls):
    await done(m1, KubeadmUpgrade(ROOT, "v1.35.2", "w1"))
    (line,) = calls()
    assert line.startswith("w1: kubeadm upgrade node --certificate-renewal=false")


@pytest.mark.privileged
async def test_an_upgrade_on_the_way_uses_another_kubeadm_and_leaves_no_trace_of_it(m1, calls):
    listing = '#!/bin/sh\n[ "$1" != config ] || { echo registry.k8s.io/etcd:3.6.6-0; exit; }\n'
    tool = NEW_KUBEADM.replace("#!/bin/sh\n", listing).replace("@ROOT@", str(m1.box.root)).replace("kubeadm $*", "other kubeadm $*")
    digest = part(m1, {"bin/kubeadm": tool.encode()})
    m1.file("/code").write_text("5")
    upgrade = KubeadmUpgrade(ROOT, "v1.35.2", "m1", "control-plane", first=True, parts=(digest,))
    assert (await do(m1, upgrade)).rc == 5
    m1.file("/code").unlink()
    await done(m1, upgrade)
    found = calls()
    assert found[::2] == ["crictl pull registry.k8s.io/etcd:3.6.6-0"] * 2, "the host's image service may know the images by other names"
    assert all(line.startswith("m1: other kubeadm upgrade apply v1.35.2") for line in found[1::2])
    assert not (m1.box.state / "kubeadm").exists()
    assert not (m1.box.state / "store" / digest).exists()


@pytest.mark.parametrize(
    ("version", "left"), [("v1.34.4", "--a=1 --pod-infra-container-image=r/pause:3.10 --b=2"), ("v1.36.7", "--a=1 --b=2")]
)
async def test_a_worker_loses_the_flag_with_which_newer_kubelets_do_not_start(m1, calls, version, left):
    flags = m1.file("/var/lib/kubelet/kubeadm-flags.env")
    flags.parent.mkdir(parents=True, exist_ok=True)
    flags.write_text('KUBELET_KUBEADM_ARGS="--a=1 --pod-infra-container-image=r/pause:3.10 --b=2"\n')
    await done(m1, KubeadmUpgrade(ROOT, version, "w1"))
    assert flags.read_text() == f'KUBELET_KUBEADM_ARGS="{left}"\n'


async def test_a_failed_upgrade_tells_kubeadms_exit_code(m1, calls):
    m1.file("/code").write_text("5")
    assert (await do(m1, KubeadmUpgrade(ROOT, "v1.35.2", "w1"))).rc == 5


async def test_a_control_plane_host_stores_the_settings_before_it_applies_them(m1, calls):
    await done(m1, KubeadmConfigure(ROOT, "m1", b"kind: InitConfiguration\n"))
    found = [line.partition("kubeadm ")[2].partition(" --")[0] for line in calls() if "kubeadm " in line]
    assert found == ["init phase upload-config all", "init phase addon kube-proxy", "upgrade node"]


@pytest.mark.privileged
async def test_a_worker_reads_the_settings_from_the_cluster_and_restarts_kubelet(m1, calls):
    await done(m1, KubeadmConfigure(ROOT, "w1"))
    found = calls()
    assert found[0].startswith("w1: kubeadm upgrade node")
    assert found[-1] == "systemctl restart kubelet.service"


async def test_a_kubelet_that_ends_again_is_a_failure(m1, calls):
    m1.file("/restarts").write_text("1")
    result = await do(m1, KubeadmConfigure(ROOT, "w1"))
    assert result.rc != 0
    assert "kubelet does not start" in result.log


@pytest.mark.parametrize("runtime", ["containerd 1.7.0", "containerd 2.2.1"])
async def test_kubelet_stops_while_an_image_s_script_replaces_it(m1, calls, runtime):
    script = m1.file("/w/init.sh")
    script.parent.mkdir()
    script.write_text(f"echo init >>{m1.file('/calls')}; echo {runtime} >{m1.file('/runtime')}\n")
    await done(m1, RunScript("/w", "init.sh", joined=True))
    found = [line for line in calls() if "reload" not in line and "reset-failed" not in line]
    assert found[:2] == ["systemctl stop kubelet.service", "init"]
    assert found[-1] == "systemctl restart kubelet.service"
    assert any(line.startswith("crictl") for line in found) == (runtime != "containerd 1.7.0"), (
        "pods start anew only under another containerd"
    )


async def test_kubelet_starts_again_after_a_script_that_failed(m1, calls):
    m1.file("/w").mkdir()
    m1.file("/w/init.sh").write_text("exit 3\n")
    assert (await do(m1, RunScript("/w", "init.sh", joined=True))).rc == 3
    assert calls()[-1] == "systemctl restart kubelet.service"


@pytest.mark.parametrize(
    "op",
    [
        KubeadmUpgrade(ROOT, "v1.35.2", "n1", "control-plane", first=True, patches="/etc/my patches"),
        KubeadmUpgrade(ROOT, "v1.35.2", "n1", patches="/etc/my patches"),
        KubeadmConfigure(ROOT, "n1", patches="/etc/my patches"),
    ],
    ids=["first upgrade", "other upgrade", "settings"],
)
async def test_kubeadm_never_runs_without_the_users_patches(m1, calls, op):
    refused = await do(m1, op)
    assert (refused.rc, calls()) == (66, [])
    assert "/etc/my patches (patches.directory in spec.kubeadm) is missing" in refused.log
    m1.file(op.patches).mkdir()
    await done(m1, op)
    assert calls()[0].endswith(f" --patches={m1.file(op.patches)}")


async def test_a_kubelet_of_127_loses_the_flag_of_the_container_runtime_and_keeps_its_endpoint(m1, calls):
    flags = m1.file("/var/lib/kubelet/kubeadm-flags.env")
    flags.parent.mkdir(parents=True, exist_ok=True)
    flags.write_text('KUBELET_KUBEADM_ARGS="--container-runtime-endpoint=unix:///s --container-runtime=remote"\n')
    await done(m1, KubeadmUpgrade(ROOT, "v1.27.16", "w1"))
    assert flags.read_text() == 'KUBELET_KUBEADM_ARGS="--container-runtime-endpoint=unix:///s"\n'


@pytest.mark.parametrize("config", [b"skipPhases:\n- addon/kube-proxy\n", b"skipPhases:\n- addon\n", b"proxy:\n  disabled: true\n"])
async def test_new_settings_do_not_install_a_kube_proxy_that_was_skipped(m1, calls, config):
    await done(m1, KubeadmConfigure(ROOT, "m1", config))
    found = [line.partition("kubeadm ")[2].partition(" --")[0] for line in calls() if "kubeadm " in line]
    assert found == ["init phase upload-config all", "upgrade node"]


def control_plane(m1, version):
    """Makes the host a control-plane host whose kubeadm tells its version and its images."""
    m1.file("/etc/kubernetes/manifests").mkdir(parents=True, exist_ok=True)
    m1.file("/etc/kubernetes/manifests/kube-apiserver.yaml").touch()
    images = f"registry.k8s.io/kube-apiserver:{version} registry.k8s.io/coredns/coredns:v1.12.1 registry.k8s.io/pause:3.10"
    answers = f'#!/bin/sh\ncase "$1" in version) echo {version}; exit ;; config) echo {images}; exit ;; esac\n'
    tool = m1.file(f"{ROOT}/bin/kubeadm")
    tool.write_text(tool.read_text().replace("#!/bin/sh\n", answers))


@pytest.mark.parametrize(("version", "skips"), [("v1.31.4", False), ("v1.32.3", True)])
async def test_an_upgrade_does_not_install_an_addon_that_the_cluster_lacks(m1, calls, version, skips):
    control_plane(m1, version)
    m1.file("/etc/kubernetes/admin.conf").touch()
    m1.box.tool("kubectl", '#!/bin/sh\ncase "$*" in *coredns*) echo deployment.apps/coredns ;; esac\n')
    await done(m1, KubeadmUpgrade(ROOT, version, "m1", "control-plane", first=True))
    (line,) = calls()
    assert ("--skip-phases=addon/kube-proxy" in line.split()) is skips


async def test_kubeadm_finds_images_that_an_image_service_has_renamed(m1, calls, monkeypatch):
    control_plane(m1, "v1.32.3")
    m1.file("/run/containerd").mkdir(parents=True, exist_ok=True)
    monkeypatch.chdir(m1.file("/run/containerd"))  # the whole path is too long for a socket
    with socket.socket(socket.AF_UNIX) as runtime:
        runtime.bind("containerd.sock")
    stored = "hub:5000/kube-apiserver:v1.31.4 hub:5000/kube-apiserver:v1.32.3 hub:5000/coredns/coredns:v1.12.1 registry.k8s.io/pause:3.10"
    m1.box.tool("ctr", f'#!/bin/sh\nshift 3\nif [ "$1" = ls ]; then printf "%s\\n" {stored}; else echo "$*" >>{m1.file("/calls")}; fi\n')
    await done(m1, KubeadmUpgrade(ROOT, "v1.32.3", "m1", "control-plane", first=True))
    found = calls()
    assert "kubeadm upgrade apply" in found.pop(2)
    assert found == [
        "tag hub:5000/kube-apiserver:v1.32.3 registry.k8s.io/kube-apiserver:v1.32.3",
        "tag hub:5000/coredns/coredns:v1.12.1 registry.k8s.io/coredns/coredns:v1.12.1",
        "rm registry.k8s.io/kube-apiserver:v1.32.3",
        "rm registry.k8s.io/coredns/coredns:v1.12.1",
    ]


STAGING_KUBEADM = """#!/bin/sh
case "$1 $3" in
"init control-plane") pods='kube-apiserver kube-controller-manager kube-scheduler' tag=v1.35.2 ;;
"init etcd") pods=etcd tag=$(cat @ROOT@/etcd-tag) ;;
*) [ "$1" != upgrade ] || echo "kubeadm $*" >>@ROOT@/calls; exit 0 ;;
esac
for pod in $pods; do echo "    image: r/$pod:$tag" >@ROOT@/etc/kubernetes/manifests/$pod.yaml; done
"""
STAGING_KUBECTL = """#!/bin/sh
case "$*" in
*"get configmap"*) echo 'apiVersion: kubeadm.k8s.io/v1beta4' ;;
*"get pods"*) sed -n 's/^ *image: //p' @ROOT@/etc/kubernetes/manifests/*.yaml | tr '\\n' ' ' ;;
*) echo found ;;
esac
"""
STAGING_CRICTL = """#!/bin/sh
case "$1 $4" in
"ps Running") echo "$6" | tr -d '^$' ;;
stop*) echo "stop $4" >>@ROOT@/calls ;;
esac
"""


@pytest.fixture
def staged(needs_privileged, m1, calls):
    """A control-plane host of v1.34.4 with etcd 3.6.5, whose kubeadm can write static pods ahead. Returns a reader of the pods' tags."""
    root, pods = str(m1.box.root), m1.file("/etc/kubernetes/manifests")
    pods.mkdir(parents=True)
    address = "    kubeadm.kubernetes.io/kube-apiserver.advertise-address.endpoint: 10.0.0.1:6443\n"
    for pod in ("kube-apiserver", "kube-controller-manager", "kube-scheduler"):
        (pods / f"{pod}.yaml").write_text(f"{address}    image: r/{pod}:v1.34.4\n")
    (pods / "etcd.yaml").write_text("    image: r/etcd:3.6.5-0\n")
    m1.file("/etcd-tag").write_text("3.6.6-0")
    m1.file("/var/lib/kubelet").mkdir(parents=True, exist_ok=True)
    m1.file("/var/lib/kubelet/config.yaml").touch()
    m1.file(f"{ROOT}/bin/kubeadm").write_text(STAGING_KUBEADM.replace("@ROOT@", root))
    m1.file(f"{ROOT}/bin/kubelet").write_text("#!/bin/sh\necho v1.35.2\n")
    m1.file(f"{ROOT}/bin/kubelet").chmod(0o755)
    tools = {"kubectl": STAGING_KUBECTL, "crictl": STAGING_CRICTL, "curl": "#!/bin/sh\n", "kubelet": "#!/bin/sh\necho v1.34.4\n"}
    for name, text in tools.items():
        m1.box.tool(name, text.replace("@ROOT@", root))
    return lambda: [file.read_text().rpartition(":")[2].strip() for file in sorted(pods.iterdir())]


async def test_static_pods_and_kubelet_restart_once_and_etcd_stops_after_the_api_server(m1, calls, staged):
    await done(m1, KubeadmUpgrade(ROOT, "v1.35.2", "m1", "control-plane"))
    found = calls()
    order = ["systemctl stop kubelet.service", "stop kube-apiserver", "stop etcd", "systemctl restart kubelet.service"]
    assert sorted(order, key=found.index) == order
    assert found[-1].startswith("kubeadm upgrade node --etcd-upgrade=false")
    assert staged() == ["3.6.6-0", "v1.35.2", "v1.35.2", "v1.35.2"]
    assert "v1.35.2" in (m1.box.bin / "kubelet").read_text()
    assert not {"kubelet", "restarting"} & {path.name for path in m1.box.state.iterdir()}
    m1.file("/w").mkdir()
    m1.file("/w/init.sh").write_text(f"cp {m1.file(f'{ROOT}/bin/kubelet')} {m1.box.bin}\n")
    await done(m1, RunScript("/w", "init.sh", joined=True))
    assert not [line for line in calls() if line.startswith("stop")]


async def test_an_upgrade_replaces_the_kubelet_behind_the_images_link(m1, staged):
    link = m1.file(f"{IMAGE_LINKS}/kubelet")
    link.parent.mkdir(parents=True)
    link.symlink_to(m1.box.bin / "kubelet")
    m1.box.layout = replace(m1.box.layout, path=f"{link.parent}:{m1.box.layout.path}")
    m1.port_ = m1.port()
    await done(m1, KubeadmUpgrade(ROOT, "v1.35.2", "m1", "control-plane"))
    assert link.is_symlink()
    assert "v1.35.2" in (m1.box.bin / "kubelet").read_text()


async def test_a_kubelet_that_cannot_start_yet_waits_for_the_init_script(m1, calls, staged):
    m1.file("/restarts").write_text("1")
    await done(m1, KubeadmUpgrade(ROOT, "v1.35.2", "m1", "control-plane"))
    assert "v1.34.4" in (m1.box.bin / "kubelet").read_text()
    calls()
    m1.file("/restarts").unlink()
    m1.file("/w").mkdir()
    m1.file("/w/init.sh").write_text(f"cp {m1.file(f'{ROOT}/bin/kubelet')} {m1.box.bin}\n")
    await done(m1, RunScript("/w", "init.sh", joined=True))
    found = calls()
    assert found.index("stop kube-apiserver") < found.index("stop etcd") < found.index("systemctl restart kubelet.service")


async def test_an_upgrade_never_leads_to_an_older_etcd(m1, staged):
    m1.file("/etcd-tag").write_text("3.6.4-0")
    await done(m1, KubeadmUpgrade(ROOT, "v1.35.2", "m1", "control-plane"))
    assert staged()[0] == "3.6.5-0"


def api_file(text):
    return File(f"{API_SERVER_FILES}/audit-policy-file-{hashlib.sha256(text).hexdigest()[:16]}.yaml", text)


@pytest.mark.parametrize("stored", [b"policy", b"damaged", b""])
async def test_an_upgrade_gets_the_files_that_the_stored_configuration_names_or_changes_nothing(m1, staged, stored):
    file = api_file(b"policy")
    answers = f'*"get secret"*) echo {base64.b64encode(stored).decode()} ;;\n*"get configmap"*) echo "# {file.path}";'
    m1.box.tool("kubectl", (m1.box.bin / "kubectl").read_text().replace('*"get configmap"*)', answers))
    result = await do(m1, KubeadmUpgrade(ROOT, "v1.35.2", "m1", "control-plane"))
    found = {path.name: (path.read_bytes(), path.stat().st_mode & 0o777) for path in m1.file(API_SERVER_FILES).iterdir()}
    if stored == file.content:
        assert (result.rc, found) == (0, {m1.file(file.path).name: (stored, 0o600)})
        assert (await m1.port_.facts(FactsQuery())).files[file.path].actual == hashlib.sha256(stored).hexdigest()
    else:
        assert (result.rc, found, staged()[1]) == (1, {}, "v1.34.4")
        assert "from the Secret sealcluster-audit-policy-file-" in result.log


async def test_files_go_unless_a_manifest_of_an_earlier_version_names_them(m1, calls):
    former, unused = api_file(b"former"), api_file(b"unused")
    (m1.box.state / "manifests/v1.33.0").mkdir(parents=True)
    (m1.box.state / "manifests/v1.33.0/kube-apiserver.yaml").write_text(f"    - --audit-policy-file={former.path}\n")
    m1.box.tool("kubectl", "#!/bin/sh\n")
    await done(m1, KubeadmConfigure(ROOT, "m1", b"kind: InitConfiguration\n", files=(former, unused)))
    assert list(m1.file(API_SERVER_FILES).iterdir()) == [m1.file(former.path)]


async def test_the_manifest_of_an_interrupted_trial_is_replaced_by_the_one_that_worked(m1, calls):
    manifest = m1.file("/etc/kubernetes/manifests/kube-apiserver.yaml")
    for folder in (manifest.parent, m1.box.state / "manifests"):
        folder.mkdir(parents=True)
    manifest.write_text(api_file(b"refused").path)
    (m1.box.state / "manifests" / manifest.name).write_text("worked")
    (m1.box.state / "restarting").touch()
    m1.box.tool("kubectl", "#!/bin/sh\n")
    m1.file(f"{ROOT}/bin/kubeadm").write_text("#!/bin/sh\nexit 5\n")
    assert (await do(m1, KubeadmConfigure(ROOT, "m1", b"kind: InitConfiguration\n"))).rc == 5
    assert manifest.read_text() == "worked"
    assert "systemctl restart kubelet.service" in calls()


async def test_kubelet_restarts_after_a_rollback_of_the_static_pods(m1, calls, staged):
    """One that has started without an API server removes no pod, so it would never start the former ones."""
    m1.box.tool("systemctl", (m1.box.bin / "systemctl").read_text().replace("show*)", "start*) exit 1 ;;\nshow*)"))
    assert (await do(m1, KubeadmConfigure(ROOT, "m1"))).rc == 1
    assert staged()[1:] == ["v1.34.4"] * 3
    assert calls()[-1] == "systemctl restart kubelet.service"


@pytest.mark.parametrize(
    ("fault", "is_half_applied"),
    [("after the pods", False), ("after the trial", False), ("rollback without etcd", True), ("after a stopped job", True)],
)
async def test_failed_settings_renew_the_copies_or_say_that_they_are_half_applied(m1, calls, staged, fault, is_half_applied):
    manifests, copies = m1.file("/etc/kubernetes/manifests"), m1.box.state / "manifests"
    shutil.copytree(manifests, copies)
    former, config = tree(copies), b"apiVersion: kubeadm.k8s.io/v1beta4\n"
    if fault == "rollback without etcd":
        m1.box.tool("systemctl", (m1.box.bin / "systemctl").read_text().replace("show*)", "start*) exit 1 ;;\nshow*)"))
    else:
        kubeadm, failing = m1.file(f"{ROOT}/bin/kubeadm"), "upgrade*" if fault == "after the pods" else "*upload-config"
        kubeadm.write_text(kubeadm.read_text().replace("\n*)", f"\n{failing}) exit 5 ;;\n*)"))
    if fault == "after a stopped job":
        (manifests / "kube-scheduler.yaml").write_text("new")
    result = await do(m1, KubeadmConfigure(ROOT, "m1", config, trial=config if fault == "after the trial" else b""))
    assert tree(manifests) != former
    assert tree(copies) == (former if is_half_applied else tree(manifests))
    assert result.rc == (125 if is_half_applied else 5), result.log
