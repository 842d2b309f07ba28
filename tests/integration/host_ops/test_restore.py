"""Two hosts with a real etcd go back to a snapshot. A stand-in for the kubelet starts what the manifests say."""

import contextlib
import itertools
import json
import os
import shutil
import signal
import socket
import subprocess
import threading
import time
from dataclasses import replace

import pytest

from sealab.gobuild import binaries, binary
from sealcluster.core.ops import (
    AdmitWrites,
    EtcdMember,
    KubeadmInit,
    PrepareRestore,
    RestoreSnapshot,
    ResumeControlPlane,
    StartEtcdMember,
    StopControlPlane,
    TakeSnapshot,
)
from sealcluster.core.ports import FactsQuery
from sealcluster.render.yaml_writer import dump
from sshkit.machine import OURS, job, machine
from sshkit.ops import KUBELET_CONF, blob, do, done
from sshkit.sandbox import wait_for

OTHERS = ("kube-apiserver", "kube-controller-manager", "kube-scheduler")
MANIFEST = """apiVersion: v1
kind: Pod
spec:
  containers:
  - command:
    - etcd
    - --advertise-client-urls={client}
    - --data-dir=/var/lib/etcd
    - --initial-advertise-peer-urls={peer}
    - --initial-cluster={members}
    - --listen-client-urls={client}
    - --listen-peer-urls={peer}
    - --name={name}
    image: registry.k8s.io/etcd:3.6.5-0
"""
CRICTL = """#!/bin/sh
case $1 in
ps) case $* in *'^etcd$'*) ! kill -0 "$(cat @ROOT@/etcd.pid)" 2>/dev/null || echo 5f0c ;; esac ;;
exec)
	shift 4
	exec @ROOT@/proc/4711/root/usr/local/bin/etcdctl "$@"
	;;
esac
"""
ETCDCTL = """#!/bin/sh
for word; do
	shift
	case $word in --endpoints=* | --cacert=* | --cert=* | --key=*) ;; *) set -- "$@" "$word" ;; esac
done
exec @REAL@ --endpoints=@CLIENT@ "$@"
"""


_PORTS = itertools.count(12379)
"""Below the range of outgoing connections, one of which could take a port while its etcd is stopped."""


def free_url():
    for port in _PORTS:
        with socket.socket() as probe, contextlib.suppress(OSError):  # in use: the next one is tried
            probe.bind(("127.0.0.1", port))
            return f"http://127.0.0.1:{port}"
    raise AssertionError("no port is free")


def text_of(file):
    """None if it is missing. A job may remove it at any moment."""
    try:
        return file.read_text()
    except FileNotFoundError:
        return None


class Kubelet(threading.Thread):
    """Runs etcd as its manifest says, and starts it again when it ends."""

    def __init__(self, root, etcd):
        super().__init__(daemon=True)
        self.root, self.etcd, self.process, self.text = root, etcd, None, None
        self.stopped = False

    def run(self):
        manifest = self.root / "etc/kubernetes/manifests/etcd.yaml"
        while not self.stopped:
            text = text_of(manifest)
            if text != self.text or (text and self.process.poll() is not None):
                self.end()
                self.text = text
                if text:
                    flags = [line.strip()[2:] for line in text.splitlines() if line.strip().startswith("- --")]
                    flags = [flag.replace("/var/lib/etcd", str(self.root / "var/lib/etcd")) for flag in flags]
                    with (self.root / "etcd.log").open("ab") as log:
                        self.process = subprocess.Popen([self.etcd, *flags], stderr=log)
                    (self.root / "etcd.pid").write_text(str(self.process.pid))
            time.sleep(0.1)
        self.end()

    def end(self):
        if self.process is not None:
            self.process.send_signal(signal.SIGKILL)
            self.process.wait()


