"""Masking is for people: what is parsed stays as the host wrote it, even if the password is an ordinary word."""

import pytest

from sealcluster.cli.hosts.job_log_scripts import JOBS, LogFollower
from sealcluster.core.ops import GenerateCSRs, RunScript
from sealcluster.core.ports import Credentials, HostKeyPolicy, HostTarget
from sealcluster.host.adapter import SshHosts
from sealcluster.phases.certificates import parse_requests
from sshkit.inprocess import Server
from sshkit.machine import OURS, job
from sshkit.ops import ROOT, do


@pytest.fixture
async def login(m1, tmp_path):
    """Provides `login(password)`: the machine, as root with this password."""
    server = await Server(tmp_path / "passwords").start()
    hosts = SshHosts(layout=m1.box.layout)

    def port(password):
        server.passwords["root"] = password
        return hosts.host(HostTarget("m1", "127.0.0.1", server.port, Credentials(password=password), HostKeyPolicy(True)))

    yield port
    await hosts.close()
    await server.stop()


@pytest.mark.parametrize("password", ["admin", "server", "kube"])
async def test_certificate_requests_keep_their_names(kubeadm, login, password):
    result = await login(password).run(job(GenerateCSRs(ROOT, b"kind: InitConfiguration\n", ())), 1, OURS)
    assert set(parse_requests(result.output)) == {"admin.conf", "kubelet.conf", "apiserver", "etcd/server"}


async def test_a_full_disk_is_recognised_in_a_masked_log(m1, login):
    result = await login("space").run(job(m1.shell("echo No space left on device; exit 1")), 1, OURS)
    assert (result.log, result.disk_full) == ("No *** left on device", True)


async def test_followed_jobs_keep_their_names_and_their_logs_are_masked(m1, login):
    port, lines = login("kube"), []
    await port.run(job(m1.shell("echo kubelet"), "kubeadm-init"), 1, OURS)
    follower = LogFollower("=mark", lines.append, offsets={})
    for _ in range(2):
        await port.command(follower.next_script(str(m1.file(JOBS))), within=60, on_line=follower.read_line, data_mark=follower.mark)
        follower.finish()
    assert lines[1:] == ["kubeadm-init #1: ***let"]


async def test_colour_codes_are_dropped_before_masking(m1):
    text = m1.shell(r"printf '\033[1;31mERROR\033(B\033[m sword\033[0mfish\n'").text
    assert (await do(m1, RunScript("/work", text, {"registryPassword": "swordfish"}))).log == "ERROR ***"
