"""The adapter for BMCs, against a small server with the quirks of real ones, through OpenSSH, and against the emulator of sushy-tools."""

import asyncio
import base64
import getpass
import hashlib
import inspect
import os
import socket
import ssl
import subprocess
import sys
import traceback
from dataclasses import replace
from types import SimpleNamespace

import bcrypt
import pytest
from aiohttp import web

from loopback_only import loopback_only  # noqa: F401 - a fixture that applies by being imported
from sealab.plane.ports import free_port
from sealcluster.api.conditions import Reason
from sealcluster.bmc import connection
from sealcluster.bmc.redfish import RedfishBmcs
from sealcluster.controller.settings import Settings
from sealcluster.core.errors import LoginRefused, SealError, TerminalError, TransientError
from sealcluster.core.ports import Bastion, Credentials, HostKeyPolicy
from sealcluster.core.ports.power import BmcTarget, Power, System
from sealcluster.host.adapter import SshHosts
from sealcluster.images.settings import ImageSettings
from sealcluster.ssh.settings import SshSettings
from sealcluster.wiring import Adapters, read_certificates
from sshkit.logins import eventually
from sshkit.sshd import Sshd

HERE, PASSWORD = "127.0.0.1", "swördfish:1"
LOGIN = base64.b64encode(f"admin:{PASSWORD}".encode()).decode()
UUID, OTHER_UUID = "4C4C4544-0042-3510-8052-B4C04F4D3132", "27946b59-9e44-4fa7-8e91-f3527a1ef094"
ROOT, SYSTEMS, ONE, RESET = "/redfish/v1/", "/redfish/v1/Systems", "/redfish/v1/Systems/1", "/redfish/v1/Systems/1/Reset"
SYSTEM = System(ONE, UUID, "On")


def certificate(folder):
    crt, key = folder / "tls.crt", folder / "tls.key"
    words = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=bmc", "-addext", f"subjectAltName=IP:{HERE}"]
    subprocess.run([*words, "-out", crt, "-keyout", key], check=True, capture_output=True)
    fingerprint = hashlib.sha256(ssl.PEM_cert_to_DER_cert(crt.read_text())).hexdigest()
    return SimpleNamespace(crt=crt, key=key, pem=crt.read_text(), fingerprint=fingerprint)


@pytest.fixture(scope="module")
def tls(tmp_path_factory):
    return certificate(tmp_path_factory.mktemp("tls"))


class Fake:
    """A BMC. A page is a document, or a function that returns a response."""

    def __init__(self):
        self.action = {"target": RESET}
        self.system = {"UUID": UUID, "PowerState": "On", "Actions": {"#ComputerSystem.Reset": self.action}}
        self.pages = {
            ROOT: {"Systems": {"@odata.id": SYSTEMS}},
            SYSTEMS: {"Members": [{"@odata.id": ONE}]},
            ONE: self.system,
            RESET: lambda: web.Response(status=204),
        }
        self.requests, self.orders = [], []

    async def answer(self, request):
        self.requests.append(request)
        if request.headers.get("Authorization") != f"Basic {LOGIN}":
            return web.Response(status=401)
        if request.method == "POST":
            self.orders.append((await request.json())["ResetType"])
        page = self.pages[request.path]
        if inspect.iscoroutinefunction(page):
            return await page(request)
        return page() if callable(page) else web.json_response(page)


async def listen(handler, context=None):
    runner = web.ServerRunner(web.Server(handler, handler_cancellation=True))
    await runner.setup()
    await web.TCPSite(runner, HERE, 0, ssl_context=context).start()
    return runner


@pytest.fixture
async def fake(tls):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tls.crt, tls.key)
    made = Fake()
    made.context = context
    runner = await listen(made.answer, context)
    made.target = BmcTarget("m1", HERE, runner.addresses[0][1], "admin", PASSWORD, fingerprint=tls.fingerprint)
    yield made
    await eventually(lambda: not runner.server.connections)  # the clean-up does not wait for a TLS shutdown
    await runner.cleanup()


@pytest.fixture
async def hosts():
    made = SshHosts(SshSettings())
    yield made
    await made.close()


@pytest.fixture
def bmcs(hosts):
    return RedfishBmcs(hosts.tunnel, trusted=True)


