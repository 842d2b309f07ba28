"""With the keys of a real ssh-agent."""

import subprocess

import pytest

from sealcluster.core.errors import TerminalError
from sealcluster.core.ports import Credentials
from sshkit.logins import PRIVATE, USER, say, target

LOCKED = USER.export_private_key(passphrase="unknown").decode()


@pytest.mark.parametrize("file", [None, LOCKED], ids=["no key file", "a key file without its passphrase"])
async def test_the_agent_signs_and_an_empty_one_is_named(server, pool, ssh_agent, file):
    connection = pool.connection(target(server, Credentials(private_key=file, agent=ssh_agent)))
    with pytest.raises(TerminalError, match="asking ssh-agent for the key of host h1: it has no keys"):
        await say(connection)
    add_key(ssh_agent)
    assert (await say(connection)).stdout == b"hello\n"


async def test_an_agent_that_has_ended_does_not_keep_a_key_file_from_working(server, pool, tmp_path):
    credentials = Credentials(private_key=PRIVATE, agent=str(tmp_path / "gone"))
    assert (await say(pool.connection(target(server, credentials)))).stdout == b"hello\n"


def add_key(agent):
    subprocess.run(["ssh-add", "-q", "-"], input=PRIVATE.encode(), env={"SSH_AUTH_SOCK": agent, "PATH": "/usr/bin:/bin"}, check=True)
