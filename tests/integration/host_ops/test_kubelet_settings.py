"""New settings of a kubelet: the host's patches, the files of its managers, and the return to the former settings."""

import pytest
import yaml

from sealcluster.api.registration import Registration
from sealcluster.core.ops import (
    FILES_REFUSED,
    KUBELET_REFUSED,
    KubeadmConfigure,
    KubeadmUpgrade,
    KubeletFlags,
    KubeletPatches,
    UndoSettings,
)
from sealcluster.core.paths import DNS_PATCH, PROTECTION_MARK
from sealcluster.core.ports import FactsQuery
from sealcluster.rules.kubeadm.kubelet_capacity import CPU_STATE, FIELDS
from sshkit.ops import ROOT, do, done

CONFIG = "/var/lib/kubelet/config.yaml"
FLAGS = "/var/lib/kubelet/kubeadm-flags.env"
FORMER = "kind: KubeletConfiguration\nmaxPods: 7\n"
BAD = KubeletPatches(own='{"refused": true}')

KUBEADM = """#!/bin/sh
for word; do
	case $word in --patches=*) find "${word#*=}" -type f | sort | xargs awk 1 >@ROOT@/var/lib/kubelet/config.yaml ;; esac
done
[ ! -e @ROOT@/power-cut ]
"""
SYSTEMCTL = """#!/bin/sh
kubelet=@ROOT@/var/lib/kubelet
case $* in
*NRestarts*) cat $kubelet/config.yaml $kubelet/*.env 2>/dev/null | grep -c refused; exit ;;
'restart kubelet.service') sleep 0.1; grep -q -s refused $kubelet/config.yaml $kubelet/*.env || touch $kubelet/device-plugins/kubelet.sock; exit ;;
*kubelet* | daemon-reload) exit ;;
esac
"""
KUBECTL = """#!/bin/sh
for last; do :; done
case $* in
*'get configmap kubelet-config'*) printf 'items:\\n- metadata:\\n    name: kubelet-config\\n    resourceVersion: "1"\\n' ;;
*replace*) cp "$last" @ROOT@/replaced ;;
esac
"""
LOG = """\
Started kubelet.service - kubelet: the Kubernetes node agent.
E0102 10:00:00.000001      77 kubelet.go:1704] "Failed to start ContainerManager" err=<
\tcould not restore state from checkpoint
 >
E0102 10:00:00.000002      77 reflector.go:200] "Failed to watch" err="connection refused"
kubelet.service: Main process exited, code=exited, status=1/FAILURE
kubelet.service: Failed with result 'exit-code'.
"""


@pytest.fixture
def host(m1):
    """A host whose kubeadm joins all patches into the kubelet's configuration, and whose kubelet ends if that or a flag has the word `refused`."""
    root = str(m1.box.root)
    for folder in ("/var/lib/kubelet/device-plugins", f"{ROOT}/bin"):
        m1.file(folder).mkdir(parents=True, exist_ok=True)
    m1.file(CONFIG).write_text(FORMER)
    m1.file("/log").write_text(LOG)
    others = (m1.box.bin / "systemctl").read_text().partition("\n")[2]
    tools = {"kubeadm": KUBEADM, "systemctl": SYSTEMCTL + others, "kubectl": KUBECTL, "journalctl": "#!/bin/sh\ncat @ROOT@/log\n"}
    for name, text in (tools | {"crictl": "#!/bin/sh\n"}).items():
        m1.box.tool(name, text.replace("@ROOT@", root))
    m1.file(f"{ROOT}/bin/kubeadm").symlink_to(m1.box.bin / "kubeadm")
    return m1


async def facts(host):
    return await host.port_.facts(FactsQuery())


async def test_the_users_patches_lie_between_ours_and_an_upgrade_keeps_all(host):
    host.file("/etc/patches").mkdir(parents=True)
    host.file("/etc/patches/kubeletconfiguration.yaml").write_text("user")
    await done(host, KubeadmConfigure(ROOT, "w1", patches="/etc/patches", kubelet=KubeletPatches("defaults", "own")))
    host.file("/etc/patches/kubeletconfiguration.yaml").write_text("edited")
    await done(host, KubeadmUpgrade(ROOT, "v1.35.2", "w1", patches="/etc/patches"))
    assert host.file(CONFIG).read_text().split() == ["defaults", "edited", "own"]
    assert (await facts(host)).kubelet_patch == "own"
    await done(host, KubeadmConfigure(ROOT, "w1", patches="/etc/patches"))
    assert host.file(CONFIG).read_text().split() == ["edited"]
    assert not (host.box.state / "patches").exists()