@pytest.fixture
def bastion(needs_sshd, tmp_path, request):
    server = Sshd(tmp_path / "sshd", extra=getattr(request, "param", "")).start()
    yield Bastion(HERE, server.port, Credentials(getpass.getuser(), private_key=server.user_key), HostKeyPolicy(True))
    server.stop()


async def fails(call, kind, text):
    with pytest.raises(SealError) as caught:
        await call
    error = caught.value
    assert (type(error), error.reason, error.host) == (kind, Reason.BMC_UNAVAILABLE, "m1"), error
    assert text in error.message
    told = "".join(traceback.format_exception(error)) + str(error.remedy)
    assert PASSWORD not in told
    assert LOGIN not in told
    return error


def refusal(status, identifier, message="no"):
    return lambda: web.json_response({"error": {"@Message.ExtendedInfo": [{"MessageId": identifier, "Message": message}]}}, status=status)


def redirect(status, location):
    return lambda: web.Response(status=status, headers={"Location": location})


async def test_every_system_is_read_on_a_connection_of_its_own_and_without_a_proxy(bmcs, fake, monkeypatch):
    monkeypatch.setenv("https_proxy", f"http://{HERE}:{fake.target.port}")
    monkeypatch.setenv("no_proxy", "")
    fake.pages[SYSTEMS]["Members"] += [{"@odata.id": f"https://{HERE}:{fake.target.port}/2"}, {"@odata.id": "/3"}, {"@odata.id": ONE}]
    fake.pages |= {"/2": {"UUID": None, "PowerState": "PoweringOff"}, "/3": {"UUID": f"a\x1b{PASSWORD}", "PowerState": 1}}
    assert await bmcs.systems(fake.target) == (SYSTEM, System("/2", "", "PoweringOff"), System("/3", "a?***", ""))
    assert [request.headers["Connection"] for request in fake.requests] == ["close"] * 5


@pytest.mark.parametrize("jump", [False, pytest.param(True, marks=pytest.mark.sshd)])
async def test_no_request_is_sent_before_the_certificate_is_accepted(bmcs, fake, tls, tmp_path, request, jump):
    pinned = replace(fake.target, bastion=request.getfixturevalue("bastion") if jump else None)
    signed = replace(pinned, fingerprint="", ca=tls.pem)
    await fails(bmcs.systems(replace(pinned, fingerprint="0" * 64)), TerminalError, f"has the fingerprint {tls.fingerprint}")
    await fails(bmcs.systems(replace(signed, ca=certificate(tmp_path).pem)), TerminalError, "not trusted")
    await fails(bmcs.systems(replace(signed, address="localhost")), TerminalError, "not valid for 'localhost'")
    await fails(bmcs.systems(replace(signed, ca="nönsense")), TerminalError, "not a certificate")
    await fails(bmcs.systems(replace(signed, ca="")), TerminalError, "which certificate to trust")
    assert fake.requests == []
    assert await bmcs.systems(pinned) == await bmcs.systems(signed) == (SYSTEM,)
    await bmcs.switch(pinned, SYSTEM, Power.OFF)
    assert fake.orders == ["ForceOff"]


@pytest.mark.parametrize("bastion", ["AllowTcpForwarding no"], indirect=True)
async def test_a_jump_host_that_does_not_forward_is_not_bypassed(bmcs, fake, bastion):
    error = await fails(bmcs.systems(replace(fake.target, bastion=bastion)), TransientError, "does not forward")
    assert "AllowTcpForwarding" in str(error.remedy)
    assert fake.requests == []


async def test_a_refused_login_is_not_repeated_and_a_missing_right_is_terminal(bmcs, fake):
    await fails(bmcs.systems(replace(fake.target, password="wrong")), LoginRefused, "refused the login")
    assert len(fake.requests) == 1
    fake.pages[RESET] = refusal(403, "Base.1.0.InsufficientPrivilege")
    await fails(bmcs.switch(fake.target, SYSTEM, Power.OFF), TerminalError, "may not control the power: HTTP 403 (Base.1.0.Insufficient")


