"""Manifests, credentials and options as people type them."""

import base64
import json
import re
from datetime import timedelta

import asyncssh
import pytest
import typer.testing
import yaml
from gen_crds import crd

from sealcluster.api import InvalidSealCluster, duration
from sealcluster.cli.input.credentials import from_options
from sealcluster.cli.input.manifests import read_manifests
from sealcluster.cli.options import LoginOptions
from sealcluster.cli.state.records import Records
from sealcluster.core.errors import TerminalError
from sealcluster.core.ports import Credentials, HostKeyPolicy
from sealcluster.kube import secret_data
from sealcluster.ssh.host_keys import Trust, line_of
from sealcluster.ssh.login import login_options

from .test_pivot import PIVOT

IMAGE = "registry.example/kubernetes:v1.34.4"
MANIFEST = f"""apiVersion: sealcluster.io/v1alpha1
kind: SealCluster
metadata: {{name: demo}}
spec:
  images:
  - {{name: kubernetes, ref: "{IMAGE}"}}
  hosts:
  - {{name: m1, address: 10.0.0.11, roles: [control-plane]}}
"""
SECRET = "---\nkind: Secret\nmetadata: {name: login}\n"
KEY, OTHER_KEY = (asyncssh.generate_private_key("ssh-ed25519") for _ in range(2))


@pytest.fixture
def read(tmp_path):
    def read(text):
        (tmp_path / "cluster.yaml").write_text(text)
        return read_manifests(tmp_path / "cluster.yaml")

    return read


def generated(cli, *words):
    done = cli("gen", IMAGE, *words)
    assert done.code == 0, done.err
    return yaml.safe_load(done.out)["spec"], done.err


# --- manifests ---
def test_a_forgotten_dash_does_not_drop_a_host(read):
    hosts = "  - name: w1\n    address: 10.0.0.21\n    roles: [worker]\n    name: w2\n    address: 10.0.0.22\n"
    with pytest.raises(TerminalError, match="line 12: the key 'name' is already in line 9"):
        read(MANIFEST + hosts)


@pytest.mark.parametrize("command", [("validate", "-f"), ("convert", "-f"), ("gen", IMAGE, "--masters", "10.0.0.1", "--config-file")])
@pytest.mark.parametrize(
    ("text", "says"),
    [("[" * 300, "nested too deeply"), ("&a {a: *a}", "refers to itself"), ("#" * (5 << 20), "longer than 4 MiB")],
    ids=["deep", "circular", "long"],
)
def test_every_file_has_the_same_limits(cli, command, text, says):
    (cli.folder / "file").write_text(text)
    done = cli(*command, str(cli.folder / "file"))
    assert (done.code, says in done.err) == (2, True)


def test_secrets_and_config_maps_keep_their_values(read):
    wrapped = base64.encodebytes(b"x" * 80).decode().replace("\n", "\n    ")
    config_map = "---\nkind: ConfigMap\nmetadata: {name: c}\ndata: {version: 1.10, on: yes}\nbinaryData: {b: eA==}\n"
    found = read(f"{MANIFEST}{config_map}{SECRET}stringData: {{password: 012345}}\ndata:\n  key: |\n    {wrapped}")
    assert found.referenced == {
        ("ConfigMap", "c"): {"version": "1.10", "on": "yes", "b": "x"},
        ("Secret", "login"): {"password": "012345", "key": "x" * 80},
    }


@pytest.mark.parametrize(
    ("text", "says"),
    [
        (SECRET + "stringdata: {password: a}\n", "stringdata is not a field of a Secret"),
        (SECRET + "stringData: {password: [a]}\n", "stringData.password is no text"),
        (SECRET + "stringData: {a: b}\n" + SECRET + "stringData: {c: d}\n", "Secret login twice"),
    ],
)
def test_a_secret_that_would_lose_a_value_is_refused(read, text, says):
    with pytest.raises(TerminalError, match=says):
        read(MANIFEST + text)


