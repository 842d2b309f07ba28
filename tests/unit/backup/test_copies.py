"""Copies for workers and the state directory: only the cluster's own keys open them, and nothing but a whole, signed one is accepted."""

import os
from dataclasses import replace

import pytest

from backup_files import SNAPSHOT, database, encrypted, records
from sealcluster.backup.copies import AllBackups, own_identities
from sealcluster.backup.folder import LocalBackupFolder, SharedBackupFolder
from sealcluster.core.errors import TransientError
from sealcluster.core.etcd import backup_content
from sealcluster.core.etcd.backup_content import BadBackup
from sealcluster.core.rotation.service_account_keys import with_successor, with_successor_signing, without_former_key
from sealcluster.pki.backup_key import backup_keys, timer_keys
from sealcluster.pki.backup_signature import sign
from sealcluster.rules.etcd.copies_by_hosts import offer_with
from simulator.model import timed_copies

CONTENT = b"a secret of etcd" + os.urandom(3 << 20)
NAME = backup_content.object_name(SNAPSHOT)
FILE = f"0123abcd-0123456789ab-{NAME}"
PKI = records().pki
STRANGER = replace(PKI, sa=("other", "other key"))


async def sealed(pki=PKI):
    async with AllBackups(trusted=False).sealed(replace(records(), pki=pki), SNAPSHOT, database(CONTENT)) as blocks:
        return b"".join([block async for block in blocks])


async def opened(content, pki=PKI, name=NAME, target=None):
    return await AllBackups(trusted=False).unseal(database(content).blocks, pki, name, target)


async def signed_by(signer):
    members = backup_content.members(records(), SNAPSHOT, backup_content.contents(CONTENT), signer)
    return await encrypted(members, database(CONTENT), own_identities(PKI)[0])


async def test_a_copy_shows_nothing_and_opens_whole(tmp_path):
    content = await sealed()
    assert not any(plain in content for plain in (b"a secret of etcd", b"password", b"cluster-1"))
    assert (await opened(content, target=tmp_path / "etcd.db")).records == records()
    assert (tmp_path / "etcd.db").read_bytes() == CONTENT


def test_the_key_is_always_derived_in_the_same_way():
    """Otherwise an upgrade would make all copies useless."""
    assert (backup_keys(PKI)[0].id, str(own_identities(PKI)[0].to_public())) == (
        "befe0da2",
        "age14a4cdjwt2nzxreg55qwdv6tkan3jke7rp92sqg4u5g57jhvj2aeq6jm4kz",
    )


@pytest.mark.parametrize(
    "harm",
    [
        lambda data: data[:-1],
        lambda data: data[: 1 << 20],
        lambda data: b"",
        lambda data: data + b"x",
        lambda data: data[:9999] + data[10000:],
    ],
    ids=["last byte lost", "truncated", "empty", "extended", "a byte in the middle lost"],
)
async def test_a_damaged_copy_is_refused(harm):
    with pytest.raises(BadBackup, match="damaged"):
        await opened(harm(await sealed()))


@pytest.mark.parametrize("start", [b"", b"-> x y\n\n" * 1000, b"-> x y\n\n--- "], ids=["one line", "many recipients", "its last line"])
async def test_a_header_without_end_is_not_read_on(start):
    read = []

    async def blocks():
        yield b"age-encryption.org/v1\n" + start
        for number in range(8):
            read.append(number)
            yield b"a" * (1 << 20)

    with pytest.raises(BadBackup, match="damaged"):
        await AllBackups(trusted=False).unseal(blocks(), PKI, NAME, None)
    assert len(read) <= 1


async def test_a_forged_copy_is_refused():
    with pytest.raises(BadBackup, match="not encrypted for the cluster's key"):
        await opened(await sealed(STRANGER))
    with pytest.raises(BadBackup, match="not signed with this key"):
        await opened(await signed_by(lambda _pki, text: sign(STRANGER, text)))
    with pytest.raises(BadBackup, match="it is not signed"):
        await opened(await signed_by(None))
    with pytest.raises(BadBackup, match="renamed"):
        await opened(await sealed(), name="1900000000-48213-v1.34.4.age")


async def test_a_lost_connection_or_a_full_disk_is_no_fault_of_the_copy(tmp_path):
    content = await sealed()

    async def blocks():
        yield content[: 1 << 20]
        raise TransientError("connection lost")

    with pytest.raises(TransientError, match="connection lost"):
        await AllBackups(trusted=False).unseal(blocks(), PKI, NAME, None)
    with pytest.raises(TransientError, match="No such file"):
        await opened(content, target=tmp_path / "missing/etcd.db")


