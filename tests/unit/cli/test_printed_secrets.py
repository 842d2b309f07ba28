"""A secret that the shell redirects into a file is for the file's owner alone."""

import asyncio
import errno
import io
import os
import stat
import subprocess
import sys
from contextlib import redirect_stdout

import pytest

from sealcluster.cli.commands.ui import serve
from sealcluster.cli.output.terminal import print_secret
from sealcluster.core.errors import TerminalError


def mode_of(file):
    return stat.S_IMODE(file.stat().st_mode)


def test_a_redirected_kubeconfig_is_private_whatever_the_umask_and_the_former_mode(cli):
    cli.machines("a")
    assert cli.run().code == 0
    admin, personal = cli.folder / "admin", cli.folder / "personal"
    personal.touch()
    personal.chmod(0o666)
    line = 'umask 022; "$0" -m sealcluster kubeconfig > admin'
    environment = {**os.environ, "HOME": str(cli.folder), "SEALCLUSTER_STATE": str(cli.state)}
    subprocess.run(
        ["sh", "-c", f"{line} && {line.replace('admin', 'personal')}", sys.executable], cwd=cli.folder, env=environment, check=True
    )
    assert admin.read_text() == personal.read_text() == (cli.state / "default/kubeconfig").read_text()
    assert (mode_of(admin), mode_of(personal)) == (0o600, 0o600)


async def test_the_redirected_address_of_the_live_page_is_private(tmp_path):
    with (file := tmp_path / "address").open("w") as stream, redirect_stdout(stream):
        file.chmod(0o644)
        page = asyncio.create_task(serve(None, 0, browser=False))
        while not (file.read_text() or page.done()):
            await asyncio.wait([page], timeout=0.01)
        page.cancel()
        await asyncio.wait([page])
    assert (file.read_text().startswith("http://127.0.0.1:"), mode_of(file)) == (True, 0o600)


@pytest.mark.parametrize("mode", [0o644, 0o640, 0o602, 0o600])
def test_the_file_is_private_before_its_first_byte(tmp_path, mode):
    file, modes = tmp_path / "file", []

    class Watched(io.FileIO):
        def write(self, data):
            modes.append(mode_of(file))
            return super().write(data)

    with io.TextIOWrapper(Watched(file, "w"), encoding="utf-8") as stream, redirect_stdout(stream):
        file.chmod(mode)
        print_secret("key \x1b[2J\n", "the key")
    assert (set(modes), file.read_text()) == ({0o600}, "key \x1b[2J\n")


def test_a_pipe_keeps_its_mode(tmp_path):
    os.mkfifo(pipe := tmp_path / "pipe")
    pipe.chmod(0o666)
    with io.TextIOWrapper(io.FileIO(pipe, "r+"), encoding="utf-8") as stream, redirect_stdout(stream):
        print_secret("key\n", "the key")
        assert os.read(stream.fileno(), 100) == b"key\n"
    assert mode_of(pipe) == 0o666


def test_a_file_of_another_user_gets_the_secret_only_if_it_is_private_already(tmp_path, monkeypatch):
    def refuse(*_arguments):
        raise PermissionError(errno.EPERM, "Operation not permitted")

    monkeypatch.setattr(os, "fchmod", refuse)
    with (file := tmp_path / "file").open("w") as stream, redirect_stdout(stream):
        file.chmod(0o644)
        with pytest.raises(TerminalError, match="writing the key: other users have access to the file"):
            print_secret("first\n", "the key")
        file.chmod(0o600)
        print_secret("second\n", "the key")
    assert file.read_text() == "second\n"