async def test_the_patch_of_coredns_comes_before_the_users_and_outlasts_settings_and_upgrades(host):
    assert not (await facts(host)).has_dns_patch
    for path, text in ((DNS_PATCH, "dns"), ("/etc/patches/corednsdeployment.yaml", "user")):
        host.file(path).parent.mkdir(parents=True)
        host.file(path).write_text(text)
    await done(host, KubeadmConfigure(ROOT, "w1"))
    await done(host, KubeadmUpgrade(ROOT, "v1.35.2", "w1", patches="/etc/patches"))
    assert host.file(CONFIG).read_text().split() == ["dns", "user"]
    assert (await facts(host)).has_dns_patch


async def test_an_upgrade_drops_the_image_of_etcd_that_an_interrupted_join_has_left(host):
    await done(host, KubeadmConfigure(ROOT, "w1", kubelet=KubeletPatches("defaults")))
    (host.box.state / "patches/0-etcd").mkdir()
    (host.box.state / "patches/0-etcd/etcd+strategic.json").write_text("etcd")
    await done(host, KubeadmUpgrade(ROOT, "v1.35.2", "w1"))
    assert host.file(CONFIG).read_text().split() == ["defaults"]


async def test_the_mark_of_a_cluster_that_protects_its_hosts_is_observed(host):
    assert not (await facts(host)).has_protection_mark
    host.file(PROTECTION_MARK).touch()
    assert (await facts(host)).has_protection_mark


async def test_refused_settings_are_taken_back_on_the_host_and_in_the_cluster_with_the_kubelets_reason(host):
    state = host.file(f"/var/lib/kubelet/{CPU_STATE}")
    state.touch()
    result = await do(host, KubeadmConfigure(ROOT, "m1", b"kind: InitConfiguration\n", kubelet=BAD, states=(CPU_STATE,)))
    assert result.rc == KUBELET_REFUSED
    assert result.log.endswith('kubelet does not start: "Failed to start ContainerManager" err=< could not restore state from checkpoint >')
    assert (host.file(CONFIG).read_text(), (await facts(host)).kubelet_patch, state.exists()) == (FORMER, "", False)
    assert yaml.safe_load(host.file("/replaced").read_text()) == {"items": [{"metadata": {"name": "kubelet-config"}}]}


async def test_the_former_settings_outlast_an_interrupted_change(host):
    host.file("/power-cut").touch()
    assert (await do(host, KubeadmConfigure(ROOT, "w1", kubelet=BAD))).rc == 1
    assert "refused" in host.file(CONFIG).read_text()
    assert (await facts(host)).kubelet_capacity == FORMER.strip()
    host.file("/power-cut").unlink()
    assert (await do(host, KubeadmConfigure(ROOT, "w1", kubelet=BAD))).rc == KUBELET_REFUSED
    assert host.file(CONFIG).read_text() == FORMER


@pytest.mark.parametrize(("written", "is_undone"), [("refused", True), ("maxPods: 8", False)])
async def test_a_repeated_upgrade_begins_with_the_former_settings_if_the_kubelet_crashes_with_those_it_wrote(host, written, is_undone):
    host.file("/power-cut").touch()
    upgrade = KubeadmUpgrade(ROOT, "v1.35.2", "w1", settings_follow=True)
    assert (await do(host, upgrade)).rc == 1
    host.file(CONFIG).write_text(written)
    assert (await do(host, upgrade)).rc == 1
    assert host.file(CONFIG).read_text() == (FORMER if is_undone else written)


async def test_an_interrupted_change_is_undone_without_new_settings(host):
    host.file("/power-cut").touch()
    assert (await do(host, KubeadmConfigure(ROOT, "w1", kubelet=BAD))).rc == 1
    await done(host, UndoSettings())
    assert host.file(CONFIG).read_text() == FORMER
    assert not host.file("/var/lib/sealcluster/patches").exists()  # an upgrade would apply them


@pytest.mark.parametrize("was_upgraded", [False, True])
async def test_the_kubelets_patches_are_taken_back_if_etcd_does_not_start(host, was_upgraded):
    await done(host, KubeadmConfigure(ROOT, "m1", kubelet=KubeletPatches(own="former")))
    if was_upgraded:
        host.file(CONFIG).write_text(FORMER)
        await done(host, KubeadmUpgrade(ROOT, "v1.35.2", "m1", settings_follow=True))
    etcd = "    image: registry.k8s.io/etcd:3.5.21\n"
    manifests = host.file("/etc/kubernetes/manifests")
    manifests.mkdir(parents=True, exist_ok=True)
    (manifests / "etcd.yaml").write_text(etcd)
    (manifests / "kube-apiserver.yaml").write_text("    kubeadm.kubernetes.io/kube-apiserver.advertise-address.endpoint: 127.0.0.1:6443\n")
    (host.box.state / "manifests").mkdir(exist_ok=True)
    host.box.tool("unshare", f"#!/bin/sh\nprintf '    - --heartbeat-interval=500\n{etcd}' >in/staged/etcd.yaml\n")
    systemctl = (host.box.bin / "systemctl").read_text()
    host.box.tool("systemctl", systemctl.replace("case $* in\n", "case $* in\n'start kubelet.service') exit 1 ;;\n", 1))
    trial = b"apiVersion: kubeadm.k8s.io/v1beta4\n"
    result = await do(host, KubeadmConfigure(ROOT, "m1", trial, trial=trial, kubelet=KubeletPatches(own="new")))
    assert (result.rc, (await facts(host)).kubelet_patch) == (FILES_REFUSED, "former"), result.log
    assert (host.box.state / "kubelet-former").exists() == was_upgraded, "only what an upgrade has replaced is still needed"