def test_a_secret_without_a_name_is_pointed_out(read, capsys):
    assert read(MANIFEST + "---\nkind: Secret\n").referenced == {}
    assert "the Secret has no metadata.name" in capsys.readouterr().err


def test_a_list_from_kubectl_is_read(read):
    items = [{"kind": "Namespace"}, yaml.safe_load(MANIFEST), yaml.safe_load(SECRET + "data: {password: eA==}")]
    found = read(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}, indent="\t"))
    assert (found.cluster.name, found.referenced) == ("demo", {("Secret", "login"): {"password": "x"}})


def test_durations_of_go_are_read(read):
    spec = read(MANIFEST + "  rollout: {drain: {timeout: 1h30m}}\n  certificates: {caValidity: 876000h0m0s}\n").cluster.spec
    assert duration(spec.rollout.drain.timeout) == timedelta(minutes=90)
    assert duration(spec.certificates.ca_validity) == duration("100y")


@pytest.mark.parametrize(
    ("text", "says"),
    [
        (MANIFEST.replace("m1", "M1"), "spec.hosts[0].name: must consist of lower-case letters"),
        (MANIFEST.replace("[control-plane]", "control-plane"), "spec.hosts[0].roles: must be a list"),
        (MANIFEST.replace("registry.", "https://registry."), "spec.images[0].ref: must be an image such as"),
        (MANIFEST + "  ssh: {port: 022}", "spec.ssh.port: must be a whole number, without quotes or leading zeros"),
        (MANIFEST + "  ssh: root", "spec.ssh: must be a map"),
        (MANIFEST + "  env: [A=1]", "spec.env: must be a map"),
        (MANIFEST + "  certificates: {validity: 10 years}", "spec.certificates.validity: must be a duration such as"),
        (MANIFEST + "  rollout: {drain: {timeout: 90}}", "spec.rollout.drain.timeout: must be a duration such as"),
        (MANIFEST.replace("[control-plane]", "[Master]"), "spec.hosts[0].roles[0]: must be 'control-plane', 'worker' or 'registry'"),
        (MANIFEST + "  deletionPolicy: Delete", "spec.deletionPolicy: must be 'Retain' or 'Reset'"),
    ],
    ids=lambda value: value.partition(":")[0],
)
def test_a_slip_gets_a_sentence(read, text, says):
    with pytest.raises(InvalidSealCluster, match=re.escape(says)):
        read(text)


def test_every_pattern_of_the_spec_has_a_sentence():
    spec = crd()["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"]
    del spec["properties"]["images"]["items"]["properties"]["intermediateRefs"]  # too costly for a rule
    for owner in (spec, spec["properties"]["hosts"]["items"]):
        del owner["properties"]["ssh"]["properties"]["bastion"]["properties"]["via"]  # the same
    assert '"pattern":' not in json.dumps(spec), "the API server would quote it"
    sentences = set(re.findall(r'"rule": "self\.matches\(.*?\)", "message": "([^"]*)"', json.dumps(spec)))
    assert len(sentences) > 10
    assert [sentence for sentence in sentences if not sentence.startswith("must")] == []


# --- credentials ---
@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_credentials_saved_on_windows_are_the_same(tmp_path, encoding):
    texts = {
        "password_file": "pässword\n",
        "known_hosts": f"10.0.0.11 {line_of(KEY)}\n",
        "key": KEY.export_private_key().decode(),
    }
    for option, text in texts.items():
        (tmp_path / option).write_text(text, encoding=encoding, newline="\r\n")
    assert from_options(LoginOptions(**{option: tmp_path / option for option in texts})) == {
        "password": "pässword",
        "known_hosts": texts["known_hosts"],
        "ssh-privatekey": texts["key"],
    }


def test_a_secret_made_from_such_files_is_the_same():
    key = KEY.export_private_key().decode()
    data = {
        "password": "secret\r\n".encode("utf-8-sig"),
        "ssh-privatekey": key.replace("\n", "\r\n").encode("utf-8-sig"),
    }
    found = secret_data.credentials(data, "Secret a/b", "1")
    assert (found.password, found.private_key) == ("secret", key)


