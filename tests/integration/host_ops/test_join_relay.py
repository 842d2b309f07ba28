"""While a worker joins, the API answers on it before its load balancer runs. The relay is systemd's real one, and the test plays the kubelet."""

import asyncio
import socket
from pathlib import Path

import pytest

from sealcluster.core.ops import KubeadmJoin, WriteHosts
from sshkit.ops import CONFIG, do, done
from sshkit.sandbox import wait_for

PROXY = "/lib/systemd/systemd-socket-proxyd"
BALANCER, RELAY, LEADER = "127.0.0.1", "127.0.0.2", "127.0.0.3"
NAME = "api.example"
COPY = "/var/lib/kubelet/pods/kube-proxy/etc-hosts"

pytestmark = [pytest.mark.privileged, pytest.mark.skipif(not Path(PROXY).exists(), reason="needs systemd's proxy: apt-get install systemd")]


@pytest.fixture
def api():
    with socket.create_server((LEADER, 0)) as server:
        server.settimeout(15)
        yield server


@pytest.fixture
def port(api):
    return api.getsockname()[1]


async def begin_join(m1, port, *, has_proxy=True, images=(), cni_config_last=False):
    """Returns the running join. Its kubeadm ends with the exit code that the test writes to /end."""
    for path in (PROXY, COPY):
        m1.file(path).parent.mkdir(parents=True)
    if has_proxy:
        m1.file(PROXY).symlink_to(PROXY)
    m1.box.tool("kubeadm", f"#!/bin/sh\ncd {m1.box.root}\ncp etc/hosts seen\nuntil [ -s end ]; do sleep 0.05; done\nexit $(cat end)\n")
    m1.box.tool("crictl", f'#!/bin/sh\n[ "$1" != pull ] || {{ echo "$2" >{m1.file("/pulled")}; exit 1; }}\n')
    await done(m1, WriteHosts(((LEADER, NAME),)))
    op = KubeadmJoin(CONFIG, "worker", own_api=(BALANCER, NAME, port), network_images=images, cni_config_last=cni_config_last)
    join = asyncio.create_task(do(m1, op))
    await asyncio.to_thread(wait_for, m1.file("/seen").exists, "kubeadm to start")
    m1.file(COPY).write_text(m1.file("/etc/hosts").read_text())
    return join


async def end_join(m1, join, code=0):
    m1.file("/end").write_text(str(code))
    assert (await join).rc == code


def addresses(m1, path="/etc/hosts"):
    return [line.split()[0] for line in m1.file(path).read_text().splitlines() if line.endswith(NAME)]


def to_relay(port):
    try:
        return socket.create_connection((RELAY, port), timeout=15)
    except ConnectionRefusedError:
        return None


async def test_the_first_connection_works_and_breaks_once_the_balancer_answers(m1, api, port):
    join = await begin_join(m1, port)
    assert addresses(m1) == [BALANCER, RELAY]
    with wait_for(lambda: to_relay(port), "the relay") as kubelet, api.accept()[0] as served:
        served.sendall(b"x")
        assert kubelet.recv(1) == b"x"
        with socket.create_server((BALANCER, port)):
            await end_join(m1, join)
        assert kubelet.recv(1) == b""
    assert addresses(m1, "/seen") == [LEADER]
    assert addresses(m1) == addresses(m1, COPY) == addresses(m1, "/var/lib/sealcluster/hosts/in/block") == [BALANCER]


async def test_without_a_balancer_the_host_and_its_pods_get_the_control_plane_host(m1, port):
    join = await begin_join(m1, port)
    await end_join(m1, join)
    assert addresses(m1) == addresses(m1, COPY) == [LEADER]
    assert to_relay(port) is None


async def test_a_failed_join_leaves_no_relay(m1, port):
    join = await begin_join(m1, port)
    wait_for(lambda: to_relay(port), "the relay").close()
    await end_join(m1, join, 3)
    assert to_relay(port) is None


async def test_neither_a_missing_proxy_nor_a_failed_pull_fails_the_join(m1, port):
    join = await begin_join(m1, port, has_proxy=False, images=("registry.example/agent:v1",))
    assert addresses(m1) == [BALANCER]
    wait_for(m1.file("/pulled").exists, "the pull to begin")
    with socket.create_server((BALANCER, port)):
        await end_join(m1, join)
    assert m1.file("/pulled").read_text() == "registry.example/agent:v1\n"


CURL = """#!/bin/sh
cd @ROOT@
case $* in
*'"$patch":"delete"'*/nodes/m1/status) echo removed >condition ;;
*AwaitingFlannel*/nodes/m1/status) echo '"AwaitingFlannel"' >condition; exit @CODE@ ;;
*/nodes/m1) cat condition ;;
*) exit 22 ;;
esac
"""


@pytest.mark.parametrize(
    ("reported", "left", "curl_code"),
    [('"FlannelIsUp"', '"FlannelIsUp"', 0), ('"AwaitingFlannel"', "removed", 0), (None, "removed", 0), (None, "removed", 28)],
)
async def test_pods_are_kept_away_until_flannel_runs_but_not_beyond_the_join(m1, port, reported, left, curl_code):
    def write(path, text="x"):
        m1.file(path).parent.mkdir(parents=True, exist_ok=True)
        m1.file(path).write_text(text)

    m1.box.tool("curl", CURL.replace("@ROOT@", str(m1.box.root)).replace("@CODE@", str(curl_code)))
    write("/condition", "")
    join = await begin_join(m1, port, images=("registry.example/flannel-io/flannel:v1",))
    write("/etc/kubernetes/kubelet.conf")
    write("/var/lib/kubelet/pki/kubelet-client-current.pem")
    wait_for(lambda: "AwaitingFlannel" in m1.file("/condition").read_text(), "the condition")
    if reported:
        write("/condition", reported)
        write("/run/flannel/subnet.env")
    with socket.create_server((BALANCER, port)):
        await end_join(m1, join)
    assert m1.file("/condition").read_text().strip() == left


async def test_the_join_does_not_wait_for_a_flannel_that_installs_its_configuration_last(m1, port):
    m1.box.tool("curl", f"#!/bin/sh\ntouch {m1.file('/asked')}\n")
    join = await begin_join(m1, port, images=("registry.example/flannel-io/flannel:v1",), cni_config_last=True)
    m1.file("/etc/kubernetes").mkdir(exist_ok=True)
    m1.file("/etc/kubernetes/kubelet.conf").touch()
    with socket.create_server((BALANCER, port)):
        await end_join(m1, join)
    assert not m1.file("/asked").exists()
