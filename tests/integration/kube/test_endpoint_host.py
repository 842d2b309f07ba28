"""Who answers at the user's own name for the API, with real TLS on loopback."""

import asyncio
import socket
import ssl
from contextlib import asynccontextmanager, closing
from datetime import UTC, datetime, timedelta

import pytest

from sealcluster.core.cluster_facts import HostAnswer
from sealcluster.core.ports import PKI, ApiServer
from sealcluster.kube import endpoint_host
from sealcluster.kube.workload import KubeWorkloads
from sealcluster.pki.authority import create_authority
from sealcluster.pki.keys import KeyAlgorithm
from sealcluster.pki.leaf_certificates import LeafSpec
from sealcluster.pki.signing import create_client
from sealcluster.render.kubeconfig import admin_kubeconfig
from sealcluster.wiring import SystemClock

NAME, DOMAIN, DAY = "api.example", "apiserver.cluster.local", timedelta(days=1)
NOW = datetime.now(UTC)
OUR_CA, OTHER_CA = (create_authority("ca", "kubernetes", 9 * DAY, NOW - 5 * DAY, KeyAlgorithm.ECDSA_P256) for _ in range(2))


def certificate(ca=OUR_CA, name=DOMAIN, issued=NOW):
    return create_client(LeafSpec("apiserver", "ca", "kube-apiserver", (), ("server", "client"), (name,)), ca, DAY, issued)


@pytest.fixture(autouse=True)
def dns(monkeypatch):
    """Lets NAME lead to loopback, and no other name anywhere."""
    resolve = socket.getaddrinfo

    def only_ours(host, *more, **named):
        if host not in (NAME, "127.0.0.1"):
            raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")
        return resolve("127.0.0.1", *more, **named)

    monkeypatch.setattr(socket, "getaddrinfo", only_ours)


@asynccontextmanager
async def serving(leaf, folder, status=b"302 Found"):
    """Yields the port of a server with this certificate."""
    (folder / "server.pem").write_text(leaf.certificate + leaf.key.decode())
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(folder / "server.pem")

    async def answer(reader, writer):
        with closing(writer):
            await reader.readuntil(b"\r\n\r\n")
            writer.write(b"HTTP/1.1 %s\r\nLocation: https://elsewhere.example/\r\nContent-Length: 0\r\n\r\n" % status)

    async with await asyncio.start_server(answer, "127.0.0.1", 0, ssl=context) as server:
        yield server.sockets[0].getsockname()[1]


async def ask(host, port, **settings):
    login = certificate()
    text = admin_kubeconfig("demo", f"https://127.0.0.1:{port}", DOMAIN, OUR_CA.certificate_pem, login.certificate, login.key.decode())
    workloads = KubeWorkloads(lambda *_: text, SystemClock(), **settings)
    try:
        workload = workloads.open("t/demo", [ApiServer("m1", "127.0.0.1", port)], DOMAIN, PKI(*[("ca", "key")] * 4))
        return await workload.answer_at(host, port)
    finally:
        await workloads.close()


@pytest.mark.parametrize(
    ("host", "leaf", "expected"),
    [
        pytest.param(NAME, {}, HostAnswer.OURS, id="ours"),
        pytest.param(NAME, {"ca": OTHER_CA}, HostAnswer.FOREIGN, id="another CA"),
        pytest.param(NAME, {"ca": OTHER_CA, "issued": NOW - 3 * DAY}, HostAnswer.FOREIGN, id="another CA, expired"),
        pytest.param(NAME, {"name": NAME}, HostAnswer.FOREIGN, id="our CA, but no API server"),
        pytest.param(NAME, {"issued": NOW - 3 * DAY}, HostAnswer.SILENT, id="ours, expired"),
        pytest.param("unknown.example", {}, HostAnswer.UNRESOLVED, id="unknown name"),
    ],
)
async def test_only_a_certificate_that_clients_would_accept_counts(tmp_path, host, leaf, expected):
    async with serving(certificate(**leaf), tmp_path) as port:
        assert await ask(host, port, trusted=True) is expected


async def test_a_server_that_refuses_our_login_is_not_ours_although_the_records_name_its_ca(tmp_path):
    async with serving(certificate(), tmp_path, b"401 Unauthorized") as port:
        assert await ask(NAME, port, trusted=True) is HostAnswer.SILENT


@pytest.mark.parametrize("listens", [False, True], ids=["refuses", "hangs"])
async def test_a_load_balancer_without_backends_is_silent(monkeypatch, listens):
    monkeypatch.setattr(endpoint_host, "ANSWER_SECONDS", 0.2)
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        if listens:
            server.listen()
        assert await ask(NAME, server.getsockname()[1], trusted=True) is HostAnswer.SILENT


@pytest.mark.parametrize("host", [NAME, "127.0.0.1"])
async def test_a_tenant_cannot_name_the_operators_own_machine(host):
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.setblocking(False)
        assert await ask(host, server.getsockname()[1]) is HostAnswer.LOCAL
        with pytest.raises(BlockingIOError):
            server.accept()
