"""S3 stores that lack parts of Amazon's API."""

from dataclasses import replace

import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer

from sealcluster.backup.store import S3Backups
from sealcluster.core.errors import TransientError
from sealcluster.core.ports import BackupTarget

EMPTY = "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>"
TARGET = BackupTarget("http://store.test", "auto", "bucket", "demo/id", "key", "secret")


def error(status, code):
    return web.Response(status=status, text=f"<Error><Code>{code}</Code></Error>")


def through(server):
    """The server is the proxy too, so that it gets the requests for every name."""
    return S3Backups(trusted=True, proxy=f"http://127.0.0.1:{server.port}")


async def test_backups_are_deleted_in_a_store_without_bulk_delete():
    deleted = []

    async def answer(request):
        if request.method != "DELETE":
            return error(400, "NotImplemented")
        deleted.append(request.path)
        return web.Response(status=204)

    async with RawTestServer(answer) as server:
        await through(server).delete(TARGET, ["a.tar.age", "b.tar.age"])
    assert sorted(deleted) == ["/bucket/demo/id/a.tar.age", "/bucket/demo/id/b.tar.age"]


async def test_a_store_without_path_style_names_the_field_and_then_works():
    async def answer(request):
        return web.Response(text=EMPTY) if request.host == "bucket.store.test" else error(403, "SecondLevelDomainForbidden")

    async with RawTestServer(answer) as server:
        with pytest.raises(TransientError) as caught:
            await through(server).list(TARGET)
        assert caught.value.remedy == "set spec.etcd.backup.addressingStyle: VirtualHost"
        assert await through(server).list(replace(TARGET, virtual_host=True)) == ()
