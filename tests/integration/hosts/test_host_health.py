"""The tests of a joined host's parts, through a real sshd."""

import asyncio
import socket
import subprocess

import pytest

from sealcluster.core.ops import Claim
from sealcluster.core.ports import FactsQuery
from sealcluster.core.repair.symptoms import symptoms
from sshkit.machine import OURS, job, machine
from sshkit.sandbox import small_disk, wait_for

MANIFEST = "apiVersion: v1\nkind: Pod\nspec: {}\n"
KUBELET_LOG = """E1231 01:00:00.000001     812 run.go:72] "command failed" err="invalid checkpoint"
I1231 01:00:00.000002     812 server.go:1] Shutting down
kubelet.service: Main process exited, code=exited, status=1/FAILURE
Stopped kubelet.service."""


def write(m1, path, text):
    m1.file(path).parent.mkdir(parents=True, exist_ok=True)
    m1.file(path).write_text(text)


def set_unit(m1, name, state):
    write(m1, f"/etc/systemd/system/{name}.service", "")
    (m1.box.units / f"state-{name}.service").write_text(state)


def open_socket(m1, monkeypatch):
    m1.file("/run/containerd").mkdir()
    monkeypatch.chdir(m1.file("/run/containerd"))  # the whole path is too long for a socket
    with socket.socket(socket.AF_UNIX) as runtime:
        runtime.bind("containerd.sock")


async def said(m1, query=None):
    return [symptom.text for symptom in symptoms(await m1.port().facts(query or FactsQuery()))]


@pytest.fixture
async def m1(tmp_path):
    with machine(tmp_path) as made:
        write(made, "/var/lib/kubelet/kubeadm-flags.env", "")
        yield made
        await made.close()


@pytest.mark.parametrize("state", ["activating", "active"])
async def test_a_kubelet_that_crashes_is_named_with_its_last_error_at_any_moment(m1, state):
    m1.file("/proc/net").unlink()  # no kubelet of this machine counts
    set_unit(m1, "kubelet", state)
    m1.box.tool("journalctl", f"#!/bin/sh\necho '{KUBELET_LOG}'\n")
    assert await said(m1) == ['kubelet.service does not stay up: "command failed" err="invalid checkpoint"']


@pytest.mark.parametrize(("restarts", "words"), [(0, "has not finished starting"), (1, "does not stay up")])
async def test_a_slow_start_of_the_kubelet_is_not_called_a_crash(m1, restarts, words):
    m1.file("/proc/net").unlink()
    set_unit(m1, "kubelet", "active")
    m1.box.tool("journalctl", "#!/bin/sh\n")
    usual = (m1.box.bin / "systemctl").read_text()
    m1.box.tool("systemctl", usual.replace("\n", f"\ncase $* in *NRestarts*) echo {restarts}; exit ;; esac\n", 1))
    assert await said(m1) == [f"kubelet.service {words}"]


@pytest.mark.parametrize(
    ("path", "text"), [("/proc/net/tcp", "0: 00000000:280A 00000000:0000 0A"), ("/var/lib/kubelet/config.yaml", "port: 1")]
)
async def test_no_log_is_read_while_the_kubelet_listens_or_has_its_own_port(m1, path, text):
    m1.file("/proc/net").unlink()
    write(m1, path, text)
    set_unit(m1, "kubelet", "active")
    m1.box.tool("journalctl", f"#!/bin/sh\n: >{m1.file('/asked')}\n")
    assert await said(m1) == []
    assert not m1.file("/asked").exists()


@pytest.mark.parametrize(
    ("crictl", "silent"),
    [
        ("echo 'rpc error: code = DeadlineExceeded desc = context deadline exceeded' >&2; exit 1", True),
        ("echo 'rpc error: code = Unimplemented desc = unknown service' >&2; exit 1", False),
        ("echo 0123abc", False),
    ],
)
async def test_only_an_error_of_the_runtime_itself_fails_its_test(m1, monkeypatch, crictl, silent):
    set_unit(m1, "containerd", "active")
    m1.box.tool("crictl", f"#!/bin/sh\n{crictl}\n")
    open_socket(m1, monkeypatch)
    assert await said(m1) == (["containerd.service runs but does not answer"] if silent else [])


async def test_a_long_error_is_not_cut_in_the_middle_of_a_secret(m1):
    set_unit(m1, "kubelet", "activating")
    m1.box.tool("journalctl", f"#!/bin/sh\necho 'Error: {'word ' * 116}password-of-the-registry'\n")
    (text,) = await said(m1)
    assert text.endswith(" word")


async def test_a_runtime_that_runs_without_its_cri_plugin_is_named_with_the_cause(m1, monkeypatch):
    line = 'level=warning msg="failed to load plugin" error="invalid database" id=io.containerd.cri.v1.images'
    set_unit(m1, "containerd", "active")
    m1.box.tool("crictl", "#!/bin/sh\necho 'rpc error: code = Unimplemented desc = unknown service' >&2; exit 1\n")
    m1.box.tool("journalctl", f"#!/bin/sh\necho '{line}'\n")
    open_socket(m1, monkeypatch)
    assert await said(m1) == [f"containerd.service runs but does not answer: {line}"]


