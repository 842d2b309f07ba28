"""A host keeps the parts of images, returns them on request, and has damaged ones replaced."""

import os

import pytest

from sealcluster.core.errors import TerminalError
from sealcluster.core.ops import CommitRegistry, InstallRootfs, KeepParts, ReplaceDamaged, RunCommands
from sealcluster.core.ports import FactsQuery
from sshkit.machine import OURS
from sshkit.ops import ROOT, blob, do, done, part

TREE = f"{ROOT}/registry"


async def stored(m1):
    return (await m1.port_.facts(FactsQuery())).parts


async def read(m1, digest, cluster_id=OURS.cluster_id):
    async with m1.port_.read_content(digest, TREE, cluster_id) as blocks:
        return None if blocks is None else b"".join([block async for block in blocks])


async def test_kept_parts_outlast_their_use_and_go_with_their_last_image(m1):
    shared, own, unkept = (part(m1, {name: b"x"}) for name in ("shared", "own", "unkept"))
    first, second = blob(m1, b"first description"), blob(m1, b"second description")
    await done(m1, KeepParts(((first, (shared, own)),), (first,)))
    await done(m1, CommitRegistry(TREE, (), (), (own,), "sealcluster/parts"))
    await done(m1, CommitRegistry(TREE, (), (), (shared,), "sealcluster/parts"))
    await done(m1, InstallRootfs(ROOT, (shared, own)))
    await done(m1, RunCommands("/work", ("true",), {}, (own, unkept)))
    await done(m1, KeepParts(((second, (shared,)),), (first, second)))
    assert await stored(m1) == {first, second, shared, own}
    await done(m1, KeepParts(((second, (shared,)),), (second,)))
    assert await stored(m1) == {second, shared}


@pytest.mark.parametrize("terminal", [False, True], ids=["pipe", "terminal of sudo"])
async def test_content_is_read_from_the_store_and_from_the_registry(m1, terminal):
    content = os.urandom(3 << 20)
    in_store, in_tree = blob(m1, content), blob(m1, b"layer\n\r\n")
    await done(m1, CommitRegistry(TREE, (in_tree,), ()))
    m1.port_._connection._terminal = terminal
    assert (await read(m1, in_store), await read(m1, in_tree), await read(m1, "0" * 64)) == (content, b"layer\n\r\n", None)
    with pytest.raises(TerminalError, match="belongs to"):
        await read(m1, in_store, "another")


async def test_damaged_content_is_replaced_in_the_store_and_in_the_registry(m1):
    layer, offered = blob(m1, b"layer"), blob(m1, b"part")
    await done(m1, KeepParts(((offered, ()),), (offered,)))
    await done(m1, CommitRegistry(TREE, (layer,), (), (offered,), "sealcluster/parts"))
    files = [m1.file(TREE) / f"docker/registry/v2/blobs/sha256/{digest[:2]}/{digest}/data" for digest in (layer, offered)]
    for file in files:
        file.write_bytes(b"damaged")
    op = ReplaceDamaged(TREE, (layer, offered))
    await done(m1, op)
    assert await stored(m1) == set()
    assert [blob(m1, b"layer"), blob(m1, b"part")] == [layer, offered]
    await done(m1, op)
    assert [file.read_bytes() for file in files] == [b"layer", b"part"]
    assert await stored(m1) == {offered}


async def test_a_kept_part_that_cannot_be_unpacked_because_it_is_damaged_is_missing_afterwards(m1):
    digest = part(m1, {"file": b"x"})
    await done(m1, KeepParts(((digest, ()),), (digest,)))
    await done(m1, InstallRootfs(ROOT, (digest,)))
    m1.file(f"/var/lib/sealcluster/store/{digest}").write_bytes(b"damaged")
    result = await do(m1, RunCommands("/work", ("true",), {}, (digest,)))
    assert "it was damaged in the store" in result.log
    assert await m1.port_.missing([digest], "") == {digest}
