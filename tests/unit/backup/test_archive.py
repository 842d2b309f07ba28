"""Backup files: what is written can be read with age and tar, and anything that is not whole is refused with its reason."""

import asyncio
import io
import json
import os
import tarfile
import tracemalloc
from dataclasses import replace
from pathlib import Path

import pyrage
import pytest

from backup_files import KEY, SNAPSHOT, database, encrypted, records, write_backup
from sealcluster.backup.archive import MOST_RECIPIENTS, open_backup, parse_recipients, read_tar
from sealcluster.backup.user_keys import read_key_file
from sealcluster.core.errors import TerminalError, TransientError
from sealcluster.core.etcd import backup_content
from sealcluster.core.ports import Database

CONTENT = bytes(range(256)) * 2000


def refusal(path, *keys):
    with pytest.raises(TerminalError) as caught:
        open_backup(path, keys or [KEY])
    assert str(path) in caught.value.message
    return caught.value.message.rpartition(": ")[2]


def test_everything_comes_back(tmp_path):
    found = records(encryption="kind: EncryptionConfiguration")
    path = write_backup(tmp_path / "backup.age", found, CONTENT)
    opened = open_backup(path, read_key_file(tmp_path / "backup.key").identities, tmp_path / "etcd.db")
    assert opened.records == found
    assert (opened.manifest.revision, opened.manifest.version, opened.manifest.cluster_id) == (48213, "v1.34.4", "cluster-1")
    assert (tmp_path / "etcd.db").read_bytes() == CONTENT
    assert (tmp_path / "etcd.db").stat().st_mode & 0o777 == 0o600


def test_the_ordinary_tools_open_it(tmp_path):
    plain = pyrage.decrypt(write_backup(tmp_path / "backup.age", records(), CONTENT).read_bytes(), [KEY])
    with tarfile.open(fileobj=io.BytesIO(plain)) as tar:
        assert tar.getnames()[0] == "backup.json"
        assert {"sealcluster.json", "state.json", "kubeconfig", "etcd.db", "pki/ca.crt", "pki/sa.key"} <= set(tar.getnames())
        assert tar.extractfile("etcd.db").read() == CONTENT
        assert json.load(tar.extractfile("backup.json"))["files"]["etcd.db"]["size"] == len(CONTENT)


@pytest.mark.parametrize("left", [0, 20, 150, 5_000, 300_000, -1])
def test_a_truncated_backup_is_refused(tmp_path, left):
    path = write_backup(tmp_path / "backup.age", records(), CONTENT)
    path.write_bytes(path.read_bytes()[:left])
    assert refusal(path) in ("it is damaged or truncated", "it is not encrypted with age, or its beginning is damaged")