@pytest.mark.parametrize(("setting", "is_missing"), [("/run/resolv.conf", True), ('""', False), ("/etc/resolv.conf", False)])
async def test_the_file_that_the_kubelet_gives_to_pods_must_exist(m1, setting, is_missing):
    write(m1, "/var/lib/kubelet/config.yaml", f"resolvConf: {setting}\n")
    assert await said(m1) == ([f"the kubelet starts no pod without {setting}, which is missing"] if is_missing else [])


async def test_a_kubelet_that_answers_at_its_health_port_has_no_symptom(m1):
    m1.file("/proc/net").unlink()
    write(m1, "/proc/net/tcp", "0: 0100007F:2808 00000000:0000 0A 00000000:00000000\n")
    write(m1, "/var/lib/kubelet/config.yaml", "port: 1\n")
    set_unit(m1, "kubelet", "active")
    m1.box.tool("bash", f'#!/bin/sh\necho "$*" >>{m1.file("/asked")}\n')  # so no kubelet of this machine is asked
    assert await said(m1) == []
    assert "10248" in m1.file("/asked").read_text()


@pytest.mark.privileged
async def test_a_disk_that_has_become_read_only_is_named(m1):
    with small_disk(m1.file("/var/lib"), "3m") as disk:
        (disk / "kubelet").mkdir()
        await m1.port().run(job(Claim("c1", "m1"), "claim"), 1, OURS)
        owner = (m1.box.state / "owner").read_bytes()
        assert await said(m1) == []
        assert (m1.box.state / "owner").read_bytes() == owner
        await asyncio.to_thread(subprocess.run, ["mount", "-o", "remount,bind,ro", disk], check=True)
        assert await said(m1) == ["the disk is not writable at /var/lib/kubelet, /var/lib/sealcluster"]


async def test_the_container_of_a_static_pod_is_examined_only_while_nothing_listens(m1):
    write(m1, "/etc/kubernetes/manifests/etcd.yaml", MANIFEST)
    answers = "ps*etcd*) echo c2; echo c1 ;; inspect*c2) echo 'etcd 4 2 ' ;; logs*c2) echo 'panic: freepages' ;;"
    m1.box.tool("crictl", f'#!/bin/sh\ncase "$*" in {answers} esac\n')
    with socket.socket() as etcd:
        etcd.bind(("127.0.0.1", 0))
        query = FactsQuery(static_pods=(("etcd", etcd.getsockname()[1]),))
        assert await said(m1, query) == ["etcd keeps crashing (exit code 2): panic: freepages"]
        etcd.listen()
        assert await said(m1, query) == []


@pytest.mark.parametrize(
    ("text", "damaged"),
    [("", True), (MANIFEST[:20], True), ("\0" * 40, True), (MANIFEST, False), (f"{MANIFEST}# a note\n", False), ("kind: Pod\n", False)],
)
async def test_a_damaged_manifest_is_told_from_an_edited_one(m1, text, damaged):
    write(m1, "/var/lib/sealcluster/manifests/kube-scheduler.yaml", MANIFEST)
    write(m1, "/etc/kubernetes/manifests/kube-scheduler.yaml", text)
    m1.box.tool("crictl", "#!/bin/sh\n")
    facts = await m1.port().facts(FactsQuery(static_pods=(("kube-scheduler", 1),)))
    assert facts.damaged_manifests == ({"kube-scheduler.yaml"} if damaged else set())


@pytest.mark.parametrize(("flag", "own"), [("--leader-elect=true", False), ("--leader-elect=false", True)])
async def test_a_component_that_elects_no_leader_is_known(m1, flag, own):
    write(m1, "/etc/kubernetes/manifests/kube-scheduler.yaml", f"    - {flag}\n")
    facts = await m1.port().facts(FactsQuery(static_pods=(("etcd", 1),)))
    assert facts.own_elections == ({"kube-scheduler.yaml"} if own else set())


@pytest.mark.parametrize(
    ("files", "empty"),
    [
        ((), True),
        (("repositories/pause/link",), True),
        (("repositories/sealcluster/parts/link", "blobs/sha256/ab/abc/data"), True),
        (("repositories/sealcluster/backup/link", "blobs/sha256/ab/abc/data"), True),
        (("repositories/pause/link", "blobs/sha256/ab/abc/data"), False),
        (("repositories/sealcluster/operator/link", "blobs/sha256/ab/abc/data"), False),
    ],
)
async def test_a_registry_without_container_images_is_empty(m1, files, empty):
    for path in files:
        write(m1, f"/tree/docker/registry/v2/{path}", "x")
    assert (await m1.port().facts(FactsQuery(registry="/tree"))).registry_empty is empty


@pytest.mark.parametrize(("step", "is_tested"), [("kubeadm-join", False), ("other", True)])
async def test_only_a_running_join_suspends_the_tests(m1, step, is_tested):
    set_unit(m1, "kubelet", "activating")
    m1.box.tool("journalctl", f"#!/bin/sh\necho '{KUBELET_LOG}'\n")
    port = m1.port()
    running = asyncio.create_task(port.run(job(m1.shell(": >began; until [ -e end ]; do sleep 0.1; done"), step), 1, OURS))
    await asyncio.to_thread(wait_for, m1.file("/work/began").exists, "the job to start")
    during = await port.facts(FactsQuery())
    m1.file("/work/end").touch()
    await running
    assert bool(during.unit_errors) == is_tested
    assert (await port.facts(FactsQuery())).unit_errors
