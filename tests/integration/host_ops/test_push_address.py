"""The real registry with the recipe's configuration takes pushes only where the spec says. 127.0.0.2 stands for the host's address."""

import asyncio
import http.client
import os
import signal
import socket
from contextlib import closing
from types import SimpleNamespace

import pytest

from labkit.recipes import recipe_files
from labkit.registry_logins import basic
from sealab.gobuild import binary
from sealcluster.core import paths
from sealcluster.core.ops import File, WriteRegistryAccess
from sealcluster.render.gotemplate.template import render
from sealcluster.render.htpasswd import htpasswd
from sealcluster.rules.registry.registry_access import local_unit
from sshkit.jobs import until
from sshkit.ops import ROOT, do, done

SYSTEMCTL = """#!/bin/sh
# As in systemd, a drop-in counts from the next reload on.
cd {home} || exit
case $* in
daemon-reload) cat {root}/etc/systemd/system/registry.service.d/*.conf 2>/dev/null | sed -n 's/^Environment=//p' >loaded; exit ;;
*restart\\ registry.service)
	[ ! -e broken ] || exit 1
	[ ! -e pids ] || kill -KILL "$(tail -n 1 pids)"
	while grep -qsE ':{port:04X} [0-9A-F:]+ 0A' /proc/net/tcp /proc/net/tcp6; do sleep 0.05; done
	setsid env -i OTEL_TRACES_EXPORTER=none $(cat loaded) {registry} serve config.yml </dev/null >/dev/null 2>&1 {closed} &
	echo $! >>pids
	exit ;;
esac
cd - >/dev/null
"""


def push(address, port):
    """Returns the status with which the registry answers the beginning of an upload, or None if it refuses the connection."""
    with closing(http.client.HTTPConnection(address, port, timeout=60)) as connection:
        try:
            connection.request("POST", "/v2/own/blobs/uploads/", headers={"Authorization": f"Basic {basic('admin:secret')}"})
        except ConnectionRefusedError:
            return None
        return connection.getresponse().status


@pytest.fixture
async def registry(needs_binaries, m1, tmp_path):
    """It runs as the image has started it, on all addresses."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    values = {"registryData": f"{tmp_path}/data", "registryConfig": str(tmp_path), "registryDomain": "hub", "registryPort": str(port)}
    template = recipe_files("kubernetes")["etc/registry_config.yml.tmpl"]
    (tmp_path / "config.yml").write_text(render(template.read_text(), values, name=template.name))
    (tmp_path / "registry_htpasswd").write_text(htpasswd("admin", "secret"))
    (tmp_path / "loaded").touch()
    closed = " ".join(f"{number}>&-" for number in range(3, 10))
    ours = SYSTEMCTL.format(home=tmp_path, root=m1.box.root, port=port, registry=binary("registry"), closed=closed)
    m1.box.tool("systemctl", ours + (m1.box.bin / "systemctl").read_text())

    def write(*, is_local):
        files = (File(paths.REGISTRY_LOCAL, local_unit(port).encode()),) if is_local else ()
        return WriteRegistryAccess(files, () if is_local else (paths.REGISTRY_LOCAL,), ROOT, f"hub:{port}", "/etc/registry")

    def pids():
        return (tmp_path / "pids").read_text().split()

    process = await asyncio.create_subprocess_exec(m1.box.bin / "systemctl", "restart", "registry.service")
    assert await process.wait() == 0
    try:
        await until(lambda: push("127.0.0.2", port), "the registry listens")
        yield SimpleNamespace(
            write=write, pids=pids, broken=tmp_path / "broken", answers=lambda: [push(each, port) for each in ("127.0.0.1", "127.0.0.2")]
        )
    finally:
        os.kill(int(pids()[-1]), signal.SIGKILL)


async def test_it_restarts_once_for_each_change_of_its_address(m1, registry):
    for starts, (is_local, answers) in enumerate([(False, [202, 202]), (True, [202, None]), (False, [202, 202])], 1):
        for _ in range(2):
            await done(m1, registry.write(is_local=is_local))
            assert (registry.answers(), len(registry.pids())) == (answers, starts)
    assert not m1.file(paths.REGISTRY_LOCAL).parent.exists()


async def test_it_counts_as_local_until_it_has_restarted(m1, registry):
    await done(m1, registry.write(is_local=True))
    registry.broken.touch()
    assert "restarting registry.service" in (await do(m1, registry.write(is_local=False))).log
    assert paths.REGISTRY_LOCAL in (m1.box.state / "managed").read_text()
    registry.broken.unlink()
    await done(m1, registry.write(is_local=False))
    assert (registry.answers(), (m1.box.state / "managed").read_text()) == ([202, 202], "")