async def test_a_kubelet_that_does_not_start_with_its_former_settings_either_is_no_refusal(host):
    host.file(CONFIG).write_text("refused\n")
    result = await do(host, KubeadmConfigure(ROOT, "w1", kubelet=BAD))
    assert (result.rc, "nor does it with its former settings" in result.log) == (1, True)


async def test_the_facts_have_exactly_the_fields_that_decide_about_a_drain(host):
    wanted = {"kind": "KubeletConfiguration", **{name: [{"a": {"b": 1}}] for name in FIELDS}}
    host.file(CONFIG).write_text(yaml.safe_dump(wanted | {"clusterDNS": ["10.96.0.10"], "staticPodURLHeader": {"a": ["secret"]}}))
    assert yaml.safe_load((await facts(host)).kubelet_capacity) == wanted


def with_flags(*flags, without=()):
    names = (*without, *(flag[2:].partition("=")[0] for flag in flags))
    return KubeadmConfigure(ROOT, "w1", flags=KubeletFlags(Registration(flags).text, names, flags))


async def test_only_the_named_flags_are_replaced_and_the_host_notes_those_of_the_spec(host):
    host.file(FLAGS).write_text(
        'KUBELET_KUBEADM_ARGS="--node-ip=10.0.0.1 --v 4 --vmodule=a=1 --old_one=\\"a b\\" --v=5 --own=\\"c\\""\nA=b\n'
    )
    host.file(FLAGS).chmod(0o640)
    assert (await facts(host)).registration is None
    await done(host, with_flags("--new=a&b\\\\1/$c", "--v=2", without=("old-one",)))
    flags = '--node-ip=10.0.0.1 --vmodule=a=1 --own=\\"c\\" --new=a&b\\\\1/$c --v=2'
    assert (host.file(FLAGS).read_text(), host.file(FLAGS).stat().st_mode & 0o777) == (f'KUBELET_KUBEADM_ARGS="{flags}"\nA=b\n', 0o640)
    observed = await facts(host)
    assert (observed.kubelet_flags, observed.registration) == (flags, Registration(("--new=a&b\\\\1/$c", "--v=2")))


FORMER_FLAGS = 'KUBELET_KUBEADM_ARGS="--node-ip=10.0.0.1 --v=2"\n'


async def test_a_refused_flag_is_taken_back_with_the_note_of_it(host):
    host.file(FLAGS).write_text(FORMER_FLAGS)
    assert (await do(host, with_flags("--refused=1", without=("v",)))).rc == KUBELET_REFUSED
    assert (host.file(FLAGS).read_text(), (await facts(host)).registration) == (FORMER_FLAGS, None)


@pytest.mark.parametrize(
    "change",
    [with_flags("--resolv-conf=/etc/pods.conf"), KubeadmConfigure(ROOT, "w1", kubelet=KubeletPatches(own="resolvConf: /etc/pods.conf"))],
    ids=["flag", "field"],
)
async def test_a_missing_file_of_name_servers_is_refused_although_the_kubelet_would_start(host, change):
    host.file(FLAGS).write_text(FORMER_FLAGS)
    result = await do(host, change)
    assert (result.rc, "/etc/pods.conf is missing" in result.log) == (KUBELET_REFUSED, True)
    assert (host.file(FLAGS).read_text(), host.file(CONFIG).read_text()) == (FORMER_FLAGS, FORMER)
    host.file("/etc/pods.conf").touch()
    await done(host, change)


async def test_flags_that_an_interrupted_job_has_left_do_not_count_and_are_undone(host):
    host.file(FLAGS).write_text(FORMER_FLAGS)
    await done(host, with_flags("--v=2"))
    sync = f'#!/bin/sh\n[ "$*" != "{host.box.state}" ] || ! grep -q refused {host.box.state}/registration\n'
    host.box.tool("sync", sync)  # it ends the job once the flags and their note are written
    assert (await do(host, with_flags("--refused=1", without=("v",)))).rc == 1
    assert "--refused" in host.file(FLAGS).read_text()
    observed = await facts(host)
    assert (observed.kubelet_flags, observed.registration) == ("--node-ip=10.0.0.1 --v=2", Registration(("--v=2",)))
    await done(host, UndoSettings())
    assert (host.file(FLAGS).read_text(), (await facts(host)).registration) == (FORMER_FLAGS, observed.registration)
