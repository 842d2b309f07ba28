"""A script runs as it was written, whatever the login shell is and whatever language sudo speaks."""

import asyncio
import functools
import shutil

import pytest

from labkit.tools import if_installed
from sealcluster.core.ports import Credentials
from sealcluster.ssh.command import Become, compose, quote
from sshkit.logins import PRIVATE, say, target

AWKWARD = "a\\\\b \\' !! !$ 100%s ä $HOME `id` \"\n\t\\\nend"
SHELLS = ["sh", "bash", *if_installed("dash", "zsh", "tcsh", "fish")]
OPS = Credentials(user="ops", private_key=PRIVATE)


@pytest.mark.parametrize("terminal", [False, True])
def test_the_command_line_has_nothing_that_tcsh_or_fish_read_otherwise(terminal):
    """Between single quotes, tcsh refuses line breaks and expands `!`, and fish reads a backslash before a backslash or a quote."""
    line = compose(Become(True, "x"), terminal=terminal).line
    assert line.isascii()
    assert [text for text in ("\n", "!", "\\\\", "\\'") if text in line] == []


@pytest.mark.parametrize("terminal", [False, True])
@pytest.mark.parametrize("shell", SHELLS)
async def test_a_script_arrives_unchanged(server, pool, monkeypatch, shell, terminal):
    start = functools.partial(asyncio.create_subprocess_shell, executable=shutil.which(shell))
    monkeypatch.setattr(asyncio, "create_subprocess_shell", start)
    server.sudo(tty=terminal)
    output = await say(pool.connection(target(server, OPS)), f'printf %s {quote(AWKWARD)} "$#"; cat', b"data")
    assert output.stdout.decode() == f"{AWKWARD}0data"


async def test_a_translated_sudo_that_needs_a_terminal(server, pool, monkeypatch):
    monkeypatch.delenv("LC_ALL", raising=False)
    server.sudo(tty=True)
    sudo, english = server.home / "sudo", 'echo "sudo: sorry, you must have a tty to run sudo"'
    assert english in sudo.read_text()
    sudo.write_text(sudo.read_text().replace(english, f'if [ "$LC_ALL" = C ]; then {english}; else echo "sudo: TTY nötig"; fi'))
    assert (await say(pool.connection(target(server, OPS)))).stdout == b"hello\n"
