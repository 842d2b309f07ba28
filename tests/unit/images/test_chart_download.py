"""Finding a chart in an index, logging in, and the causes of failed downloads. All servers are on loopback."""

import asyncio
import errno
import json
import os
import socket
import tracemalloc
from urllib.parse import urlsplit

import aiohttp
import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer

from sealcluster.api import ClusterImage
from sealcluster.core.ports import PullAuth
from sealcluster.images.assembly.chart import chart_url, download_chart
from sealcluster.images.assembly.chart_index import Listed, choose_version, versions_in
from sealcluster.images.errors import ImageAuthFailed, ImageCorrupt, ImageNotFound, RegistryUnavailable
from sealcluster.images.mirror import Mirror
from sealcluster.images.registry.credentials import credentials_for_url
from sealcluster.images.settings import ImageSettings
from unit.images.builders import sha
from unit.images.test_built_in import opened

LOGIN = ("reader", "made-up")


@pytest.mark.parametrize(
    "index",
    [
        "entries: {other: [{version: 9, urls: [b]}], web: [null, {version: 2}, {version: 1.10, urls: [a], digest: null}]}",
        "entries: {other: [&all {urls: [a], version: 9}], web: [{version: 1.10, <<: *all}]}",
        "entries: {other: [{urls: &urls [a]}], web: [{dependencies: [{version: 3}], version: 1.10, urls: *urls}]}",
        json.dumps({"entries": {"web": [{"version": "1.10", "urls": ["a"], "description": "\N{FIRE}"}]}}, indent="\t"),
    ],
)
def test_an_index_is_read_in_all_its_forms(index):
    assert versions_in(index.encode(), "web", "index.yaml") == [Listed("1.10", "a", "")]


@pytest.mark.parametrize("index", [b"[" * 1000, b"entries: {web: [", b"\xff\xff", b"entries: []"], ids=["deep", "cut", "binary", "list"])
def test_a_broken_index_is_refused(index):
    with pytest.raises(ImageCorrupt, match=r"reading index\.yaml"):
        versions_in(index, "web", "index.yaml")


@pytest.mark.thorough
def test_reading_an_index_takes_less_memory_than_its_text():
    entry = "  - {version: 1.0.0, urls: [a.tgz], keywords: [a, b], description: A server that keeps data for other programs}\n"
    index = ("entries:\n" + "".join(f"  chart{number}:\n{entry * 30}" for number in range(200))).encode()
    tracemalloc.start()
    try:
        assert len(versions_in(index, "chart199", "index.yaml")) == 30
        assert tracemalloc.get_traced_memory()[1] / len(index) < 1
    finally:
        tracemalloc.stop()


@pytest.mark.parametrize(
    ("versions", "asked", "chosen"),
    [
        ("v1.2.3 1.2.3", "1.2.3", "1.2.3"),
        ("1.2.3+b 1.2.3", "v1.2.3", "1.2.3"),
        ("1.2.3-rc.1 v1.2.3+b v1.2.3+a", "1.2.3", "v1.2.3+b"),
        ("1.2.3+b 1.2.3+a", "1.2.3+a", "1.2.3+a"),
        ("1.2.3", "1.2", None),
    ],
)
def test_the_closest_version_is_chosen(versions, asked, chosen):
    entry = choose_version([Listed(version, "", "") for version in versions.split()], asked)
    assert (entry and entry.version) == chosen


def test_a_cluster_keeps_the_archive_that_it_has_recorded():
    listed = [Listed("1.2.3", "new", "aa"), Listed("v1.2.3", "old", "bb")]
    assert choose_version(listed, "1.2.3", "sha256:bb").url == "old"