class Host:
    """A host of the cluster with its etcd."""

    def __init__(self, made, name, commands):
        self.made, self.name = made, name
        self.client, self.peer = free_url(), free_url()
        self.etcdctl = commands["etcdctl"]
        self.kubelet = Kubelet(made.box.root, commands["etcd"])
        made.port_, made.attempt = made.port(), 0
        made.box.tool("crictl", CRICTL.replace("@ROOT@", str(made.box.root)))
        tools = made.file("/proc/4711/root/usr/local/bin")
        tools.mkdir(parents=True)
        (tools / "etcdutl").symlink_to(commands["etcdutl"])
        (tools / "etcdctl").write_text(ETCDCTL.replace("@REAL@", str(self.etcdctl)).replace("@CLIENT@", self.client))
        (tools / "etcdctl").chmod(0o755)
        made.file("/proc/4711/cgroup").write_text("0::/kubepods/burstable/pod1/5f0c\n")
        made.file("/proc/4711/exe").symlink_to("/usr/local/bin/etcd")

    def start(self, members, wal):
        folder = self.made.file("/etc/kubernetes/manifests")
        folder.mkdir(parents=True)
        for pod in OTHERS:
            (folder / f"{pod}.yaml").write_text(pod)
        text = MANIFEST.format(client=self.client, peer=self.peer, members=members, name=self.name)
        (folder / "etcd.yaml").write_text(text.replace("    image:", f"    - --wal-dir={wal}\n    image:") if wal else text)
        if wal:
            disk = self.made.file(wal).parent
            disk.mkdir(parents=True)
            subprocess.run(["mount", "-t", "tmpfs", "log", disk], check=True)
        copies = self.made.box.state / "manifests"
        copies.mkdir()
        (copies / "etcd.yaml").write_text((folder / "etcd.yaml").read_text())
        self.kubelet.start()

    def stop(self, wal):
        self.kubelet.stopped = True
        self.kubelet.join()
        if wal:
            subprocess.run(["umount", self.made.file(wal).parent], check=True)

    def ask(self, *words):
        command = [self.etcdctl, f"--endpoints={self.client}", "--command-timeout=3s", *words]
        return subprocess.run(command, capture_output=True, text=True, check=False)

    def insist(self, *words):
        """Asks until etcd answers. It does not during an election, which a busy computer causes."""
        answers = []
        wait_for(lambda: answers.append(self.ask(*words)) or answers[-1].returncode == 0, f"etcd to {words[0]}", 60)
        return answers[-1].stdout

    def value(self, key):
        return self.insist("get", key, "--print-value-only").strip()

    def healthy(self):
        return self.ask("endpoint", "health").returncode == 0

    def manifests(self):
        return {file.stem for file in self.made.file("/etc/kubernetes/manifests").iterdir()}


@pytest.fixture(params=["", "/var/lib/etcd/disk/wal"], ids=["", "with a disk for the log"])
async def pair(needs_binaries, tmp_path, request):
    commands = binaries(["etcd", "etcdctl", "etcdutl"])
    with machine(tmp_path / "1") as first, machine(tmp_path / "2") as second:
        hosts = [Host(first, "m1", commands), Host(second, "m2", commands)]
        members = ",".join(f"{host.name}={host.peer}" for host in hosts)
        for host in hosts:
            host.start(members, request.param)
        yield hosts
        for host in hosts:
            host.stop(request.param)
            await host.made.close()


