"""The timers' real scripts renew a worker's backups through a real registry, and the manager opens what they have made."""

import hashlib
import os
from dataclasses import replace

import pytest

from sealcluster.backup.copies import open_copy
from sealcluster.core.etcd.backup_content import BadBackup, copy_of
from sealcluster.core.facts import Snapshot
from sealcluster.core.journal_steps import INIT_JOB, JOIN_JOB
from sealcluster.core.ops import SetSafeguards
from sealcluster.core.ports import FactsQuery
from sealcluster.rules.etcd.restore import PREPARE_JOB, RESTORE_JOB, RESUME_JOB, START_JOB
from sealcluster.rules.etcd.snapshots import SCHEDULED_JOB, TIMER_JOB
from sealcluster.rules.names import NEW_MEMBER_JOB
from simulator.model import timed_copies
from sshkit.ops import done
from sshkit.timers import RECORDS, SCHEDULE, TREE, VERSION, install, offering, timers

DAY = 86400
NOW = 1000 * DAY
OTHER_KEYS = replace(RECORDS.pki, sa=("certificate", "another key"))


@pytest.fixture
def hosts(needs_binaries, tmp_path, request):
    with timers(tmp_path, tls=getattr(request, "param", True)) as made:
        yield made


def opened(file, database=None):
    return open_copy(iter([file.read_bytes()]), RECORDS.pki, copy_of(file.name, 0, 0).name, database)


def revisions(hosts):
    return sorted(copy_of(file.name, 0, 0).revision for file in hosts.copies())


def failure(box):
    return (box.state / "timer-failure").read_text()


@pytest.mark.parametrize("hosts", [True, False], ids=["tls", "plain"], indirect=True)
def test_a_snapshot_reaches_the_worker_unreadable_and_opens_as_the_models_does(hosts, tmp_path):
    assert (hosts.tick(hosts.worker).returncode, hosts.copies()) == (0, []), "nothing is offered yet"
    content = b"a Secret in etcd" + os.urandom(3 << 20)
    offer = replace(offering().offer, own_keys="/etc/keys.yaml")
    install(hosts.first, replace(offering(), offer=offer))
    (hosts.first.root / "etc/keys.yaml").write_text("own keys")
    hosts.snapshot(NOW, 7, content)
    assert [hosts.tick(box).stderr for box in (hosts.first, hosts.worker)] == ["", ""]
    (file,) = hosts.copies()
    found = opened(file, tmp_path / "etcd.db")
    assert ((tmp_path / "etcd.db").read_bytes(), found.records) == (content, replace(RECORDS, own_keys="own keys"))
    for secret in (b"a Secret in etcd", offer.passphrase.encode(), offer.signer.encode()):
        assert hosts.worker.holding(secret) == []
    modelled = timed_copies.sealed(offer, Snapshot(1, NOW, 7, len(content), VERSION), content, b"own keys")
    assert open_copy(iter([modelled[file.name]]), RECORDS.pki, f"{NOW}-7-{VERSION}.age", None) == found
    stored = file.stat()
    assert (hosts.tick(hosts.worker).returncode, file.stat().st_ino) == (0, stored.st_ino), "it is fetched once"


def test_a_snapshot_that_a_manager_has_not_copied_is_offered_once_and_no_manager_sees_a_job(hosts):
    hosts.snapshot(NOW, 1, step=SCHEDULED_JOB)
    journal = (hosts.first.state / "journal").read_text()
    assert ([hosts.tick(box).stderr for box in (hosts.first, hosts.worker)], revisions(hosts)) == (["", ""], [1])
    offered = hosts.blobs()
    assert (hosts.tick(hosts.first).returncode, hosts.blobs()) == (0, offered)
    assert ((hosts.first.state / "journal").read_text(), list(hosts.first.state.glob("jobs/*/id"))) == (journal, [])