@pytest.mark.parametrize(("status", "kind"), [(401, LoginRefused), (403, TerminalError), (500, TransientError)])
async def test_the_bmcs_own_message_is_quoted_short_and_masked(bmcs, fake, status, kind):
    fake.pages[SYSTEMS] = refusal(status, "Base.1.4.OemLicenseNotPassed", f"{PASSWORD} needs a license" + "x" * 5000)
    error = await fails(bmcs.systems(fake.target), kind, "OemLicenseNotPassed: *** needs a license")
    assert len(error.message) < 500
    fake.pages[SYSTEMS] = lambda: web.json_response({"error": {"message": "without details"}}, status=status)
    await fails(bmcs.systems(fake.target), kind, f"HTTP {status} (without details)")


async def endless_refusal(request):
    await web.StreamResponse(status=401).prepare(request)
    await asyncio.Event().wait()


@pytest.mark.parametrize("page", [lambda: web.Response(status=401, body=b" " * (2 << 20)), endless_refusal])
async def test_a_refused_login_with_a_useless_explanation_is_still_a_refused_login(bmcs, fake, page, monkeypatch):
    monkeypatch.setattr("sealcluster.bmc.client.EXPLANATION_SECONDS", 0.2)
    fake.pages[SYSTEMS]["Members"].insert(0, {"@odata.id": "/2"})
    fake.pages["/2"] = page
    await fails(bmcs.systems(fake.target), LoginRefused, "refused the login")
    assert fake.requests[-1].path == "/2"


async def silence(_):
    await asyncio.Event().wait()


@pytest.mark.parametrize(
    ("page", "text"),
    [
        (refusal(503, "Base.1.0.InternalError"), "HTTP 503"),
        (refusal(403, "Base.1.0.InsufficientPrivilege"), "HTTP 403"),
        (lambda: web.Response(headers={"Long": "x" * 20000}), "not HTTP"),
        pytest.param(silence, "no answer in time", marks=pytest.mark.thorough),
    ],
)
async def test_an_unreadable_system_hides_no_other(hosts, fake, page, text):
    fake.pages[SYSTEMS]["Members"].insert(0, {"@odata.id": "/board"})
    fake.pages["/board"] = page
    board, host = await RedfishBmcs(hosts.tunnel, trusted=True, seconds=8).systems(fake.target)
    assert host == SYSTEM
    assert text in board.problem


async def test_a_bmc_without_any_readable_system_fails(bmcs, fake):
    fake.pages[SYSTEMS]["Members"].append({"@odata.id": "/board"})
    fake.pages["/board"] = fake.pages[ONE] = refusal(503, "Base.1.0.InternalError")
    await fails(bmcs.systems(fake.target), TransientError, "none of its systems can be read")


@pytest.mark.parametrize(("maker", "serial"), [("Dell Inc.", "7QX41B3"), ("Lenovo", "CN7016A"), (None, "CN7016A")])
async def test_the_serial_number_is_the_one_that_the_vendors_firmware_has(bmcs, fake, maker, serial):
    fake.system |= {"Manufacturer": maker, "SKU": "7QX41B3", "SerialNumber": "CN7016A"}
    assert await bmcs.systems(fake.target) == (replace(SYSTEM, serial=serial),)
    await fails(bmcs.switch(fake.target, replace(SYSTEM, serial="9ZZ41B3"), Power.OFF), TransientError, "a different machine")


@pytest.mark.parametrize("cipher", ["ECDHE-RSA-AES256-SHA", "AES256-GCM-SHA384", "AES256-SHA"])
async def test_old_ciphers_need_the_field_that_the_error_names(bmcs, fake, cipher, monkeypatch):
    def modern_context(target):
        """Debian's Python offers these ciphers by itself. The official build, which the operator's image has, does not."""
        context = tls_context(target)
        if not target.legacy_ciphers:
            context.set_ciphers("ECDH+AESGCM:ECDH+CHACHA20")
        return context

    tls_context = connection._tls_context
    if any(offered["name"] == cipher for offered in ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).get_ciphers()):
        monkeypatch.setattr(connection, "_tls_context", modern_context)
    fake.context.maximum_version = ssl.TLSVersion.TLSv1_2
    fake.context.set_ciphers(cipher)
    with pytest.raises(SealError, match="cipher in common") as caught:
        await bmcs.systems(fake.target)
    assert "legacyCiphers: true" in caught.value.remedy
    legacy = replace(fake.target, legacy_ciphers=True)
    await fails(bmcs.systems(replace(legacy, fingerprint="0" * 64)), TerminalError, "has the fingerprint")
    assert await bmcs.systems(legacy) == (SYSTEM,)