def test_a_password_has_one_line_and_its_spaces_are_pointed_out(tmp_path, capsys):
    login = LoginOptions(password_file=tmp_path / "password")
    login.password_file.write_text("secret \n")
    assert from_options(login) == {"password": "secret "}
    assert "the password begins or ends with a space" in capsys.readouterr().err
    login.password_file.write_text("root\nsecret\n")
    with pytest.raises(TerminalError, match="it has several lines"):
        from_options(login)


def test_an_empty_file_is_pointed_out(cli, capsys):
    (cli.folder / "empty").touch()
    from_options(LoginOptions(known_hosts=cli.folder / "empty"))
    assert "is empty, so no host key is known" in capsys.readouterr().err
    assert "empty is empty" in generated(cli, "--masters", "10.0.0.1", "--config-file", str(cli.folder / "empty"))[1]


def trust(text, pinned=None):
    return Trust.of(HostKeyPolicy(known_hosts=text, pinned=pinned, trust_on_first_use=True), "m1", "10.0.0.11", 22)


@pytest.mark.parametrize("before", ["\ufeff", "# joined\r\n\ufeff", "\u200b", "10.0.0.12 ssh-ed25519 cut\n"])
def test_nothing_hides_a_line_of_known_hosts(before):
    found = trust(f"{before}10.0.0.11 {line_of(KEY)}\r\n")
    assert (found.accepts(KEY.convert_to_public()), found.accepts(OTHER_KEY.convert_to_public())) == (True, False)


@pytest.mark.parametrize("line", ["10.0.0.11 {cut}", "m1, 10.0.0.11 {key}", "10.0.0.11:22 {key}", "@cert-authority 10.0.* {cut}"])
def test_a_host_whose_line_is_damaged_does_not_count_as_new(line):
    text = line.format(key=line_of(KEY), cut=line_of(KEY)[:-9])
    with pytest.raises(TerminalError, match="the line of this host cannot be read"):
        trust(text)
    assert not trust(text, pinned=line_of(KEY)).accepts(OTHER_KEY.convert_to_public())


@pytest.mark.parametrize(
    ("text", "says"),
    [(line_of(KEY), "it is a public key"), ("PuTTY-User-Key-File-3: ssh-ed25519\n", "PuTTYgen")],
    ids=["public", "PuTTY"],
)
def test_a_wrong_key_file_is_called_what_it_is(text, says):
    with pytest.raises(TerminalError, match=says):
        login_options("m1", Credentials(user="root", private_key=text))


# --- options ---
def test_address_options_can_be_repeated(cli):
    spec, _ = generated(cli, "--masters", "10.0.0.1", "--nodes", "10.0.0.3", "--masters", "10.0.0.2", "--nodes", "10.0.0.4")
    assert [(host["address"][-1], *host["roles"]) for host in spec["hosts"]] == [
        ("1", "control-plane"),
        ("2", "control-plane"),
        ("3", "worker"),
        ("4", "worker"),
    ]


@pytest.mark.parametrize("typed", ["10.0.0.1, 10.0.0.2", "10.0.0.1 10.0.0.2:22,10.0.0.3", "10.0.0.1 ,10.0.0.2-10.0.0.3"])
def test_an_address_after_a_space_is_no_image(cli, typed):
    done = cli("gen", IMAGE, "--masters", *typed.split())
    assert (done.code, "by commas, without spaces" in done.err) == (2, True)


def test_an_option_that_is_replaced_is_pointed_out(cli):
    spec, said = generated(cli, "--masters", "10.0.0.1", "-u", "a", "--user", "b", "-vv")
    assert (spec["ssh"]["user"], said) == (
        "b",
        "sealcluster: warning: --user is given 2 times, and only the last one counts\n",
    )