async def test_two_hosts_go_back_to_a_snapshot(pair):
    m1, m2 = pair
    wait_for(lambda: m1.healthy() and m2.healthy(), "etcd to answer", 60)
    m1.insist("put", "kept", "yes")
    await done(m1.made, TakeSnapshot("v1.34.4", 5))
    revision = (await m1.made.port_.facts(FactsQuery())).snapshots[0].revision
    m1.insist("put", "lost", "yes")
    shutil.rmtree(m2.made.file("/var/lib/etcd/member"))
    os.kill(m2.kubelet.process.pid, signal.SIGKILL)

    left = m1.made.box.state / "restore/emptied"  # by a crash at the very end of an earlier restore
    left.parent.mkdir()
    left.touch()
    await done(m2.made, PrepareRestore(size=1 << 20))
    for host in pair:
        for _ in range(2):
            await done(host.made, StopControlPlane())
        assert host.manifests() == set()
    await done(m1.made, RestoreSnapshot(revision))
    wait_for(m1.healthy, "the restored etcd to answer", 60)
    assert m1.manifests() == {"etcd", *OTHERS}
    assert (m1.value("kept"), m1.value("lost")) == ("yes", "")
    m1.insist("put", "new", "yes")
    assert m1.made.file("/var/lib/etcd/member.before-restore").exists()
    await done(m1.made, RestoreSnapshot(revision))
    assert m1.value("new") == "yes", "a second run after the end changes nothing"

    for _ in range(2):
        await done(m1.made, EtcdMember("add", m2.peer))
    listed = [line.split(", ") for line in m1.insist("member", "list", "-w", "simple").splitlines()]
    assert len(listed) == 2
    new = next(line[0] for line in listed if line[3] == m2.peer)
    start = StartEtcdMember((("m1", m1.peer), ("m2", m2.peer)))
    await done(m2.made, start)
    aside = m2.made.box.state / "restore"  # as after a crash at the end of the job
    aside.mkdir()
    (aside / "emptied").touch()
    (aside / "etcd.yaml").write_text(m2.made.file("/etc/kubernetes/manifests/etcd.yaml").read_text())
    wait_for(m2.made.file("/var/lib/etcd/member").exists, "the new member to begin", 60)
    await done(m2.made, start)
    assert m2.made.file("/var/lib/etcd/member").exists(), "its new data stay"
    await done(m1.made, EtcdMember("promote", new))
    wait_for(m2.healthy, "the second member to answer", 60)
    assert (m2.value("kept"), m2.value("lost"), m2.value("new")) == ("yes", "", "yes")
    assert m2.manifests() == {"etcd", *OTHERS}
    facts = await m2.made.port_.facts(FactsQuery())
    assert facts.static_pods["etcd.yaml"].actual == facts.static_pods["etcd.yaml"].written, "no drift"
    header = m2.insist("get", "kept", "-w", "json")
    assert int(header.partition('"revision":')[2].partition(",")[0]) > 1_000_000_000, "watchers must notice"


WITHOUT_BUMP = """#!/bin/sh
case $* in *--bump-revision*) echo 'Error: unknown flag: --bump-revision' >&2; exit 1 ;; esac
exec @REAL@ "$@"
"""


@pytest.fixture
async def alone(needs_binaries, tmp_path):
    """One host whose etcd has a key `kept` in a snapshot that is about to be taken."""
    with machine(tmp_path / "1") as made:
        host = Host(made, "m1", binaries(["etcd", "etcdctl", "etcdutl"]))
        host.start(f"m1={host.peer}", "")
        try:
            wait_for(host.healthy, "etcd to answer", 60)
            host.insist("put", "kept", "yes")
            yield host
        finally:
            host.stop("")
            await made.close()


async def take(host):
    await done(host.made, TakeSnapshot("v1.34.1", 5))
    return (await host.made.port_.facts(FactsQuery())).snapshots[0].revision


async def step(host, request, op):
    """Run the operation as a step of this restore."""
    host.made.attempt += 1
    return await host.made.port_.run(replace(job(op, type(op).__name__), digest=request * 64), host.made.attempt, OURS)


async def restore(host, request, revision):
    for op in (PrepareRestore(revision), StopControlPlane(), RestoreSnapshot(revision)):
        result = await step(host, request, op)
        assert result.rc == 0, result.log
    wait_for(host.healthy, "the restored etcd to answer", 60)


def revision_now(host):
    return json.loads(host.ask("get", "kept", "-w", "json").stdout)["header"]["revision"]