def test_which_snapshots_are_offered(hosts):
    def is_offered(*entries, step=SCHEDULED_JOB, offers_all=True, settled=False):
        number = len(list(hosts.first.state.glob("snapshots/*.proof"))) + 1
        offer = replace(offering().offer, settled=number if settled else number - 1)
        install(hosts.first, SetSafeguards("", replace(SCHEDULE, offers_all=offers_all), offer))
        hosts.snapshot(NOW + number, number, step=step)
        hosts.note(*entries)
        before = hosts.blobs()
        assert hosts.tick(hosts.first).returncode == 0
        return hosts.blobs() != before

    for replacement in (RESTORE_JOB, START_JOB, INIT_JOB, JOIN_JOB, NEW_MEMBER_JOB):
        assert not is_offered(f"done {replacement}"), replacement
    assert not is_offered(f"done {RESTORE_JOB}", step=TIMER_JOB)
    assert not is_offered(f"done {RESTORE_JOB}", f"failed {SCHEDULED_JOB}")
    assert is_offered(), "it was taken after all these"
    assert is_offered(f"done {PREPARE_JOB}", f"done {RESUME_JOB}"), "the restore was aborted"
    assert not is_offered(settled=True)
    assert not is_offered(offers_all=False)
    assert is_offered(offers_all=False, step=TIMER_JOB)


def test_the_registry_keeps_one_copy_and_the_worker_two_the_daily_ones_and_the_spared_one(hosts):
    hosts.renew(NOW, 1)
    install(hosts.worker, SetSafeguards(fetch=replace(hosts.fetch, spared=(hosts.copies()[0].name,))))
    for revision, time in enumerate((NOW + 1, NOW + 2, NOW + DAY, NOW + DAY + 1, NOW + DAY + 2), start=2):
        hosts.renew(time, revision)
    assert (revisions(hosts), len(hosts.blobs())) == ([1, 3, 5, 6], 2)


def test_a_worker_takes_no_forged_damaged_or_older_copy(hosts):
    hosts.renew(NOW, 5)
    hosts.renew(NOW + 1, 4)
    assert revisions(hosts) == [5]

    ours, theirs = offering(), offering(OTHER_KEYS).offer
    install(hosts.first, replace(ours, offer=replace(ours.offer, signer=theirs.signer)))
    hosts.snapshot(NOW + 2, 6)
    assert [hosts.tick(box).returncode for box in (hosts.first, hosts.worker)] == [0, 69]
    assert "offers a backup that the cluster has not signed" in failure(hosts.worker)

    install(hosts.first, ours)
    hosts.snapshot(NOW + 3, 7)
    hosts.tick(hosts.first)
    manifest, blob = hosts.blobs()
    intact = blob.read_bytes()
    blob.write_bytes(intact[:-1] + bytes([intact[-1] ^ 1]))
    assert (hosts.tick(hosts.worker).returncode, revisions(hosts)) == (1, [5])
    assert "has not arrived whole" in failure(hosts.worker)
    blob.write_bytes(intact)

    renamed = manifest.read_bytes().replace(f"{NOW + 3}-7-".encode(), f"{NOW + 9}-9-".encode())
    digest = hashlib.sha256(renamed).hexdigest()
    repository = hosts.first.root / TREE.lstrip("/") / "docker/registry/v2/repositories/sealcluster/backup/_manifests"
    pushed = {manifest.parents[2] / digest[:2] / digest / "data": renamed}
    pushed |= dict.fromkeys(
        (repository / f"revisions/sha256/{digest}/link", repository / "tags/newest/current/link"), f"sha256:{digest}".encode()
    )
    for path, content in pushed.items():
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)
    assert (hosts.tick(hosts.worker).returncode, revisions(hosts)) == (69, [5])

    hosts.renew(NOW + 4, 8)
    assert (revisions(hosts), (hosts.worker.state / "timer-failure").exists()) == ([5, 8], False)