def test_a_variable_with_a_field_sets_that_field(cli):
    spec, said = generated(cli, "--masters", "10.0.0.1", "-e", "defaultVIP=10.9.9.9", "-e", "registryPort=5001")
    assert (spec["endpoint"], spec["registry"], said) == ({"vip": "10.9.9.9"}, {"port": 5001}, "")


def test_a_cluster_that_has_such_a_variable_stays_as_it_is(cli, read):
    stored = read(MANIFEST + "  env: {registryPort: '5001'}").cluster
    Records(cli.state, "demo").store_applied(stored)
    spec, said = generated(cli, "--name", "demo", "-e", "registryPort=5001")
    assert (spec["env"], spec["registry"]["port"]) == ({"registryPort": "5001"}, 5000)
    assert "registryPort in spec.env has no effect: spec.registry.port decides" in said


def test_a_value_with_commas_stays_whole_with_a_warning(cli):
    spec, said = generated(cli, "--masters", "10.0.0.1", "-e", "A=1,B=s3cret", "-e", "LIST=a,b")
    assert spec["env"] == {"A": "1,B=s3cret", "LIST": "a,b"}
    assert (said.count("warning"), "--env A:" in said, "s3cret" in said) == (1, True, False)


@pytest.mark.parametrize(
    ("typed", "says"),
    [
        ("add --nodes 10.0.0.2", "repeat `sealcluster run"),
        ("drain w1", "`maintenance: true`"),
        ("uninstall", "sealcluster delete NAME --reset"),
        ("reboot w1", "spec.rollout."),
        ("shutdown", "docs/shutdown.md"),
        ("approve", "what waits for an approval"),
        ("remove w1", "take them out of spec.hosts"),
        ("certs renew", "`sealcluster retry` renews"),
        ("gen --control-plane 10.0.0.1", "pass --masters"),
        ("upgrade --dry-run", "pass --check"),
        ("support -f a.tar.gz", "pass --file"),
        ("image bundle -f cluster.yaml", "pass --manifest"),
        ("reset", "sealcluster delete NAME --reset"),
        ("run image -p s3cret", "--password-file"),
        ("run image --passwd=s3cret", "--password-file"),
        ("join --nodes 10.0.0.2", "with the new addresses in --masters or --nodes"),
        ("gen a:v1 --workers 10.0.0.2", "pass --nodes"),
        ("-n clusters status", "put options after the command"),
        ("gen a:v1 --masters 10.0.0.1 -e A=1 B=s3cret", "repeat --env for each variable"),
        ("gen a:v1 --masters 10.0.0.1, node2", "'node2' stands where an image is expected"),
        ("gen a:v1 --masters 10.0.0.1:ssh", "(the port must be between 1 and 65535)"),
        ("delete --nodes 10.0.0.2", "take them out of spec.hosts"),
    ],
)
def test_the_words_of_sealos_say_what_to_type(cli, typed, says):
    done = cli(*typed.split())
    assert (done.code, says in done.err, "s3cret" in done.err) == (2, True, False)


@pytest.mark.parametrize(("typed", "same"), [("--version", "version"), ("help", "--help"), ("help run", "run --help")])
def test_other_spellings_of_version_and_help(cli, typed, same):
    assert cli(*typed.split()) == cli(*same.split())
    assert cli(*typed.split()).out


# --- commands ---
def test_validate_needs_no_connection_and_stores_nothing(cli):
    assert cli("validate", "-f", "-", stdin=MANIFEST).out == "demo is valid: 1 host\n"
    wrong = cli("validate", "-f", "-", stdin=MANIFEST + "  kubeadm: {cluster: {apiserver: {}}}")
    assert (wrong.code, "spec.kubeadm.cluster.apiserver: no such field" in wrong.err) == (2, True)
    dashed = cli("validate", "-f", "-", stdin=MANIFEST + "  kubeadm: {cluster: {apiServer: {extraArgs: {--v: 2}}}}")
    assert (dashed.code, "extraArgs.--v: must be written without the leading dashes" in dashed.err) == (2, True)
    assert (cli.environment.opened, cli.state.exists()) == (0, False)