@pytest.mark.parametrize("image", ["with etcdutl", "3.6.4-0", "before 3.5.10"])
@pytest.mark.binaries
async def test_every_restore_ends_above_all_revisions_and_keeps_the_data_from_before(alone, image):
    tools = alone.made.file("/proc/4711/root/usr/local/bin")
    if image != "with etcdutl":
        (tools / "etcdutl").unlink()
        old, file = binary("etcdctl", "v3.5.21"), tools / "etcdctl-3.5.21"
        file.write_text(f'#!/bin/sh\nexec {old} "$@"\n' if image == "3.6.4-0" else WITHOUT_BUMP.replace("@REAL@", str(old)))
        file.chmod(0o755)
    alone.ask("compact", "--physical", str(revision_now(alone)))
    earlier = await take(alone)
    alone.insist("put", "later", "yes")
    later = await take(alone)
    for request, revision, value in (("a", later, "yes"), ("b", earlier, "")):
        alone.insist("put", "lost", "yes")
        seen = revision_now(alone)
        await restore(alone, request, revision)
        assert revision_now(alone) > seen
        assert (alone.value("kept"), alone.value("later"), alone.value("lost")) == ("yes", value, "")
    kept = sorted(path.name for path in alone.made.file("/var/lib/etcd").iterdir())
    assert kept == ["member", "member.before-restore", "member.before-restore.2"]
    again = await step(alone, "a", PrepareRestore(later))
    assert (again.rc, "carried out before" in again.log) == (65, True)


async def test_a_restore_that_was_prepared_can_be_aborted_and_needs_its_snapshot_no_more(alone):
    revision = await take(alone)
    alone.insist("put", "later", "yes")
    for op in (PrepareRestore(revision), StopControlPlane(), ResumeControlPlane(), ResumeControlPlane()):
        assert (await step(alone, "a", op)).rc == 0
    wait_for(lambda: alone.value("later") == "yes", "etcd to answer with its old data", 60)
    assert alone.manifests() == {"etcd", *OTHERS}
    assert [path.name for path in alone.made.file("/var/lib/etcd").iterdir()] == ["member"]

    assert (await step(alone, "b", PrepareRestore(revision))).rc == 0
    os.truncate(alone.made.box.state / "snapshots/1.db", 8192)
    for op in (StopControlPlane(), RestoreSnapshot(revision)):
        assert (await step(alone, "b", op)).rc == 0
    wait_for(alone.healthy, "the restored etcd to answer", 60)
    assert (alone.value("kept"), alone.value("later")) == ("yes", "")


async def test_a_damaged_snapshot_is_found_while_etcd_runs(alone):
    revision = await take(alone)
    with (alone.made.box.state / "snapshots/1.db").open("r+b") as file:
        file.seek(-1, os.SEEK_END)
        last = file.read(1)
        file.seek(-1, os.SEEK_END)
        file.write(bytes([last[0] ^ 1]))
    failed = await do(alone.made, PrepareRestore(revision))
    assert (failed.rc, "expected sha256" in failed.log) == (1, True), failed.log
    assert alone.healthy()
    assert not alone.made.file("/var/lib/etcd/rebuilding").exists()


async def test_a_member_that_is_left_alone_becomes_a_cluster_with_its_own_data(pair):
    m1, m2 = pair
    wait_for(lambda: m1.healthy() and m2.healthy(), "etcd to answer", 60)
    await take(m1)  # for the copy of etcdutl: there is no image here
    m1.insist("put", "later", "yes")
    seen = revision_now(m1)
    await done(m2.made, StopControlPlane())
    shutil.rmtree(m2.made.file("/var/lib/etcd/member"))
    empty = await step(m2, "a", PrepareRestore(0))
    assert (empty.rc, "this host has no data of etcd" in empty.log) == (66, True)
    await restore(m1, "a", 0)
    assert (m1.value("later"), revision_now(m1) > seen) == ("yes", True)
    assert len(m1.insist("member", "list").splitlines()) == 1
    assert m1.made.file("/var/lib/etcd/member.before-restore/snap/db").exists()