def test_a_manager_refuses_such_a_copy_under_a_newer_name(hosts):
    hosts.renew(NOW, 5)
    (file,) = hosts.copies()
    with pytest.raises(BadBackup, match="somebody has renamed it"):
        opened(file.rename(file.with_name(file.name.replace(f"{NOW}-5", f"{NOW + DAY}-9"))))


def test_a_worker_stays_in_its_own_series(hosts):
    hosts.renew(NOW, 5)
    (file,) = hosts.copies()
    file.rename(file.with_name(file.name.replace(".age", "_2.age")))
    install(hosts.first, offering(series=(0, 2, 10)))
    hosts.renew(NOW + 1, 6)
    assert [(copy_of(each.name, 0, 0).series) for each in hosts.copies()] == [2, 2]
    assert opened(hosts.copies()[-1]).manifest.revision == 6


def test_a_later_series_makes_no_older_copy_the_newest(hosts):
    hosts.renew(NOW, 5)
    install(hosts.first, offering(series=(1,)))
    hosts.renew(NOW - 1, 4)
    assert revisions(hosts) == [5]
    hosts.renew(NOW + 1, 3)  # etcd has gone back
    hosts.renew(NOW - 1, 6)  # and then the clock
    assert revisions(hosts) == [3, 6]


@pytest.mark.parametrize("file", ["sealing/state.json", "snapshots/1.db"])
def test_no_copy_is_offered_that_would_not_open(hosts, file):
    hosts.snapshot(NOW, 1)
    (hosts.first.state / file).write_text("{}")
    assert (hosts.tick(hosts.first).returncode, hosts.blobs()) == (65, [])
    assert f"{file} has changed" in failure(hosts.first)


def test_a_full_disk_is_told_costs_no_copy_and_is_tried_again(hosts):
    hosts.renew(NOW, 1)
    hosts.snapshot(NOW + 1, 2)
    for box in (hosts.first, hosts.worker):
        roomy = (box.bin / "df").read_text()
        box.tool("df", roomy.replace("90000000", "14000000"))
        assert (hosts.tick(box).returncode != 0, revisions(hosts)) == (True, [1])
        assert "above the kubelet's eviction threshold" in failure(box)
        box.tool("df", roomy)
        assert (hosts.tick(box).returncode, (box.state / "timer-failure").exists()) == (0, False)
    assert revisions(hosts) == [1, 2]


def test_a_worker_gives_its_login_to_no_other_server_and_needs_only_one_that_answers(hosts):
    install(hosts.worker, SetSafeguards(fetch=replace(hosts.fetch, domain="other.hub")))
    assert hosts.tick(hosts.worker).returncode == 69
    assert failure(hosts.worker) == "fetching a backup: the registry on 127.0.0.1 does not answer\n"
    install(hosts.worker, SetSafeguards(fetch=replace(hosts.fetch, sources=("127.0.0.2", "127.0.0.1"))))
    hosts.renew(NOW, 1)
    assert revisions(hosts) == [1]


async def test_new_keys_withdraw_the_offer_and_a_failure_is_observed(m1):
    blob = f"{TREE}/docker/registry/v2/blobs/sha256/ab/ab"
    await done(m1, offering())
    assert {file.stat().st_mode & 0o777 for file in (m1.box.state / "sealing").rglob("*") if file.is_file()} == {0o600}
    for op, stays in ((offering(series=(0, 1)), True), (offering(OTHER_KEYS), False), (replace(offering(), offer=None), False)):
        m1.file(blob).mkdir(parents=True, exist_ok=True)
        (m1.box.state / "offered-copy").write_text(f"{blob}\n")
        await done(m1, op)
        assert m1.file(blob).exists() == stays
    assert not (m1.box.state / "sealing").exists()
    (m1.box.state / "timer-failure").write_text("why\n")
    m1.box.hide("openssl")
    facts = await m1.port().facts(FactsQuery())
    assert (facts.timer_failure, facts.lacks_openssl) == ("why", True)