def test_a_dry_run_is_the_plan(cli):
    machines = cli.machines("a")
    words = ("-f", "-", "--password-file", str(cli.password))
    manifest = MANIFEST + "  ssh: {hostKeys: {policy: TrustOnFirstUse}}"
    done = cli("apply", "--dry-run", *words, stdin=manifest)
    assert (done.code, done.out) == (0, cli("plan", *words, stdin=manifest).out)
    assert "claim" in done.out
    assert (machines["a"].owner, (cli.state / "demo").exists()) == (None, False)


def test_clusters_are_listed_here_and_in_a_management_cluster(cli):
    assert "there are no clusters" in cli("list").err
    cli.machines("a")
    assert cli.run().code == 0
    assert cli("list").out.splitlines()[1].split() == ["default", "1", "v1.34.4", "Ready"]
    assert cli("status", "-A").out == cli("list").out
    assert cli(*PIVOT).code == 0
    assert cli("list", "-n", "other").out == ""
    assert cli("status", "-A", program="kubectl-seal").out.splitlines()[1].split()[:3] == ["clusters", "default", "1"]


def test_exec_loses_no_host_and_takes_none_for_the_command(cli, read):
    manifest = MANIFEST + "  - {name: w1, address: 10.0.0.12, roles: [node]}\n  ssh: {credentialsSecretRef: {name: login}}"
    records = Records(cli.state, "demo")
    records.store_applied(read(manifest).cluster)
    cli.environment.run(records.management.put("Secret", "login", {"password": "secret"}))
    assert cli("exec", "--hosts", "m1", "--hosts", "w1", "--", "true").out.count("ran true") == 2
    refused = cli("exec", "--hosts", "m1,", "w1", "--", "true")
    assert (refused.code, refused.out) == (2, "")


def test_apply_also_names_a_host_that_was_never_set_up(cli, read):
    Records(cli.state, "demo").store_applied(read(MANIFEST + "  - {name: w1, address: 10.0.0.12, roles: [node]}").cluster)
    assert "w1 (10.0.0.12) will be removed from demo; nothing was set up" in cli("apply", "-f", "-", stdin=MANIFEST).err


@pytest.fixture
def without_worker(cli):
    """Creates a cluster with two workers. Returns one, and the arguments of an `apply` that removes it, which is no large removal."""
    worker = cli.machines("a", "b", "c")["b"]
    assert cli.run(nodes="10.0.0.12,10.0.0.13").code == 0
    manifest = yaml.safe_load((cli.state / "default/cluster.yaml").read_text())
    del manifest["spec"]["hosts"][1]
    (cli.folder / "less.yaml").write_text(yaml.safe_dump(manifest))
    return worker, ("apply", "-f", str(cli.folder / "less.yaml"))


def test_apply_names_the_host_that_a_script_removes(cli, without_worker):
    worker, words = without_worker
    done = cli(*words)
    assert done.err.startswith("sealcluster: default-w1 (10.0.0.12) will be drained, removed from default and cleaned\n")
    assert (done.code, worker.owner) == (0, None)


@pytest.mark.parametrize(
    ("more", "answer", "removed"),
    [
        ((), "\n", False),
        pytest.param((), "y\n", True, marks=pytest.mark.thorough),
        pytest.param(("--yes",), "", True, marks=pytest.mark.thorough),
    ],
)
def test_apply_asks_on_a_terminal(cli, without_worker, monkeypatch, more, answer, removed):
    worker, words = without_worker
    monkeypatch.setattr(typer.testing._NamedTextIOWrapper, "isatty", lambda stream: stream.name == "<stdin>", raising=False)
    done = cli(*words, *more, stdin=answer)
    assert ("Remove 1 host?" in done.err) == (not more)
    assert (done.code, worker.owner is None) == (0 if removed else 2, removed)
    assert len(Records(cli.state, "default").last_applied().spec.hosts) == (2 if removed else 3)
