"""S3 stores that lack parts of Amazon's API, or demand more than others."""

import asyncio
import base64
import hashlib
import os
from dataclasses import replace

import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer

from backup_files import KEY, SNAPSHOT, database, records
from sealcluster.backup.archive import open_backup
from sealcluster.backup.store import PART, S3Backups, download
from sealcluster.core.errors import SealError, TransientError
from sealcluster.core.ports import BackupTarget

EMPTY = "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>"
TARGET = BackupTarget("http://store.test", "auto", "bucket", "demo/id", "key", "secret", (str(KEY.to_public()),))
NAME = "1800000000-48213-v1.34.4.age"


def error(status, code, message=""):
    return web.Response(status=status, text=f"<Error><Code>{code}</Code><Message>{message}</Message></Error>")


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


class Bucket:
    """Takes uploads in parts. With Object Lock it demands a checksum for each, and without it knows none."""

    def __init__(self, *, locked):
        self.locked, self.parts, self.objects = locked, {}, {}
        self.uploads = 0

    async def answer(self, request):
        body = await request.content.read()
        sums = {name.lower(): value for name, value in request.headers.items() if name.lower().startswith("x-amz-checksum-")}
        if sums and not self.locked:
            return error(501, "NotImplemented")
        if request.method == "PUT":
            if self.locked and sums != {"x-amz-checksum-sha256": base64.b64encode(hashlib.sha256(body).digest()).decode()}:
                demand = "Content-MD5 OR x-amz-checksum- HTTP header is required for Put Part requests with Object Lock parameters"
                return error(400, "InvalidRequest", demand)
            self.parts[int(request.query["partNumber"])] = body
            return web.Response(headers={"ETag": '"1"', **sums})
        if "uploads" in request.query:
            self.uploads += 1
            return web.Response(text=f"<InitiateMultipartUploadResult><UploadId>{self.uploads}</UploadId></InitiateMultipartUploadResult>")
        if request.method == "POST":
            self.objects[request.path] = b"".join(part for _, part in sorted(self.parts.items()))
            return web.Response(text='<CompleteMultipartUploadResult><ETag>"1"</ETag></CompleteMultipartUploadResult>')
        return web.Response(status=204)


@pytest.mark.parametrize("size", [100_000, 12 << 20, 5 * PART], ids=["one part", "three parts", "more than is kept for a second attempt"])
@pytest.mark.parametrize("locked", [True, False], ids=["Object Lock", "no checksums"])
async def test_a_backup_arrives_whole_whether_checksums_are_demanded_or_refused(tmp_path, locked, size):
    bucket = Bucket(locked=locked)
    async with RawTestServer(bucket.answer) as server:
        await through(server).save(TARGET, records(), SNAPSHOT, database(bytes(size)))
    (tmp_path / NAME).write_bytes(bucket.objects[f"/bucket/demo/id/{NAME}"])
    assert open_backup(tmp_path / NAME, [KEY]).manifest.files["etcd.db"].size == size


@pytest.mark.parametrize(
    ("part", "refusal"), [(1, (400, "InvalidArgument")), (5, (400, "MissingContentMD5"))], ids=["another cause", "its beginning is gone"]
)
async def test_an_upload_is_not_repeated_if_that_cannot_help(part, refusal):
    bucket = Bucket(locked=False)

    async def answer(request):
        if request.query.get("partNumber") != str(part):
            return await bucket.answer(request)
        await request.content.read()
        return error(*refusal)

    async with RawTestServer(answer) as server:
        with pytest.raises(TransientError, match=refusal[1]):
            await through(server).save(TARGET, records(), SNAPSHOT, database(bytes(5 * PART)))
    assert (bucket.uploads, bucket.objects) == (1, {})


async def deleting(names, refused, refusal):
    """Return the names that stay, and those that the store was asked to delete."""
    asked = []

    async def answer(request):
        asked.append(request.path.rpartition("/")[2])
        return error(*refusal) if asked[-1] in refused else web.Response(status=204)

    async with RawTestServer(answer) as server:
        return await through(server).delete(TARGET, names), asked