@pytest.mark.parametrize("link", ["https://localhost:{}/1", "//localhost:{}/1", "http://127.0.0.1:{}/1", "https://127.0.0.1:9{}/1"])
async def test_no_link_or_redirect_leads_to_another_origin(bmcs, fake, link):
    link = link.format(fake.target.port)
    fake.action["target"] = link
    await fails(bmcs.switch(fake.target, SYSTEM, Power.OFF), TransientError, "another server")
    for page in ({"Members": [{"@odata.id": link}]}, redirect(302, link)):
        fake.pages[SYSTEMS] = page
        await fails(bmcs.systems(fake.target), TransientError, "another server")
    assert {request.path for request in fake.requests} == {ONE, ROOT, SYSTEMS}


async def test_redirects_within_the_bmc_are_followed(bmcs, fake):
    for path in (SYSTEMS, RESET):
        fake.pages |= {f"{path}/": fake.pages[path], path: redirect(308, f"{path}/")}
    assert await bmcs.systems(fake.target) == (SYSTEM,)
    await bmcs.switch(fake.target, SYSTEM, Power.OFF)
    assert (fake.requests[-1].method, fake.requests[-1].path) == ("POST", f"{RESET}/")


@pytest.mark.parametrize(
    ("page", "text"),
    [
        (lambda: web.Response(text="<html>"), "not Redfish"),
        (lambda: web.Response(text="[" * 100_000), "not Redfish"),
        (lambda: web.Response(body=b" " * (2 << 20)), "longer than 1 MiB"),
        (lambda: web.Response(headers={"Long": PASSWORD * 2000}), "not HTTP"),
        (redirect(302, SYSTEMS), "redirects more than"),
        (refusal(503, "Base.1.0.ServiceTemporarilyUnavailable"), "HTTP 503 (Base.1.0.ServiceTemporarilyUnavailable: no)"),
        ({"Members": "1"}, "no members"),
        ({"Members": [1]}, "no usable link to a system"),
        ({"Members": [{"@odata.id": ONE}] * 33}, "more than 32 systems"),
    ],
)
async def test_a_useless_answer_is_explained(bmcs, fake, page, text):
    fake.pages[SYSTEMS] = page
    await fails(bmcs.systems(fake.target), TransientError, text)


@pytest.mark.parametrize(
    ("power", "allowed", "order"),
    [
        (Power.ON, None, "On"),
        (Power.ON, ["ForceOn", "On"], "On"),
        (Power.ON, ["ForceOn", "ForceOff"], "ForceOn"),
        (Power.OFF, None, "ForceOff"),
        (Power.OFF, ["PushPowerButton", "GracefulShutdown"], "ForceOff"),
    ],
)
async def test_only_orders_with_a_certain_result_are_sent(bmcs, fake, power, allowed, order):
    if allowed:
        fake.action["ResetType@Redfish.AllowableValues"] = allowed
    await bmcs.switch(fake.target, SYSTEM, power)
    assert fake.orders == [order]


@pytest.mark.parametrize("status", [400, 409])
async def test_a_refused_order_counts_only_if_the_state_is_another(bmcs, fake, status):
    fake.pages[RESET] = refusal(status, "IDRAC.2.9.SYS518", f"busy\n{PASSWORD} {LOGIN}" + "x" * 5000)
    await bmcs.switch(fake.target, SYSTEM, Power.ON)
    error = await fails(bmcs.switch(fake.target, SYSTEM, Power.OFF), TransientError, "SYS518: busy?*** ***")
    assert len(error.message) < 500
    fake.system["PowerState"] = "PoweringOff"
    await bmcs.switch(fake.target, SYSTEM, Power.OFF)
    await fails(bmcs.switch(fake.target, SYSTEM, Power.ON), TransientError, "not accepted On")


async def test_another_computer_in_the_same_place_is_not_switched(bmcs, fake):
    fake.system["UUID"] = OTHER_UUID
    await fails(bmcs.switch(fake.target, SYSTEM, Power.OFF), TransientError, "a different machine")
    assert fake.orders == []