def test_a_damaged_backup_is_refused_at_any_place(tmp_path):
    path = write_backup(tmp_path / "backup.age", records(), CONTENT)
    whole = path.read_bytes()
    for at in range(5, len(whole), len(whole) // 20):
        path.write_bytes(whole[:at] + bytes([whole[at] ^ 1]) + whole[at + 1 :])
        refusal(path)


@pytest.mark.parametrize("start", [b"", b"age-encryption.org/v1\n", b"age-encryption.org/v1\n" + b"-> x y\n\n" * 5000], ids=len)
def test_a_file_that_is_blank_from_its_header_on_is_refused_without_being_read(tmp_path, start):
    def bytes_read():
        return int(Path("/proc/self/io").read_text().split()[1])

    path = tmp_path / "backup.age"
    path.write_bytes(start)
    os.truncate(path, 600 << 20)
    before = bytes_read()
    assert refusal(path) == "it is not encrypted with age, or its beginning is damaged"
    assert bytes_read() - before < 8 << 20


def test_a_backup_for_the_most_recipients_opens(tmp_path):
    path = write_backup(tmp_path / "backup.age", records())
    path.write_bytes(pyrage.encrypt(pyrage.decrypt(path.read_bytes(), [KEY]), [KEY.to_public()] * MOST_RECIPIENTS))
    assert open_backup(path, [KEY]).records == records()


def member(name, content=b"", kind=tarfile.REGTYPE, size=None):
    info = tarfile.TarInfo(name)
    info.type, info.size = kind, len(content) if size is None else size
    return info.tobuf(tarfile.GNU_FORMAT) + content + bytes(-len(content) % 512)


MEMBERS = backup_content.members(records(), SNAPSHOT, backup_content.contents(b""))
FIRST = member("backup.json", MEMBERS["backup.json"])
HUGE = 60 << 20


def announcing(**sizes):
    manifest = json.loads(MEMBERS["backup.json"])
    manifest["files"] |= {name: {"size": size, "sha256": ""} for name, size in sizes.items()}
    return member("backup.json", json.dumps(manifest).encode())


@pytest.mark.parametrize(
    "start",
    [
        pytest.param(member("name", kind=tarfile.GNUTYPE_LONGNAME, size=HUGE), id="a long name"),
        pytest.param(FIRST + member("more", kind=tarfile.XHDTYPE, size=HUGE), id="a long extended header"),
        pytest.param(member("name", b"x", tarfile.GNUTYPE_LONGNAME) * 2000, id="a chain of names"),
        pytest.param(member("backup.json", size=HUGE), id="a long manifest"),
        pytest.param(FIRST + member("state.json", size=HUGE), id="longer than announced"),
        pytest.param(FIRST + member("etcd.db", size=HUGE), id="a snapshot that is longer than announced"),
        pytest.param(FIRST + member("other", size=HUGE), id="not announced"),
        pytest.param(FIRST + member("etcd.db") * 5000, id="one member again and again"),
        pytest.param(FIRST + member("etcd.db", kind=tarfile.GNUTYPE_SPARSE), id="a sparse member"),
        pytest.param(announcing(a=HUGE, b=HUGE) + member("a", size=HUGE), id="too much in all"),
        pytest.param(announcing(a=HUGE, b=HUGE, c=-2 * HUGE) + member("a", size=HUGE), id="a negative size"),
    ],
)
def test_an_archive_that_would_fill_the_memory_is_refused_at_its_beginning(start):
    plain = io.BytesIO(start + bytes(4 << 20))
    with pytest.raises(ValueError, match=r"it is not a backup of a cluster|is damaged"):
        read_tar(plain, None)
    assert plain.tell() < 1 << 20


def test_a_backup_for_another_key_is_refused(tmp_path):
    path = write_backup(tmp_path / "backup.age", records())
    assert refusal(path, pyrage.x25519.Identity.generate()) == "it is encrypted for other keys"


async def test_members_that_do_not_belong_together_are_refused(tmp_path):
    whole = backup_content.members(records(), SNAPSHOT, backup_content.contents(CONTENT))
    other = backup_content.members(records(cluster_id="cluster-2"), SNAPSHOT, backup_content.contents(CONTENT))
    manifest = json.loads(whole[backup_content.MANIFEST])
    foreign = {**manifest, "cluster_id": "cluster-2"}
    newer = {**manifest, "format": 99}
    cases = {
        "its member state.json is damaged": {**whole, backup_content.STATE: other[backup_content.STATE]},
        "its members are of different clusters": {**whole, backup_content.MANIFEST: json.dumps(foreign).encode()},
        "a newer release wrote it; use that release or a newer one": {**whole, backup_content.MANIFEST: json.dumps(newer).encode()},
        "it is incomplete": {name: data for name, data in whole.items() if name != "pki/ca.key"},
        "it is not a backup of a cluster": {name: data for name, data in whole.items() if name != backup_content.MANIFEST},
    }
    path = tmp_path / "backup.age"
    for reason, members in cases.items():
        path.write_bytes(await encrypted(members, database(CONTENT)))
        assert refusal(path) == reason


async def test_a_snapshot_that_was_damaged_on_its_way_ends_the_writing():
    members = backup_content.members(records(), SNAPSHOT, backup_content.contents(CONTENT))
    with pytest.raises(TransientError, match="damaged on its way"):
        await encrypted(members, database(CONTENT, sha256="0" * 64))


async def test_an_interrupted_backup_ends_at_once():
    members = backup_content.members(records(), SNAPSHOT, backup_content.contents(CONTENT))

    async def blocks():
        yield CONTENT[:1000]
        await asyncio.Event().wait()

    stuck = Database(len(CONTENT), "0" * 64, blocks())
    with pytest.raises(TimeoutError):
        async with asyncio.timeout(0.2):
            await encrypted(members, stuck)


@pytest.mark.thorough
def test_a_large_snapshot_is_never_whole_in_memory(tmp_path):
    content = bytes(64 << 20)
    path = write_backup(tmp_path / "backup.age", records(), content)
    tracemalloc.start()
    try:
        open_backup(path, [KEY], tmp_path / "etcd.db")
        assert tracemalloc.get_traced_memory()[1] < 8 << 20
    finally:
        tracemalloc.stop()


def test_files_without_a_private_key_and_recipients_with_a_typing_error_are_named(tmp_path):
    path = tmp_path / "key.txt"
    for text, reason in (
        ("# nothing\n", "holds no age private key"),
        ("AGE-SECRET-KEY-1WRONG\n", "holds a line that is not an age private key"),
        ("AGE-SECRET-KEY-PQ-1WRONG\n", "holds only a post-quantum key"),
        (f"{KEY}\n# signed by: WRONG\n", "line 2 is no public key that signs backups"),
    ):
        path.write_text(text)
        with pytest.raises(TerminalError, match=reason) as caught:
            read_key_file(path)
        assert "WRONG" not in str(caught.value)
    right = str(KEY.to_public())
    wrong = right[:-1] + ("p" if right.endswith("q") else "q")
    with pytest.raises(TerminalError, match=wrong):
        parse_recipients([wrong])


def test_a_post_quantum_key_beside_the_right_one_does_no_harm(tmp_path):
    (tmp_path / "key.txt").write_text(f"AGE-SECRET-KEY-PQ-1OTHER\n{KEY}\n")
    assert list(map(str, read_key_file(tmp_path / "key.txt").identities)) == [str(KEY)]


def test_names_of_objects_tell_the_snapshot():
    found = backup_content.backup_of(backup_content.object_name(SNAPSHOT), 5, 7.0)
    assert (found.time, found.revision, found.version, found.size, found.stored) == (1_800_000_000.0, 48213, "v1.34.4", 5, 7.0)
    assert backup_content.backup_of("notes.txt", 5, 7.0) is None
    assert backup_content.object_name(replace(SNAPSHOT, number=9)) == backup_content.object_name(SNAPSHOT)
