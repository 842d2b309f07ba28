"""sealcluster rotate-encryption-key."""

import pytest

from sealcluster.cli.state.records import Records
from sealcluster.pki.encryption import encryption_keys, key_names

pytestmark = pytest.mark.scenarios


def keys(cli):
    return cli.environment.run(Records(cli.state, "default").management.load_pki()).encryption


def test_a_new_key_encrypts_and_the_former_one_still_reads(cli):
    cli.machines("a")
    assert cli.run(masters="10.0.0.11").code == 0
    (former,) = encryption_keys(keys(cli))
    for number in (2, 3):
        done = cli("rotate-encryption-key")
        assert done.code == 0, done.err
        assert key_names(keys(cli))[0] == f"key{number}"
        assert former in encryption_keys(keys(cli))
        assert len(set(encryption_keys(keys(cli)))) == number


def test_the_same_command_resumes_an_interrupted_rotation(cli):
    cli.machines("a")
    assert cli.run(masters="10.0.0.11").code == 0
    assert cli("rotate-encryption-key", "--timeout", "30s").code == 1
    done = cli("rotate-encryption-key")
    assert done.code == 0, done.err
    assert key_names(keys(cli)) == ("key2", "key1")