@pytest.mark.parametrize(
    ("listed", "url"),
    [
        ("web-1+2.tgz", "https://a.example/stable/web-1+2.tgz"),
        ("../my files/web%2B.tgz?token=a#b", "https://a.example/my%20files/web%2B.tgz?token=a"),
        ("https://A.example:443/web.tgz", "https://a.example/web.tgz"),
        ("https://a.example:8443/web.tgz", "https://a.example:8443/web.tgz"),
        ("//user:password@b.example/web.tgz", "https://b.example/web.tgz"),
    ],
)
def test_the_url_of_a_chart_is_relative_to_its_index(listed, url):
    assert chart_url("https://a.example/stable/index.yaml", listed) == url


def test_a_login_is_for_a_server_however_that_is_spelled():
    assert credentials_for_url(PullAuth({"a.example": LOGIN}), "https://A.example:443/index.yaml") == LOGIN
    assert credentials_for_url(PullAuth({"a.example:443": LOGIN}), "https://a.example/index.yaml") == LOGIN
    assert credentials_for_url(PullAuth({"a.example": LOGIN}), "https://a.example:8443/index.yaml") is None


@pytest.mark.parametrize("ending", ["", ":v1.0.0+7", "@sha256:{digest}"])
async def test_an_index_may_name_a_chart_in_a_registry_in_any_way(upstream, mirrored, ending):
    upstream.add_oci_chart("registry.example/web", "v1.0.0_7", b"the chart")
    manifests = upstream.tagged["registry.example/web"]
    digest = sha(manifests["v1.0.0_7"][1])
    manifests[f"sha256:{digest}"] = manifests["v1.0.0_7"]
    upstream.add_chart("charts.example", "web", "v1.0.0+7", b"", urls=["oci://registry.example/web" + ending.format(digest=digest)])
    async with opened(mirrored) as service, service.build_context("web", PullAuth()) as build:
        assert await download_chart(build, "chart:https://charts.example/web:1.0.0") == b"the chart"


class Repository(RawTestServer):
    """Answers strangers and those with a login with the given statuses, and notes of each request whether it had a login."""

    def __init__(self, stranger=200, member=200, chart="/files/web.tgz", redirect=""):
        self.logins = []
        self.paths = []

        async def answer(request):
            self.logins.append("Authorization" in request.headers)
            self.paths.append(request.raw_path)
            status = member if self.logins[-1] else stranger
            if request.path.endswith("index.yaml"):
                return web.json_response({"entries": {"web": [{"version": "1.0.0", "urls": [chart]}]}}, status=status)
            return web.Response(status=302, headers={"Location": redirect}) if redirect else web.Response(text="the chart", status=status)

        super().__init__(answer)

    @property
    def url(self):
        return f"http://127.0.0.1:{self.port}"


async def download(folder, url, *other_urls, path="stable", **more):
    """Download the chart, with a login for the path of its repository."""
    hosts = [urlsplit(each).netloc for each in (url, *other_urls)]
    settings = ImageSettings(folder / "store", plain_http=frozenset(hosts), attempts=1, **more)
    async with opened(settings) as service, service.build_context("web", PullAuth({f"{hosts[0]}/{path}": LOGIN})) as build:
        return await download_chart(build, ClusterImage(name="web", ref=f"chart:{url}/{path}/web:1.0.0").ref)


async def test_the_login_goes_with_the_first_request_to_all_paths_of_the_server(tmp_path):
    async with Repository(stranger=404) as private:
        assert await download(tmp_path, private.url) == b"the chart"
    assert private.logins == [True, True]


async def test_a_repository_may_have_an_escaped_path_as_at_gitlab(tmp_path):
    path = "api/v4/projects/team%2Fshop/packages/helm/stable"
    async with Repository(stranger=404, chart="charts/web.tgz") as private:
        assert await download(tmp_path, private.url, path=path) == b"the chart"
    assert private.paths == [f"/{path}/index.yaml", f"/{path}/charts/web.tgz"]


@pytest.mark.parametrize("way", ["chart", "redirect"])
async def test_the_login_reaches_no_other_server(tmp_path, way):
    async with Repository() as other, Repository(stranger=404, **{way: f"{other.url}/stable/web.tgz"}) as private:
        assert await download(tmp_path, private.url, other.url) == b"the chart"
    assert other.logins == [False]


