"""Argo CD's network namespace: only port forwards lead out, and the host cannot reach ports inside."""

import http.server
import shutil
import socket
import subprocess
import sys
import threading

import pytest

from labkit.product import wait_for
from sealab.paths import SOURCE
from sealab.plane.ports import free_port
from sealab.plane.process import end, spawn

pytestmark = pytest.mark.lab

ELSEWHERE = "192.0.2.66"
"""An unused address. Only a port forward inside the namespace has it."""
FETCH = "import sys, urllib.request as r; print(r.urlopen(sys.argv[1], timeout=5).read().decode())"
LISTEN = "import socket, sys, time; s = socket.create_server(('', int(sys.argv[1]))); print('open', flush=True); time.sleep(600)"


class Hello(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"hello " * 100_000)

    def log_message(self, *_):
        return


@pytest.fixture
def outside():
    """Provides the ports of two web servers on the host's loopback interface."""
    servers = [http.server.ThreadingHTTPServer(("127.0.0.1", 0), Hello) for _ in range(2)]
    for server in servers:
        threading.Thread(target=server.serve_forever, daemon=True).start()
    yield [server.server_port for server in servers]
    for server in servers:
        server.shutdown()
        server.server_close()


@pytest.fixture
def inside(outside, tmp_path):
    """Provides an nsenter command for the namespace, which has port forwards to the first web server and to an unused address."""
    ready = tmp_path / "ready"
    forwards = [f"127.0.0.1:{outside[0]}", f"{ELSEWHERE}:{outside[0]}"]
    command = [sys.executable, "-m", "sealab.argocd.netns", str(ready), *forwards]
    namespace = spawn(command, tmp_path / "netns.log", tmp_path, {"PYTHONPATH": str(SOURCE)})
    try:
        wait_for("the port forwards", ready.exists, 20, every=0.05)
        yield [str(shutil.which("nsenter")), f"--net=/proc/{namespace.pid}/ns/net"]
    finally:
        end([namespace])


def fetch(inside, address):
    return subprocess.run(
        [*inside, sys.executable, "-c", FETCH, f"http://{address}/"], capture_output=True, text=True, timeout=30, check=False
    )


def test_only_port_forwards_reach_the_host(inside, outside):
    through = fetch(inside, f"127.0.0.1:{outside[0]}")
    assert through.stdout.count("hello") == 100_000, through.stderr
    assert "refused" in fetch(inside, f"127.0.0.1:{outside[1]}").stderr
    links = subprocess.run([*inside, "ip", "-brief", "link"], capture_output=True, text=True, check=True).stdout
    assert links.split()[0] == "lo"
    assert len(links.splitlines()) == 1


def test_a_port_forward_listens_even_if_its_target_does_not_answer(inside, outside):
    with socket.socket() as probe:
        probe.settimeout(0.2)
        assert probe.connect_ex((ELSEWHERE, outside[0])) != 0
    said = fetch(inside, f"{ELSEWHERE}:{outside[0]}").stderr
    assert "refused" not in said
    assert "unreachable" not in said


def test_the_host_cannot_reach_ports_inside(inside):
    port = free_port()
    with subprocess.Popen([*inside, sys.executable, "-c", LISTEN, str(port)], stdout=subprocess.PIPE, text=True) as listener:
        try:
            assert listener.stdout.readline() == "open\n"
            with socket.socket() as probe:
                assert probe.connect_ex(("127.0.0.1", port)) != 0
        finally:
            listener.kill()