@pytest.mark.parametrize(
    "refusal",
    [
        (403, "RetentionPolicyNotMet"),
        (409, "ObjectLockedByBucketPolicy"),
        (409, "FileImmutable"),
        (403, "AccessDenied", "Access Denied because object protected by object lock."),
        (400, "InvalidRequest", "Object is WORM protected and cannot be overwritten"),
    ],
    ids=lambda refusal: refusal[1],
)
async def test_a_locked_backup_stays_and_the_others_are_deleted(refusal):
    assert await deleting(["a", "b", "c"], "b", refusal) == ({"b"}, ["a", "b", "c"])


async def test_a_long_lock_does_not_cost_a_request_for_each_backup():
    names = [str(number) for number in range(1000)]
    assert await deleting(names, names[2:], (409, "FileImmutable")) == (set(names[2:]), names[:12])


async def test_a_login_that_may_not_delete_is_a_failure():
    with pytest.raises(TransientError, match=r"403 Forbidden \(AccessDenied\)"):
        await deleting(["object-lock"], ["object-lock"], (403, "AccessDenied"))


@pytest.fixture
def downloaded(tmp_path, monkeypatch):
    """Downloads from a server that is the proxy too, with the four variables of the manual."""
    for name in [name for name in os.environ if name.startswith("AWS_") or name.lower().endswith("_proxy")]:
        monkeypatch.delenv(name)

    async def work(answer, url=f"s3://bucket/demo/id/{NAME}", endpoint="http://store.test", file=tmp_path / "backup.age"):
        async with RawTestServer(answer) as server:
            login = {"AWS_ENDPOINT_URL": endpoint, "AWS_REGION": "auto", "AWS_ACCESS_KEY_ID": "key", "AWS_SECRET_ACCESS_KEY": "secret"}
            for name, value in {**login, "HTTP_PROXY": f"http://127.0.0.1:{server.port}"}.items():
                monkeypatch.setenv(name, value)
            return await asyncio.to_thread(download, url, file), file.stat().st_size

    return work


def stored(content):
    return web.Response(body=content, headers={"ETag": '"1"', "Last-Modified": "Mon, 04 Jan 2027 06:00:00 GMT"})


@pytest.mark.parametrize("path", [f"demo/id/{NAME}", "demo"], ids=["a backup", "a folder"])
@pytest.mark.parametrize("refusal", [(403, "SecondLevelDomainForbidden"), (404, "NoSuchBucket")], ids=["it says so", "it does not say so"])
async def test_a_store_without_path_style_is_read_back(downloaded, refusal, path):
    async def answer(request):
        if request.host != "bucket.store.test":
            return error(*refusal)
        if request.path == f"/demo/id/{NAME}":
            return stored(b"a backup")
        entry = f"<Key>demo/id/{NAME}</Key><Size>8</Size><LastModified>2027-01-04T06:00:00Z</LastModified>"
        return web.Response(text=f"<ListBucketResult><Contents>{entry}</Contents></ListBucketResult>")

    assert await downloaded(answer, f"s3://bucket/{path}") == (f"s3://bucket/demo/id/{NAME}", 8)


@pytest.mark.parametrize(
    ("endpoint", "in_path", "in_host", "told"),
    [
        ("http://store.test", "SecondLevelDomainForbidden", "SignatureDoesNotMatch", "SignatureDoesNotMatch"),
        ("http://store.test", "SignatureDoesNotMatch", "NoSuchBucket", "SignatureDoesNotMatch"),
        ("http://127.0.0.1:1", "SecondLevelDomainForbidden", "", "SecondLevelDomainForbidden"),
    ],
    ids=["host style", "path style", "an address"],
)
async def test_a_failed_download_names_its_cause_and_what_the_command_reads(downloaded, endpoint, in_path, in_host, told):
    async def answer(request):
        return error(403, in_host if request.host.startswith("bucket.") else in_path)

    with pytest.raises(TransientError, match=told) as caught:
        await downloaded(answer, endpoint=endpoint)
    assert ("AWS_ENDPOINT_URL" in caught.value.remedy, "spec." in caught.value.remedy) == (True, False)


async def test_a_blank_object_is_not_downloaded_to_its_end(downloaded):
    async def answer(_request):
        return stored(bytes(4 * PART))

    assert (await downloaded(answer))[1] < 2 * PART


async def test_a_full_disk_is_not_blamed_on_the_store(downloaded, tmp_path):
    async def answer(_request):
        return stored(b"a backup")

    (tmp_path / "full").symlink_to("/dev/full")
    with pytest.raises(SealError, match="No space left on device"):
        await downloaded(answer, file=tmp_path / "full")
