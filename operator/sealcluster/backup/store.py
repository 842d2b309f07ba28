"""`core.ports.Backups`: the folders of clusters in S3 stores."""

from __future__ import annotations

import asyncio
import os
import re
from collections.abc import AsyncGenerator, AsyncIterator, Collection, Iterator, Sequence
from contextlib import aclosing, contextmanager, suppress
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO
from urllib.parse import urlsplit

import obstore
from obstore.exceptions import BaseError
from obstore.store import S3Store
from yarl import URL

from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import IN_INSECURE_SETTING, worded
from sealcluster.api.scalars import is_ip
from sealcluster.backup.archive import encrypted, has_header, parse_recipients
from sealcluster.core.errors import SealError, TerminalError, TransientError, invalid_spec
from sealcluster.core.etcd import backup_content
from sealcluster.core.facts import Backup, Snapshot
from sealcluster.core.ports import BackupTarget, Contents, Database, Records
from sealcluster.images.registry.addresses import is_listed, is_local_address
from sealcluster.pki.backup_signature import sign

if TYPE_CHECKING:
    from obstore import GetResult
    from obstore.store import ClientConfig, S3Config, S3Credential

PART = 5 << 20
"""Bytes per request of an upload: the least that S3 takes. It takes 10,000 parts at most, so a backup may have 50 GB."""
PARALLEL = 2
UPLOADS = 8
"""Backups that this process stores at the same time. Each needs three parts in memory."""
REQUEST = timedelta(seconds=45)
"""Longest time of one request."""
CONNECT = timedelta(seconds=10)
DOWNLOAD = timedelta(hours=12)
MOST_LOCKED = 10
"""Refused deletions after which the younger backups count as locked too. A lock ends by age, but a few backups may have a hold of their own."""
_UNTRUSTED = "the certificate of the server is not trusted"
_WANTS_VIRTUAL_HOST = re.compile(r"SecondLevelDomainForbidden|PathStyleDomainForbidden|VirtualHostDomainRequired")
_WANTS_CHECKSUM = re.compile(r"<(Code|Message)>[^<]*(Content-?MD5|x-amz-checksum)", re.IGNORECASE)
_IS_LOCKED = re.compile(r"<Code>(RetentionPolicyNotMet|FileImmutable|ObjectLocked\w*)<|<Message>[^<]*(by object lock|WORM protected)")
"""Amazon's S3 only hides a locked object that is deleted. Other stores refuse the deletion, each in its own words."""


@dataclass(frozen=True)
class _Remedies:
    """What to do about an error of a store. They name the place from which its settings come."""

    untrusted: str
    virtual_host: str
    other: str


_IN_SPEC = _Remedies(
    untrusted="name its CA certificate in spec.etcd.backup.caSecretRef",
    virtual_host="set spec.etcd.backup.addressingStyle: VirtualHost",
    other="check the store, and the endpoint and credentials for it",
)
_IN_ENVIRONMENT = _Remedies(
    untrusted="set SSL_CERT_FILE to a PEM file with its CA certificate",
    virtual_host="set AWS_ENDPOINT_URL to the store's host name, without the bucket",
    other="check the store, the URL, AWS_ENDPOINT_URL, AWS_REGION, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
)


