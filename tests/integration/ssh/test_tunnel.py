"""An API server is reached through OpenSSH's server where the direct way fails. `sealcluster proxy` takes the same way."""

import asyncio
import base64
import getpass
import socket
import ssl
import subprocess
from functools import partial
from types import SimpleNamespace

import pytest
from aiohttp import web

from sealcluster.cli.hosts.api_proxy import ApiProxy
from sealcluster.core.errors import TransientError
from sealcluster.core.ports import PKI, ApiServer, Credentials, HostKeyPolicy, HostTarget, SshWay
from sealcluster.host.adapter import SshHosts
from sealcluster.kube import routes
from sealcluster.kube.workload import KubeWorkloads
from sealcluster.render.kubeconfig import admin_kubeconfig
from sealcluster.ssh.settings import SshSettings
from sealcluster.wiring import SystemClock
from sshkit.logins import eventually

INSIDE, OUTSIDE = "127.0.0.1", "127.0.0.2"
"""The API server listens on the first address. Nothing answers on the second, unless a test says so."""
NAME = "apiserver.cluster.local"
NO_PKI = PKI(("a", "b"), ("a", "b"), ("a", "b"), ("a", "b"), "x")
LARGE = base64.b64encode(bytes(range(256)) * 20_000)


@pytest.fixture
async def api(tmp_path):
    """Answers like an empty cluster, and closes each connection after one request."""
    certificate, key = tmp_path / "api.crt", tmp_path / "api.key"
    words = ["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=api", "-addext", f"subjectAltName=DNS:{NAME}"]
    await asyncio.to_thread(subprocess.run, [*words, "-out", certificate, "-keyout", key], check=True, capture_output=True)
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(certificate, key)

    async def answer(request):
        response = web.Response(body=LARGE if request.path == "/large" else b'{"metadata": {"resourceVersion": "1"}}')
        response.force_close()
        return response

    runner = web.ServerRunner(web.Server(answer))
    await runner.setup()
    site = web.TCPSite(runner, INSIDE, 0, ssl_context=tls)
    await site.start()
    kubeconfig = admin_kubeconfig("c", f"https://{INSIDE}", NAME, certificate.read_text(), certificate.read_text(), key.read_text())
    yield SimpleNamespace(port=runner.addresses[0][1], kubeconfig=kubeconfig, site=site, certificate=certificate)
    await eventually(lambda: not runner.server.connections)  # the clean-up does not wait for a TLS shutdown
    await runner.cleanup()


@pytest.fixture
async def hosts():
    made = SshHosts(SshSettings(idle=0.2))
    yield made
    await made.close()


def login(sshd):
    return HostTarget("m1", INSIDE, sshd.port, Credentials(getpass.getuser(), private_key=sshd.user_key), HostKeyPolicy(True))


@pytest.fixture
async def cluster(api, sshd, hosts):
    """Provides `cluster(address, …)`: the API with the first address as that of m1, and the second as the control plane's own."""
    workloads = KubeWorkloads(lambda *_: api.kubeconfig, SystemClock(), open_tunnel=hosts.tunnel)

    async def target():
        return login(sshd)

    def open_(*addresses):
        servers = [ApiServer(name, address, api.port, SshWay(target, INSIDE)) for name, address in zip(("m1", ""), addresses, strict=False)]
        return workloads.open("demo", servers, NAME, NO_PKI)

    yield open_
    await workloads.close()


async def test_a_server_that_answers_directly_costs_no_login(cluster, hosts, monkeypatch):
    monkeypatch.setattr(routes, "HEAD_START", 60.0)
    assert (await cluster(INSIDE).facts()).ready_control_plane == {"m1"}
    assert hosts.counters.connections == 0


async def test_a_closed_port_is_passed_also_after_the_ssh_connection_broke(cluster, sshd):
    assert await cluster(OUTSIDE).kubeadm_version() == ""
    sshd.cut()
    assert await cluster(OUTSIDE).kubeadm_version() == ""


async def test_a_silent_address_is_tried_once_even_if_the_server_goes_down(cluster, api):
    attempts = []
    async with await asyncio.start_server(lambda _, writer: attempts.append(writer), OUTSIDE, api.port):
        for _ in range(3):
            assert await cluster(OUTSIDE).kubeadm_version() == ""
        await api.site.stop()
        for _ in range(3):
            facts = await cluster(OUTSIDE).facts()
            assert (facts.reachable, facts.error) == (False, "")
        for writer in attempts:
            writer.close()
    assert len(attempts) == 1


async def test_another_machine_with_the_same_address_is_not_taken_for_the_server(cluster, api):
    async with await asyncio.start_server(lambda _, writer: writer.close(), OUTSIDE, api.port):
        assert await cluster(OUTSIDE).kubeadm_version() == ""


@pytest.mark.parametrize(("address", "serves"), [(INSIDE, False), (OUTSIDE, True)])
async def test_the_control_planes_own_address_is_tunnelled_only_together_with_the_hosts(cluster, address, serves):
    assert await cluster(address).kubeadm_version() == ""
    facts = await cluster(address, "127.0.0.3").facts()
    assert (facts.reachable, facts.address_serves) == (True, serves)


@pytest.mark.parametrize("sshd", ["AllowTcpForwarding no"], indirect=True)
async def test_a_host_that_forbids_forwarding_is_named_with_the_setting(cluster):
    with pytest.raises(TransientError):
        await cluster(OUTSIDE).kubeadm_version()
    error = (await cluster(OUTSIDE).facts()).error
    assert "through host m1: its SSH server does not forward connections; set `AllowTcpForwarding local`" in error


async def test_the_proxy_passes_a_host_that_fails_and_leaves_no_connection_open(api, sshd, hosts):
    asked = []

    async def down():
        asked.append("m0")
        return await hosts.tunnel(login(sshd), OUTSIDE, api.port)

    proxy = ApiProxy([("m0", down), ("m1", partial(hosts.tunnel, login(sshd), INSIDE, api.port))])
    tls = ssl.create_default_context(cafile=api.certificate)
    async with await asyncio.start_server(proxy.handle, INSIDE, 0) as server:
        for _ in range(2):
            reader, writer = await asyncio.open_connection(*server.sockets[0].getsockname(), ssl=tls, server_hostname=NAME)
            writer.write(b"GET /large HTTP/1.0\r\n\r\n")
            assert (await reader.read()).endswith(LARGE)
            writer.close()
    assert asked == ["m0"]
    await eventually(lambda: not sshd.sessions())


async def test_the_proxy_says_that_no_server_answers(api, sshd, hosts):
    with pytest.raises(TransientError, match="through host m1: connection refused"):
        await ApiProxy([("m1", partial(hosts.tunnel, login(sshd), OUTSIDE, api.port))]).connect()


async def test_a_tunnel_keeps_its_connection_from_being_closed_as_idle(sshd, hosts):
    with socket.create_server((INSIDE, 0)) as listener, await hosts.tunnel(login(sshd), *listener.getsockname()) as tunnel:
        await asyncio.sleep(0.6)  # three times the idle limit
        tunnel.sendall(b"still here")
        with listener.accept()[0] as accepted:
            assert await asyncio.to_thread(accepted.recv, 100) == b"still here"