async def test_a_refused_login_is_an_error_only_if_the_repository_is_private(tmp_path):
    async with Repository(member=401) as public, Repository(member=401, stranger=404) as private:
        assert await download(tmp_path, public.url) == b"the chart"
        with pytest.raises(ImageAuthFailed, match="rejects the credentials"):
            await download(tmp_path, private.url)


async def test_a_realm_that_is_no_url_is_not_asked_for_a_token(tmp_path):
    async def refuse(_request):
        return web.Response(status=401, headers={"WWW-Authenticate": 'Bearer realm="charts"'})

    async with RawTestServer(refuse) as server:
        url = f"http://127.0.0.1:{server.port}"
        with pytest.raises(ImageAuthFailed, match="rejects the credentials"):
            await download(tmp_path, url, proxy=url)  # as the proxy, it keeps a request for any other host on loopback


@pytest.mark.parametrize(("status", "remedy"), [(429, "rate limit"), (503, "has a fault"), (407, "the proxy's URL")])
async def test_a_server_that_answers_is_not_called_unreachable(tmp_path, status, remedy):
    async with Repository(member=status) as repository:
        with pytest.raises(RegistryUnavailable, match=f"status {status}") as raised:
            await download(tmp_path, repository.url)
    assert remedy in str(raised.value.remedy)


@pytest.mark.parametrize(
    ("answer", "cause"),
    [(b"HTTP/1.1 403 No", "proxy refuses .* 403"), (b"HTTP/1.1 407 No", "proxy refuses .* 407"), (b"SSH-2.0", "not valid HTTP")],
)
async def test_the_refusal_of_a_proxy_is_named_without_its_password(tmp_path, answer, cause):
    async def refuse(reader, writer):
        await reader.readuntil(b"\r\n\r\n")
        writer.write(answer + b"\r\nContent-Length: 0\r\n\r\n")
        writer.close()

    async with await asyncio.start_server(refuse, "127.0.0.1", 0) as proxy:
        address = f"127.0.0.1:{proxy.sockets[0].getsockname()[1]}"
        with pytest.raises(RegistryUnavailable, match=cause) as raised:
            await download(tmp_path, f"https://{address}", proxy=f"http://staff:canary@{address}")
    assert "canary" not in raised.value.message + str(raised.value.remedy)


@pytest.mark.parametrize(
    ("status", "error", "cause"),
    [(401, ImageAuthFailed, "status 401"), (403, ImageAuthFailed, "status 403, .* firewall"), (404, ImageNotFound, "no such file")],
)
async def test_a_refusal_has_its_status(tmp_path, status, error, cause):
    async def refuse(_request):
        return web.Response(status=status)

    async with RawTestServer(refuse) as server:
        with pytest.raises(error, match=cause):
            await download(tmp_path, f"http://127.0.0.1:{server.port}")


async def test_a_name_that_cannot_be_resolved_is_named(tmp_path, monkeypatch):
    async def unknown(*_arguments, **_options):
        raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")

    monkeypatch.setattr(aiohttp.DefaultResolver, "resolve", unknown)
    with pytest.raises(RegistryUnavailable, match=r"the name mirror\.invalid cannot be resolved"):
        await download(tmp_path, "https://charts.invalid", mirror=Mirror.parse(["https://mirror.invalid"]))


async def test_a_server_that_is_down_is_said_to_refuse_the_connection(tmp_path):
    async with Repository() as stopped:
        url = stopped.url
    with pytest.raises(RegistryUnavailable, match=os.strerror(errno.ECONNREFUSED)):
        await download(tmp_path, url)


async def test_a_proxy_that_is_down_is_named(tmp_path):
    async with Repository() as stopped:
        url = stopped.url
    with pytest.raises(RegistryUnavailable, match=r"the proxy 127\.0\.0\.1:\d+ cannot be reached"):
        await download(tmp_path, url, proxy=url)
