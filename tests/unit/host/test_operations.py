"""Operations on hosts: their input files and their secret values."""

import io
import tarfile
from dataclasses import field

import pytest

from sealcluster.core import ops
from sealcluster.core.ops import File, Inputs, checked_path, secrets_of
from sealcluster.host.operations import JobFiles, recipe


def members(archive):
    with tarfile.open(fileobj=io.BytesIO(archive)) as tar:
        return {m.name: m for m in tar}


def test_only_root_can_read_input_files():
    inputs = Inputs({"a": "b"}).put("run", "true\n").put_files((File("/etc/x", b"secret", 0o644),))
    assert {m.mode for m in members(JobFiles(inputs).tar()).values() if m.isfile()} == {0o600}


def test_only_the_owner_can_enter_directories():
    directories = [m for m in members(JobFiles(Inputs().put("in/a/b/c", b"")).tar()).values() if m.isdir()]
    assert [d.name for d in directories] == ["in", "in/a", "in/a/b"]
    assert {d.mode for d in directories} == {0o700}


def test_files_are_listed_with_mode_and_path():
    archive = JobFiles(Inputs().put_files((File("/etc/a b", b"1", 0o640), File("/etc/c", b"2")))).tar()
    with tarfile.open(fileobj=io.BytesIO(archive)) as tar:
        assert tar.extractfile("in/files.list").read() == b"0640 0 /etc/a b\n0600 1 /etc/c\n"


@pytest.mark.parametrize("path", ["", "a\nb", " a", "a ", "a\\b", "/etc/../x", ".."])
def test_unsupported_paths_are_refused(path):
    with pytest.raises(ValueError, match="writing a file"):
        checked_path(path)


def test_variables_with_secret_names_are_secret():
    op = ops.RunScript("/", "x", {"registryPassword": "swordfish", "registryPort": "5000", "API_TOKEN": "t0ken", "criData": "/var"})
    assert sorted(secrets_of(op)) == ["swordfish", "t0ken"]


def test_registry_password_and_its_hash_are_secret():
    assert secrets_of(ops.FetchParts("s", "r", (), "admin", "swordfish")) == ["swordfish"]
    assert secrets_of(ops.PrepareRegistry("/d", "/t", "/p", "admin:$2y$10$abc\n")) == ["$2y$10$abc\n"]


def test_tokens_in_a_kubeadm_configuration_are_secret():
    config = b'kind: JoinConfiguration\ndiscovery:\n  bootstrapToken:\n    token: abcdef.0123456789abcdef\n  tlsBootstrapToken: "x.y"\ncertificateKey: 00ff\n'
    assert secrets_of(ops.KubeadmJoin(config)) == ["abcdef.0123456789abcdef", "x.y", "00ff"]


def test_other_operations_have_no_secrets():
    assert secrets_of(ops.WriteHosts((("10.0.0.1", "a"),))) == []


def test_a_hidden_field_must_say_what_to_mask():
    class Login(ops.Op):
        password: str = field(repr=False)

    with pytest.raises(TypeError, match=r"Login.*password"):
        ops.operation(script="op_login", repeatable=True, secrets={}, unit="", destroys=None)(Login)
    assert "Login" not in [kind.__name__ for kind in ops.DECLARATIONS]


def test_a_value_that_is_no_word_names_its_operation():
    with pytest.raises(ValueError, match=r"^preparing the operation StartUnits: 'a b' is not a single word$"):
        recipe(ops.StartUnits(("a b",)))


def test_the_name_of_an_operation_does_not_reach_the_host():
    sent = recipe(ops.RunCommands("/work", ("true",)))
    assert sent.scripts[-1] == "op_guest"
    assert b"RunCommands" not in sent.inputs.tar()


def test_the_text_of_a_snapshot_schedule_stays_because_journals_hold_its_digest():
    schedule = ops.SnapshotSchedule("c", "m", 3600, 300, 10, "v1.34.4", 5)
    assert repr(schedule) == (
        "SnapshotSchedule(cluster_id='c', manager='m', interval=3600, tick=300, offset=10, "
        "version='v1.34.4', keep=5, spared=(), spared_until=0, reserve_mib=0, lead=0, offers_all=False)"
    )