class S3Backups:
    """Backups of all clusters.

    `trusted`: whoever chooses the endpoints may connect to this machine and without TLS. Tenants of an operator may not, except to the servers in
    `plain_http` (host:port). `proxy` is the URL of an HTTP proxy, `no_proxy` are the hosts to reach without it.
    """

    def __init__(self, *, trusted: bool, plain_http: Collection[str] = (), proxy: str = "", no_proxy: Sequence[str] = ()) -> None:
        self._trusted = trusted
        self._plain_http = frozenset(plain_http)
        self._client: ClientConfig = {"connect_timeout": CONNECT, "timeout": REQUEST}
        if proxy:
            self._client |= {"proxy_url": proxy, "proxy_excludes": ",".join(no_proxy)}
        self._uploads = asyncio.Semaphore(UPLOADS)

    async def list(self, target: BackupTarget) -> tuple[Backup, ...]:
        with _explained(f"listing backups in {target.url} at {target.endpoint}"):
            async with asyncio.timeout(REQUEST.total_seconds()):  # the list of a malicious server has no end
                batches = [batch async for batch in obstore.list(await self._open(target))]
        found = (
            backup_content.backup_of(meta["path"], meta["size"], meta["last_modified"].timestamp()) for batch in batches for meta in batch
        )
        return backup_content.newest_first(backup for backup in found if backup is not None)

    async def save(self, target: BackupTarget, records: Records, snapshot: Snapshot, database: Database) -> None:
        keys = parse_recipients(target.recipients)
        members = backup_content.members(records, snapshot, Contents(database.size, database.sha256), sign)
        name = backup_content.object_name(snapshot, records.series)
        async with self._uploads, aclosing(encrypted(members, database, snapshot.time, keys)) as blocks:
            with _explained(f"storing a backup in {target.url} at {target.endpoint}"):
                await self._upload(target, name, _Repeatable(blocks))

    async def _upload(self, target: BackupTarget, name: str, content: _Repeatable) -> None:
        """Upload without checksums, which some stores reject, and again with them if the bucket demands them, as one with Object Lock does."""

        async def attempt(config: S3Config) -> None:
            async with aclosing(content.from_start()) as blocks:
                await obstore.put_async(await self._open(target, config), name, blocks, chunk_size=PART, max_concurrency=PARALLEL)

        try:
            await attempt({})
        except BaseError as error:
            if not (_WANTS_CHECKSUM.search(str(error)) and content.has_start):
                raise
            await attempt({"checksum_algorithm": "SHA256"})

    async def delete(self, target: BackupTarget, names: Sequence[str]) -> frozenset[str]:
        with _explained(f"deleting backups in {target.url} at {target.endpoint}"):
            # This may be a command's last step. The library's own thread would abort a process that ends right after an asynchronous call.
            return await asyncio.to_thread(_delete_unlocked, await self._open(target), names)

    async def _open(self, target: BackupTarget, config: S3Config | None = None) -> S3Store:
        if not self._trusted and not is_listed(URL(target.endpoint), self._plain_http):
            await _check_endpoint(target)
        # The environment of this process may have credentials for something else, so they are always given.
        login: S3Credential = {
            "access_key_id": target.access_key,
            "secret_access_key": target.secret_key,
            "token": None,
            "expires_at": None,
        }
        client: ClientConfig = {**self._client, "allow_http": target.endpoint.startswith("http://")}
        if target.ca:
            client["root_certificate"] = target.ca
        return S3Store(
            target.bucket,
            prefix=target.folder,
            config={
                "endpoint": target.server,
                "region": target.region,
                "virtual_hosted_style_request": target.virtual_host,
                "disable_bulk_delete": True,  # Google's and Alibaba's stores lack it, and there are few backups to delete
                **(config or {}),
            },
            client_options=client,
            retry_config={"max_retries": 1, "retry_timeout": REQUEST},
            credential_provider=lambda: login,
        )


class _Repeatable:
    """Blocks that can be read again from their start, as long as no more were read than an upload has in memory anyway."""

    def __init__(self, blocks: AsyncIterator[bytes]) -> None:
        self._blocks = blocks
        self._start: list[bytes] = []
        self._size = 0

    @property
    def has_start(self) -> bool:
        """True if `from_start` may be called."""
        return self._size <= (PARALLEL + 1) * PART

    async def from_start(self) -> AsyncGenerator[bytes, None]:
        """Yield all blocks."""
        for block in self._start:
            yield block
        async for block in self._blocks:
            self._size += len(block)
            self._start = [*self._start, block] if self.has_start else []
            yield block


def _delete_unlocked(store: S3Store, names: Sequence[str]) -> frozenset[str]:
    """Delete these objects, which begin with the oldest, and return those that a lock keeps."""
    locked: list[str] = []
    for position, name in enumerate(names):
        if len(locked) == MOST_LOCKED:
            return frozenset([*locked, *names[position:]])
        try:
            obstore.delete(store, name)
        except BaseError as error:
            if not _IS_LOCKED.search(str(error)):
                raise
            locked.append(name)
    return frozenset(locked)


def download(url: str, target: Path) -> str:
    """Download a backup, or the newest one of the folder at this URL, and return its own URL.

    Server and credentials come from the environment variables that AWS' own tools use. The download ends early if the object does not begin
    like a backup: that much is enough for `open_backup` to refuse it.
    """
    with _explained(f"downloading {url}", _IN_ENVIRONMENT):
        name, answer = _get_in_any_style(url)
        blocks = iter(answer.stream(min_chunk_size=PART))
        start = bytes(next(blocks, b""))
        with _written(target) as file:
            file.write(start)
            if has_header(start):
                file.writelines(blocks)
    return f"s3://{urlsplit(url).netloc}/{name}"


@contextmanager
def _written(path: Path) -> Iterator[BinaryIO]:
    """Open a file for writing, so that a full disk is not blamed on the store."""
    try:
        with path.open("wb") as file:
            yield file
    except OSError as error:
        if not error.strerror:  # from the library
            raise
        remedy = "make room there, or use another state directory (--state)"
        raise TransientError(f"writing {path}: {error.strerror}", reason=Reason.BACKUP_FAILED, remedy=remedy) from error