async def test_a_rotation_always_leaves_a_copy_that_opens_and_the_old_key_opens_no_new_one():
    accepted = replace(PKI, sa=with_successor(PKI.sa, ("-----BEGIN new", "new key")))
    signing = replace(PKI, sa=with_successor_signing(accepted.sa))
    before, during = await sealed(), await sealed(accepted)
    await opened(before, accepted)
    for later in (accepted, signing, replace(PKI, sa=without_former_key(signing.sa))):
        await opened(during, later)
    for content, pki in ((before, signing), (during, PKI)):
        with pytest.raises(BadBackup, match="not encrypted for"):
            await opened(content, pki)


async def test_the_state_directory_keeps_a_copy_whole_or_not_at_all(tmp_path):
    async def interrupted():
        yield b"half"
        raise TransientError("connection lost")

    folder = LocalBackupFolder(tmp_path / "backups")
    assert await folder.list() == ()
    await folder.write(FILE, database(CONTENT).blocks, 4)
    with pytest.raises(TransientError, match="connection lost"):
        await folder.write(FILE, interrupted(), 4)
    with pytest.raises(TransientError, match="are needed"):
        await folder.write(FILE, database(b"other").blocks, 1 << 40)
    assert [(path.name, path.stat().st_mode & 0o777) for path in (tmp_path / "backups").iterdir()] == [(FILE, 0o600)]
    async with folder.read(FILE) as blocks:
        assert b"".join([block async for block in blocks]) == CONTENT
    await folder.delete([backup.file for backup in await folder.list()])
    assert await folder.list() == ()


@pytest.mark.parametrize(
    "file", ["notes.age", NAME, f"{FILE}.part", FILE.replace("1800000000", "9" * 12), FILE.replace("48213", "9" * 19), f"../{FILE}"]
)
def test_other_files_are_no_copies(file):
    assert backup_content.copy_of(file, 1, 0.0) is None


async def test_the_backups_of_all_clusters_share_a_limit_in_the_operators_store(tmp_path):
    ours, theirs = (SharedBackupFolder(tmp_path, namespace, "demo", 5 << 20) for namespace in ("ours", "theirs"))
    await ours.write(FILE, database(CONTENT).blocks, 4)
    with pytest.raises(TransientError, match="all backups there may take 5 MiB"):
        await theirs.write(FILE, database(CONTENT).blocks, 4)
    assert [path.relative_to(tmp_path).parts for path in tmp_path.glob("*/*/*")] == [("ours", "demo", FILE)]


def made_by_a_timer(pki=PKI, **changes):
    (content,) = timed_copies.sealed(replace(offer_with(replace(records(), pki=pki), (0,)), **changes), SNAPSHOT, CONTENT).values()
    return content


def flipped(data, at):
    return data[:at] + bytes([data[at] ^ 1]) + data[at + 1 :]


async def test_the_copy_of_a_timer_shows_nothing_and_opens_whole(tmp_path):
    content = made_by_a_timer()
    assert not any(plain in content for plain in (b"a secret of etcd", b"password", b"cluster-1"))
    assert (await opened(content, target=tmp_path / "etcd.db")).records == records()
    assert (tmp_path / "etcd.db").read_bytes() == CONTENT


@pytest.mark.parametrize(
    ("content", "name", "why"),
    [
        (lambda: made_by_a_timer()[:-1], NAME, "it is damaged or truncated"),
        (lambda: made_by_a_timer() + b"x", NAME, "it is damaged or truncated"),
        (lambda: made_by_a_timer()[:100], NAME, "it is damaged or truncated"),
        (lambda: flipped(made_by_a_timer(), 1000), NAME, "it is damaged or truncated"),
        (lambda: flipped(made_by_a_timer(), 1 << 20), NAME, "it is damaged or truncated"),
        (lambda: flipped(made_by_a_timer(), -2), NAME, "it is damaged or truncated"),
        (lambda: made_by_a_timer(STRANGER), NAME, "not encrypted for the cluster's key"),
        (lambda: made_by_a_timer(signer=timer_keys(backup_keys(STRANGER)[0]).signer_pem), NAME, "not signed with this key"),
        (made_by_a_timer, NAME.replace("48213", "99999"), "somebody has renamed it"),
        (made_by_a_timer, NAME.replace(".age", "_1.age"), "somebody has renamed it"),
        (lambda: made_by_a_timer().replace(b"48213", b"99999", 1), NAME.replace("48213", "99999"), "not signed with this key"),
    ],
    ids=["short", "long", "half a line", "manifest", "snapshot", "padding", "other keys", "forged", "newer", "series", "newer inside"],
)
async def test_a_damaged_forged_or_renamed_copy_of_a_timer_is_refused(content, name, why):
    with pytest.raises(BadBackup, match=why):
        await opened(content(), name=name)


def test_the_keys_of_the_timer_are_always_derived_in_the_same_way():
    keys = timer_keys(backup_keys(PKI)[0])
    assert (keys.passphrase[:16], keys.verifier_pem.splitlines()[2][:16]) == ("84cc4c115756eed7", "8GmzPUQPizZKi6g1")