QUOTA = 8 << 20


def fill(host, keys):
    """Give etcd a small quota, and write to these keys until it raises its alarm."""
    manifest, former = host.made.file("/etc/kubernetes/manifests/etcd.yaml"), host.kubelet.process
    manifest.write_text(manifest.read_text().replace("    image:", f"    - --quota-backend-bytes={QUOTA}\n    image:"))
    wait_for(lambda: host.kubelet.process is not former and host.healthy(), "etcd to restart", 60)
    put = [host.etcdctl, f"--endpoints={host.client}", "put"]

    def is_full():
        return b"space exceeded" in subprocess.run([*put, next(keys)], input=b"x" * (1 << 19), capture_output=True, check=False).stderr

    wait_for(is_full, "etcd to be full", 60)


def accepts_a_large_write(host):
    return subprocess.run([host.etcdctl, f"--endpoints={host.client}", "put", "new"], input=b"x" * (1 << 20), check=False).returncode == 0


async def test_the_snapshot_of_a_full_etcd_is_restored_and_made_writable(alone):
    fill(alone, itertools.repeat("key"))
    revision = await take(alone)
    for op in (PrepareRestore(revision), StopControlPlane(), RestoreSnapshot(revision)):
        assert (await step(alone, "a", op)).rc == 0
    assert alone.value("kept") == "yes"
    assert "space exceeded" in alone.ask("put", "new", "yes").stderr, "a restore keeps the alarm"
    await done(alone.made, AdmitWrites())
    assert (accepts_a_large_write(alone), alone.value("kept")) == (True, "yes")


# Starts etcd as `kubeadm init` does, and tries to write for a while.
KUBEADM = """#!/bin/sh
[ "$1" = init ] || exit 0
cp @ROOT@/etcd.yaml @ROOT@/new.yaml && mv @ROOT@/new.yaml @ROOT@/etc/kubernetes/manifests/etcd.yaml
echo admin >@ROOT@/etc/kubernetes/admin.conf
for _ in $(seq @TRIES@); do
	head -c 1048576 /dev/zero | @ROOT@/proc/4711/root/usr/local/bin/etcdctl put new && exit 0
	sleep 0.5
done
exit 1
"""


@pytest.mark.parametrize("filling", ["history", "objects"])
async def test_a_rebuild_from_a_full_etcd_can_write_or_names_the_quota(alone, filling):
    fill(alone, itertools.repeat("key") if filling == "history" else map(str, itertools.count()))
    await take(alone)
    made, member = alone.made, (alone.name, alone.peer)
    made.file("/etc/kubernetes/manifests/etcd.yaml").rename(made.file("/etcd.yaml"))
    if filling == "objects":  # a defragmentation frees some room even then
        made.file("/etcd.yaml").write_text(made.file("/etcd.yaml").read_text().replace(str(QUOTA), str(QUOTA // 2)))
    wait_for(lambda: alone.kubelet.text is None, "etcd to stop", 60)
    made.file("/etc/kubernetes/kubelet.conf").write_text(KUBELET_CONF)
    made.box.tool("kubeadm", KUBEADM.replace("@ROOT@", str(made.box.root)).replace("@TRIES@", "120" if filling == "history" else "10"))
    snapshot = blob(made, (made.box.state / "snapshots/1.db").read_bytes())
    config = dump([{"kind": "ClusterConfiguration"}]).encode()
    result = await do(made, KubeadmInit(config, snapshot=snapshot, member=member, etcd_image="etcd"))
    assert (result.rc, "raise quota-backend-bytes" in result.log) == ((0, False) if filling == "history" else (1, True)), result.log
    assert alone.value("kept") == "yes"