def _get_in_any_style(url: str) -> tuple[str, GetResult]:
    """Return the path of a backup and its content. If the store refuses the bucket in the path, it is named in the host.

    The spec that tells which style the store wants is inside the backup, and not every store says so in its refusal.
    """
    bucket = urlsplit(url).netloc
    try:
        return _get(_from_environment(bucket, {}), url)
    except (BaseError, FileNotFoundError) as refusal:
        endpoint = URL(os.environ.get("AWS_ENDPOINT_URL", ""))
        has_name = endpoint.host is not None and not is_ip(endpoint.host)
        if not (has_name and re.match("[34]", _cause(refusal))):
            raise
        in_host: S3Config = {"endpoint": str(endpoint.with_host(f"{bucket}.{endpoint.host}")), "virtual_hosted_style_request": True}
        try:
            return _get(_from_environment(bucket, in_host), url)
        except (BaseError, FileNotFoundError):
            if _WANTS_VIRTUAL_HOST.search(_cause(refusal)):
                raise
            raise refusal from None


def _from_environment(bucket: str, config: S3Config) -> S3Store:
    return S3Store(
        bucket,
        config=config,
        client_options={"allow_http": True, "connect_timeout": CONNECT, "read_timeout": REQUEST, "timeout": DOWNLOAD},
        retry_config={"max_retries": 1, "retry_timeout": REQUEST},
    )


def _get(store: S3Store, url: str) -> tuple[str, GetResult]:
    path = urlsplit(url).path.strip("/")
    name = path if path.endswith(".age") else _newest(store, url, path)
    return name, obstore.get(store, name)


def _newest(store: S3Store, url: str, folder: str) -> str:
    """Path of the newest backup below a folder. Raises TerminalError if there is none, or if they are of several clusters."""
    found = [
        (backup.order, meta["path"])
        for batch in obstore.list(store, folder)
        for meta in batch
        if (backup := backup_content.backup_of(meta["path"].rpartition("/")[2], 0, 0.0))
    ]
    folders = sorted({path.rpartition("/")[0] for _, path in found})
    if len(folders) == 1:
        return max(found)[1]
    if folders:
        names = ", ".join(f"s3://{urlsplit(url).netloc}/{name}" for name in folders)
        raise invalid_spec(f"choosing a backup in {url}: there are several clusters", f"use one of {names}")
    raise invalid_spec(f"choosing a backup in {url}: there is none", "check the URL; in a bucket with versions, look for deleted ones")


async def _check_endpoint(target: BackupTarget) -> None:
    """Refuses endpoints through which a tenant could reach this machine or the cloud's metadata service.

    The library follows redirects and resolves names again. With TLS, neither leads to a server that has no certificate for that name.
    """
    host = urlsplit(target.server).hostname or ""
    if not target.endpoint.startswith("https://"):
        raise TerminalError(
            f"connecting to {target.endpoint}: it does not use TLS",
            reason=Reason.BACKUP_FAILED,
            remedy=worded("use https://, or allow plain HTTP for this host {}", IN_INSECURE_SETTING),
        )
    addresses = {host}
    with suppress(OSError):  # the connection fails in the same way, and tells more
        addresses |= {str(info[4][0]) for info in await asyncio.get_running_loop().getaddrinfo(host, None)}
    if any(map(is_local_address, addresses)):
        raise TerminalError(
            f"connecting to {target.endpoint}: it is an address of the operator's own machine",
            reason=Reason.BACKUP_FAILED,
            remedy="correct spec.etcd.backup.endpoint",
        )


@contextmanager
def _explained(doing: str, remedies: _Remedies = _IN_SPEC) -> Iterator[None]:
    """Turns errors of the store into ours."""
    try:
        yield
    except SealError:
        raise
    except BaseException as error:
        # The library panics if an endpoint is no URL. Some of its panics are no Exception.
        if not isinstance(error, Exception) and type(error).__name__ != "PanicException":
            raise
        cause = _cause(error)
        remedy = remedies.untrusted if cause == _UNTRUSTED else remedies.other
        if _WANTS_VIRTUAL_HOST.search(cause):
            remedy = remedies.virtual_host
        raise TransientError(f"{doing}: {cause}", reason=Reason.BACKUP_FAILED, remedy=remedy) from error


def _cause(error: BaseException) -> str:
    """What an error tells. Only status and code are quoted: the endpoint may be any server, whose answer is not for tenants."""
    text = str(error)
    status = re.search(r"status code: ([0-9]{3} [A-Za-z ]{1,40})", text)
    if status is not None:
        code = re.search(r"<Code>([A-Za-z0-9]{1,64})</Code>", text)
        return f"{status[1].strip()}{f' ({code[1]})' if code else ''}"
    if "kind: Timeout" in text or isinstance(error, TimeoutError):
        return "the server does not answer in time"
    if "certificate" in text.lower():
        return _UNTRUSTED
    return "the server cannot be reached"
