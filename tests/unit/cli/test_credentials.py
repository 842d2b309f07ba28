"""Credentials: their sources and precedence."""

import pytest
import yaml

from sealcluster.cli.input.credentials import from_options, merge
from sealcluster.cli.options import LoginOptions
from sealcluster.core.errors import TerminalError
from sealcluster.core.hosts.identity import Identity
from sealcluster.readers import user_text
from simulator.model.images import CNI, ROOTFS


def test_credentials_are_read_from_files_without_the_newline_of_passwords(tmp_path):
    for name in ("key", "pass", "sudo", "phrase", "known"):
        (tmp_path / name).write_text(f"{name}\n")
    login = LoginOptions(
        key=tmp_path / "key",
        password_file=tmp_path / "pass",
        become_password_file=tmp_path / "sudo",
        passphrase_file=tmp_path / "phrase",
        known_hosts=tmp_path / "known",
    )
    assert from_options(login) == {
        "ssh-privatekey": "key\n",
        "password": "pass",
        "become-password": "sudo",
        "passphrase": "phrase",
        "known_hosts": "known\n",
    }


def test_a_binary_key_file_is_refused(tmp_path):
    (tmp_path / "key").write_bytes(b"ELF\x02\x01\x00\x00")
    with pytest.raises(TerminalError, match="it is not a text file"):
        from_options(LoginOptions(key=tmp_path / "key"))


@pytest.mark.parametrize("option", ["key", "passphrase_file", "password_file", "become_password_file"])
def test_an_empty_secret_file_is_refused(tmp_path, option):
    (tmp_path / "empty").write_text("\n")
    with pytest.raises(TerminalError, match=rf"from {tmp_path}/empty: it is empty"):
        from_options(LoginOptions(**{option: tmp_path / "empty"}))


def test_only_one_option_can_read_standard_input(cli):
    cli.machines("m1")
    words = ["--masters", "10.0.0.11", "--password-file", "-", "--become-password-file", "-"]
    done = cli("run", "x", *words, stdin="secret\n")
    assert done.code == 2
    assert "reading the sudo password from standard input: it is empty\n  remedy: use standard input for one option only" in done.err


@pytest.mark.parametrize(
    "words", [("convert", "-f"), ("apply", "-f"), ("plan", "-f"), ("gen", "x", "--masters", "10.0.0.1", "--config-file")]
)
def test_a_binary_file_is_refused_by_name(cli, words):
    (cli.folder / "file").write_bytes(b"ELF\x02\x01\x00\x00")
    done = cli(*words, str(cli.folder / "file"))
    assert (done.code, done.err) == (2, f"sealcluster: reading {cli.folder}/file: it is not a text file: {user_text.CONVERT}\n")


@pytest.mark.parametrize(
    ("data", "stored", "given", "found"),
    [
        ({}, {"password": "a"}, {}, {"password": "a"}),
        (
            {"password": "b"},
            {"ssh-privatekey": "k", "passphrase": "p", "become-password": "s"},
            {},
            {"become-password": "s", "password": "b"},
        ),
        ({"ssh-privatekey": "k"}, {"password": "a"}, {}, {"ssh-privatekey": "k"}),
        ({"become-password": "s"}, {"password": "a"}, {}, {"password": "a", "become-password": "s"}),
        ({}, {"password": "a"}, {"password": "m"}, {"password": "m"}),
        ({"password": "t"}, {"password": "a"}, {"password": "m", "username": "u"}, {"password": "t", "username": "u"}),
    ],
)
def test_precedence_of_credentials(tmp_path, data, stored, given, found):
    assert merge(data, stored, given, tmp_path) == (found, "")


def test_the_default_key_is_used_without_other_credentials(tmp_path):
    (tmp_path / ".ssh").mkdir()
    assert merge({}, {}, {}, tmp_path) == ({}, "")
    first, second = tmp_path / ".ssh/id_ed25519", tmp_path / ".ssh/id_rsa"
    second.write_text("second")
    assert merge({}, {}, {}, tmp_path) == ({"ssh-privatekey": "second"}, str(second))
    first.write_text("first")
    note = Identity((str(first), str(second))).dumps()
    assert merge({}, {}, {}, tmp_path) == ({"ssh-privatekey": "first", "ssh-identity": note}, str(first))


def test_ask_password_prompts_for_the_password(cli):
    machines = cli.machines("a")
    machines["a"].login.password = "typed by hand"
    done = cli(
        "run",
        "registry.example/kubernetes:v1.34.4",
        "registry.example/cni:v1",
        "--masters",
        "10.0.0.11",
        "--ask-password",
        stdin="typed by hand\n",
    )
    assert done.code == 0, done.err
    assert "typed by hand" not in done.out + done.err


@pytest.fixture
def manifest(cli):
    """Writes a manifest for the machine `a` with these SSH settings. Returns its path, and that of a known_hosts file with the machine's key."""

    def write(**ssh):
        file, known = cli.folder / "manifest.yaml", cli.folder / "known"
        document = yaml.safe_load(cli("gen", ROOTFS, CNI, "--masters", "10.0.0.11").out)
        document["spec"]["ssh"] = ssh
        file.write_text(yaml.safe_dump(document))
        cli.environment.model.machine("a").change_host_key()
        known.write_text(f"10.0.0.11 {cli.environment.model.machine('a').host_key}\n")
        return str(file), str(known)

    return write


def test_login_options_serve_a_manifest_that_refers_to_no_secret(cli, manifest):
    cli.machines("a")
    file, known = manifest()
    done = cli("apply", "-f", file, "--password-file", str(cli.password), "--known-hosts", known)
    assert done.code == 0, done.err
    assert "nothing to do" in cli("apply", "-f", file).err  # later commands need none of the options
    assert cli("plan", "-f", file, "--exit-code").code == 0


@pytest.mark.parametrize("command", ["apply", "run"])
def test_known_hosts_go_to_the_secret_that_the_cluster_refers_to(cli, manifest, command):
    cli.machines("a")
    file, known = manifest(credentialsSecretRef={"name": "login"}, hostKeys={"policy": "Strict"})
    words = ["--password-file", str(cli.password)]
    refused = cli("apply", "-f", file, *words)
    assert "HostKeyUnknown" in cli("status").out, refused.err
    done = cli("apply", "-f", file, "--known-hosts", known) if command == "apply" else cli("run", ROOTFS, "--known-hosts", known)
    assert done.code == 0, done.err


def test_secrets_of_the_manifest_are_used(cli):
    cli.machines("a")
    file = cli.folder / "all.yaml"
    file.write_text(
        cli("gen", "registry.example/kubernetes:v1.34.4", "registry.example/cni:v1", "--masters", "10.0.0.11").out
        + "---\n{apiVersion: v1, kind: Secret, metadata: {name: cli}, data: {password: c2VjcmV0}}\n"
        + "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: more}, data: {a: b}}\n"
    )
    assert cli("apply", "-f", str(file)).code == 0
    assert (cli.state / "default/configmaps/more.json").read_text() == '{"a": "b"}'
    assert cli("status").code == 0
