"""One of three real members of etcd is damaged: the evidence is found, and a new member takes its place."""

import contextlib
import json
import os
import shutil

import pytest

from integration.host_ops.test_restore import Host
from sealab.gobuild import binaries
from sealcluster.core.ops import EtcdMember, StartEtcdMember, StopControlPlane, TakeSnapshot
from sealcluster.core.ports import FactsQuery
from sealcluster.rules.etcd.damage import shows_damage
from sshkit.machine import machine
from sshkit.ops import do, done
from sshkit.sandbox import wait_for

TAKE = TakeSnapshot("v1.34.4", 5)
DATA = "/var/lib/etcd/member"
ETCDCTL = """#!/bin/sh
for word; do
	shift
	case $word in --endpoints=https:*) word=--endpoints={client} ;; --cacert=* | --cert=* | --key=*) continue ;; esac
	set -- "$@" "$word"
done
exec {real} "$@"
"""


@pytest.fixture
async def three(needs_binaries, tmp_path):
    commands = binaries(["etcd", "etcdctl", "etcdutl"])
    with contextlib.ExitStack() as stack:
        hosts = [Host(stack.enter_context(machine(tmp_path / name)), name, commands) for name in ("m1", "m2", "m3")]
        for host in hosts:
            host.made.file("/proc/4711/root/usr/local/bin/etcdctl").write_text(ETCDCTL.format(client=host.client, real=host.etcdctl))
            host.start(",".join(f"{each.name}={each.peer}" for each in hosts), "")
            stack.callback(host.stop, "")
        for host in hosts:
            host.insist("put", host.name, "the-first-value")
        yield hosts
        for host in hosts:
            await host.made.close()


@contextlib.contextmanager
def stopped(host):
    """Stop the host's etcd for the block, which gets its data directory."""
    manifest = host.made.file("/etc/kubernetes/manifests/etcd.yaml")
    away = manifest.rename(host.made.file("/etcd.yaml"))
    wait_for(lambda: host.kubelet.text is None, "etcd to stop", 60)
    yield host.made.file(DATA)
    host.made.file("/etcd.log").write_text("")
    away.rename(manifest)


def change_value(file):
    file.write_bytes(file.read_bytes().replace(b"the-first-value", b"the-other-value"))


def overwrite(file, start, length):
    with file.open("r+b") as opened:
        opened.seek(start)
        opened.write(b"\x5a" * length)


def member_id(asked, host):
    return next(f"{m['ID']:x}" for m in json.loads(asked.insist("member", "list", "-w", "json"))["members"] if host.peer in m["peerURLs"])


async def change_members(host, op):
    """etcd refuses a change for some seconds after a peer has connected."""
    for _ in range(60):
        if (await do(host.made, op)).rc == 0:
            return
    await done(host.made, op)


async def test_only_the_member_with_other_values_is_blamed_and_its_successor_has_every_write(three):
    m1, m2, _ = three
    assert "no majority" not in (await done(m2.made, TAKE)).log
    with stopped(m2) as data:
        change_value(data / "snap/db")
    assert m2.value("m1") == "the-other-value"
    assert "no majority" not in (await done(m1.made, TAKE)).log
    assert (await do(m2.made, TAKE)).rc == 65
    facts, old = await m2.made.port_.facts(FactsQuery(etcd=True)), member_id(m1, m2)
    assert facts.etcd_divergence.startswith(f"{old} etcd has other data than most members: its hash at revision ")
    assert len(facts.snapshots) == 1

    await done(m2.made, StopControlPlane())
    await change_members(m1, EtcdMember("remove", old))
    m1.insist("put", "meanwhile", "yes")
    await change_members(m1, EtcdMember("add", m2.peer))
    await done(m2.made, StartEtcdMember(tuple((host.name, host.peer) for host in three), kept_as="damaged"))
    await done(m1.made, EtcdMember("promote", member_id(m1, m2)))
    assert (m2.value("m1"), m2.value("meanwhile")) == ("the-first-value", "yes")
    assert b"the-other-value" in m2.made.file(f"{DATA}.damaged/snap/db").read_bytes()
    await done(m2.made, TAKE)
    assert (await m2.made.port_.facts(FactsQuery(etcd=True))).etcd_divergence == ""


async def test_broken_pages_in_a_snapshot_blame_the_member_and_other_failures_do_not(three):
    made = three[0].made
    tool = made.file("/proc/4711/root/usr/local/bin/etcdutl")
    for words, blames in (("fatal error: out of memory", False), ("panic: freepages: failed to get all reachable pages", True)):
        tool.unlink()
        tool.write_text(f"#!/bin/sh\necho '{words}'; exit 2\n")
        tool.chmod(0o755)
        assert (await do(made, TAKE)).rc == 1
        assert (words in (await made.port_.facts(FactsQuery(etcd=True))).etcd_divergence) == blames


DAMAGES = {
    "database cut to one page": lambda data: os.truncate(data / "snap/db", 4096),
    "database cut after its header": lambda data: os.truncate(data / "snap/db", 8192),
    "garbled header": lambda data: overwrite(data / "snap/db", 0, 8192),
    "garbled pages": lambda data: overwrite(data / "snap/db", 8192, 1 << 16),
    "changed log": lambda data: change_value(next(data.glob("wal/*.wal"))),
    "garbled log": lambda data: overwrite(next(data.glob("wal/*.wal")), 0, 512),
    "deleted directory": shutil.rmtree,
}


async def test_the_words_of_a_crash_show_each_damage(three, tmp_path):
    host = three[1]
    log = host.made.file("/etcd.log")
    host.made.box.tool("crictl", f"#!/bin/sh\ncase $1 in ps) echo c1 ;; inspect) echo etcd 2 2 ;; logs) cat {log} ;; esac\n")
    host.made.file("/var/lib/kubelet").mkdir(parents=True)
    host.made.file("/var/lib/kubelet/kubeadm-flags.env").touch()
    with stopped(host) as data:
        intact = shutil.copytree(data, tmp_path / "intact")
    crashes = {}
    for name, damage in DAMAGES.items():
        with stopped(host) as data:
            shutil.rmtree(data)
            damage(shutil.copytree(intact, data))
        wait_for(lambda: log.read_text(errors="replace").count('"msg":"Running: "') > 1, f"etcd to end: {name}", 60)
        crashes[name] = (await host.made.port_.facts(FactsQuery(static_pods=(("etcd", 1),)))).pod_crashes["etcd"]
    assert {name: crash for name, crash in crashes.items() if not shows_damage(crash)} == {}
