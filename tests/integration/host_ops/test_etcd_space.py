"""A real etcd that is full is seen as such, shrinks, and accepts writes again."""

import subprocess

import pytest

from sealab.gobuild import binaries
from sealab.plane.ports import free_port
from sealcluster.core.facts import EtcdAlarm
from sealcluster.core.ops import ClearSpaceAlarm, DefragmentEtcd
from sealcluster.core.ports import FactsQuery
from sshkit.ops import do, done
from sshkit.sandbox import wait_for

QUOTA = 8 << 20
CRICTL = """#!/bin/sh
[ "$1" = exec ] || { echo 5f0c; exit; }
shift 4
for word; do
	shift
	case $word in --endpoints=* | --cacert=* | --cert=* | --key=*) ;; *) set -- "$@" "$word" ;; esac
done
exec @ETCDCTL@ "$@"
"""


def free_url():
    return f"http://127.0.0.1:{free_port()}"


@pytest.fixture
def etcdctl(needs_binaries, m1, tmp_path):
    """Starts an etcd with a small quota as the host's container. Returns a function that tells whether etcdctl succeeds."""
    commands, client, peer = binaries(["etcd", "etcdctl"]), free_url(), free_url()
    flags = [f"--quota-backend-bytes={QUOTA}", f"--listen-client-urls={client}", f"--advertise-client-urls={client}"]
    flags += [f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}", f"--initial-cluster=default={peer}"]
    manifest = m1.file("/etc/kubernetes/manifests/etcd.yaml")
    manifest.parent.mkdir(parents=True, exist_ok=True)
    manifest.write_text("".join(f"    - {flag}\n" for flag in flags))
    key = m1.box.root / "etc/kubernetes/pki/etcd/server.key"  # a host without it is not asked for its member
    key.parent.mkdir(parents=True, exist_ok=True)
    key.touch()
    m1.box.tool("curl", "#!/bin/sh\nexit 22\n")  # so that etcdctl is used
    m1.box.tool("crictl", CRICTL.replace("@ETCDCTL@", f"{commands['etcdctl']} --endpoints={client}"))
    m1.own()

    def succeeds(*words, stdin=b""):
        command = [commands["etcdctl"], f"--endpoints={client}", *words]
        return subprocess.run(command, input=stdin, capture_output=True, check=False).returncode == 0

    with subprocess.Popen([commands["etcd"], "--data-dir", tmp_path / "etcd", *flags], stderr=subprocess.DEVNULL) as process:
        try:
            wait_for(lambda: succeeds("endpoint", "health"), "etcd to answer", 60)
            yield succeeds
        finally:
            process.kill()


async def observed(m1):
    return (await m1.port_.facts(FactsQuery(etcd=True))).etcd


async def test_a_full_etcd_shrinks_and_accepts_writes_again(m1, etcdctl):
    wait_for(lambda: not etcdctl("put", "key", stdin=b"x" * (1 << 20)), "etcd to be full", 60)
    full = await observed(m1)
    assert (full.healthy, full.alarms, full.database.quota) == (False, (EtcdAlarm("NOSPACE", full.member_id),), QUOTA)
    assert full.members

    for _ in range(2):  # the second time, the history is gone already
        await done(m1, DefragmentEtcd(full.database.used, full.database.revision))
    assert (await observed(m1)).database.size < QUOTA / 4
    assert not etcdctl("put", "key", "value")
    await done(m1, ClearSpaceAlarm())
    assert (await observed(m1)).healthy
    assert etcdctl("put", "key", "value")


async def test_no_defragmentation_begins_that_would_fill_the_disk(m1):
    m1.box.tool("crictl", CRICTL.replace("@ETCDCTL@", "false"))
    result = await do(m1, DefragmentEtcd(1 << 60))
    assert (result.rc, "MiB in /var/lib for a while" in result.log) == (73, True)


async def test_the_alarm_of_damaged_data_is_never_cleared(m1):
    asked = m1.file("/asked")
    alarms = "memberID:1 alarm:NOSPACE\\nmemberID:2 alarm:CORRUPT\\n"
    m1.box.tool("crictl", f'#!/bin/sh\necho "$@" >>{asked}\nprintf "{alarms}"\n')
    result = await do(m1, ClearSpaceAlarm())
    assert (result.rc, "alarm:CORRUPT" in result.log) == (1, True)
    assert "disarm" not in asked.read_text()