async def test_a_closed_port_silence_and_plain_http_are_transient(bmcs, hosts, fake):
    with socket.socket() as server:
        server.bind((HERE, 0))
        target = replace(fake.target, port=server.getsockname()[1])
        await fails(bmcs.systems(target), TransientError, "no connection to port")
        server.listen()
        await fails(RedfishBmcs(hosts.tunnel, trusted=True, seconds=0.1).systems(target), TransientError, "no answer within 0.1 s")
    plain = await listen(fake.answer)
    await fails(bmcs.systems(replace(target, port=plain.addresses[0][1])), TransientError, "TLS handshake")
    await plain.cleanup()


async def test_only_the_command_line_reaches_local_addresses(fake, bastion, tmp_path, monkeypatch):
    resolve = socket.getaddrinfo
    monkeypatch.setattr(socket, "getaddrinfo", lambda _, *rest, **more: resolve(HERE, *rest, **more))
    operator = Adapters(Settings(store=tmp_path / "one", archives=tmp_path).for_images(read_certificates))
    command_line = Adapters(ImageSettings(tmp_path / "two"))
    targets = [replace(fake.target, address=address) for address in (HERE, "127.1", "localhost", "bmc.test")]
    for target in (*targets, replace(fake.target, bastion=bastion)):
        await fails(operator.bmcs.systems(target), TerminalError, "no local or link-local address")
    assert fake.requests == []
    assert await command_line.bmcs.systems(targets[-1]) == (SYSTEM,)
    await operator.close()
    await command_line.close()


@pytest.fixture
async def sushy(tls, tmp_path):
    """The real emulator with two systems. It carries out an order up to 11 s later, but announces it at once."""
    announced = []

    async def notice(request):
        system = await request.json()
        if pending := system.get("pending_power"):
            announced.append((system["uuid"], pending["power_state"]))
        return web.Response()

    listener, port = await listen(notice), free_port()
    (tmp_path / "users").write_text(f"admin:{bcrypt.hashpw(PASSWORD.encode(), bcrypt.gensalt(4)).decode()}\n")
    states = {UUID: "On", OTHER_UUID: "Off"}
    settings = {
        "SUSHY_EMULATOR_AUTH_FILE": str(tmp_path / "users"),
        "SUSHY_EMULATOR_STATE_DIR": str(tmp_path / "state"),
        "SUSHY_EMULATOR_FAKE_SYSTEMS": [{"uuid": u, "name": s, "power_state": s, "external_notifier": True} for u, s in states.items()],
        "EXTERNAL_NOTIFICATION_URL": f"http://{HERE}:{listener.addresses[0][1]}",
    }
    (tmp_path / "config").write_text("".join(f"{name} = {value!r}\n" for name, value in settings.items()))
    words = ["--fake", "-i", HERE, "-p", str(port), "--config", tmp_path / "config", "--ssl-certificate", tls.crt, "--ssl-key", tls.key]
    process = await asyncio.create_subprocess_exec(
        sys.executable, "-m", "sushy_tools.emulator.main", *words, stderr=subprocess.PIPE, env={**os.environ, "no_proxy": HERE}
    )
    try:
        await process.stderr.readuntil(b"Running on")
        yield SimpleNamespace(target=BmcTarget("m1", HERE, port, "admin", PASSWORD, ca=tls.pem), announced=announced)
    finally:
        process.kill()
        await process.communicate()
        await listener.cleanup()


async def test_the_emulator_of_sushy_tools_is_read_and_switched(bmcs, sushy):
    running, off = sorted(await bmcs.systems(sushy.target), key=lambda system: system.uuid != UUID)
    assert (running, off) == (System(f"{SYSTEMS}/{UUID}", UUID, "On"), System(f"{SYSTEMS}/{OTHER_UUID}", OTHER_UUID, "Off"))
    await bmcs.switch(sushy.target, running, Power.OFF)
    await bmcs.switch(sushy.target, off, Power.ON)
    assert sushy.announced == [(UUID, "Off"), (OTHER_UUID, "On")]
    await fails(bmcs.systems(replace(sushy.target, password="wrong")), LoginRefused, "refused the login")
