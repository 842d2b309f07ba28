"""`support` writes one archive for a bug report, without any secret."""

import base64
import json
import re
import stat
import tarfile

import pytest
import yaml

from sealcluster.core import evidence
from sealcluster.kube.client import KubeClient
from sealcluster.kube.resources import SEALCLUSTERS
from simulator import add_ons, echoes, specs
from simulator.model import helm
from simulator.model.execution import Failed
from simulator.model.images import CNI, ROOTFS

DOCKER = {"auths": {"registry.example": {"auth": base64.b64encode(b"me:c4nary-pull").decode()}}}
PLACES = [
    "login",
    "env",
    "host-env",
    "image-env",
    "arg",
    "config",
    "stored-config",
    "configmap",
    "flag",
    "listed-flag",
    "variable",
    "pull",
    "mirror",
    "proxy",
]


def manifest(cli):
    found = yaml.safe_load(cli("gen", ROOTFS, CNI, "--masters", "10.0.0.11").out)
    found["metadata"]["annotations"] = {"kubectl.kubernetes.io/last-applied-configuration": "c4nary-annotation"}
    spec = found["spec"]
    spec["env"] = {"A": "c4nary-env", "QUOTED": "'c4nary-quoted' \"\t"}
    spec["hosts"][0]["env"] = {"B": "c4nary-host-env"}
    spec["images"][1] |= {"env": {"C": "c4nary-image-env"}}
    spec["configs"] = [{"path": "etc/a", "data": "user: me\npassword: c4nary-config\nlogin --token c4nary-arg"}]
    server = {"extraArgs": {"oidc-client-secret": "c4nary-flag"}, "extraEnvs": [{"name": "D", "value": "c4nary-variable"}]}
    spec["kubeadm"] = {"cluster": {"apiServer": server, "scheduler": {"extraArgs": [{"name": "x", "value": "c4nary-listed-flag"}]}}}
    return found


def archive(cli, *words, **more):
    file = cli.folder / "support.tar.gz"
    file.unlink(missing_ok=True)
    done = cli("support", *words, "--file", str(file), **more)
    assert (done.code, done.out) == (0, f"{file}\n"), done.err
    assert stat.S_IMODE(file.stat().st_mode) == 0o600
    with tarfile.open(file) as packed:
        return {entry.name.partition("/")[2]: packed.extractfile(entry).read().decode() for entry in packed}


def test_no_secret_is_in_the_archive_even_if_a_script_has_printed_it(cli):
    cli.machines("a")["a"].login.password = "c4nary-login"
    cli.password.write_text("c4nary-login")
    others = [
        {"kind": "Secret", "metadata": {"name": "pull"}, "stringData": {".dockerconfigjson": json.dumps(DOCKER)}},
        {"kind": "Secret", "metadata": {"name": "config"}, "stringData": {"a": "a: 1\napi_key = 'c4nary-stored-config'"}},
        {"kind": "ConfigMap", "metadata": {"name": "task"}, "data": {"a": "set -x\nTOKEN=c4nary-configmap"}},
    ]
    options = ("--password-file", str(cli.password), "--mirror", "http://me:c4nary-mirror@127.0.0.1:9")
    done = cli("apply", "-f", "-", *options, stdin=yaml.safe_dump_all([manifest(cli), *others]))
    assert done.code == 0, done.err
    folder = cli.state / "default"
    keys = [(folder / "pki" / name).read_text() for name in ("ca.key", "sa.key", "registry-password")]
    keys += re.findall(r"secret: (\S+)", (folder / "pki/encryption.yaml").read_text())
    printed = "\n".join(["it failed", *(f"got c4nary-{place}." for place in PLACES), base64.b64encode(b"c4nary-login").decode(), *keys])
    (folder / "evidence.json").write_text(evidence.dumps([evidence.Evidence("p", "s", "r", "m", 0.0, output=printed)]))
    with (cli.state / ".log").open("a") as log:
        log.write(printed)
    cli("run", ROOTFS, "--name", "other", "--masters", "10.0.0.99", "--password-file", "-", "--timeout", "1s", stdin="another")

    for name in ("other", "default"):  # they share the log
        files = archive(cli, name, env={"HTTPS_PROXY": "http://me:c4nary-proxy@127.0.0.1:9"})
        text = "\n".join(files.values())
        assert re.findall(r"c4nary[-\w]*|YzRuYXJ5", text) == []
        assert [key for key in keys if max(key.splitlines(), key=len) in text] == []
    assert len(keys) == 4
    assert set(files) == {
        "cluster.yaml",
        "log.txt",
        *(f"{n}.json" for n in ["evidence", "preflight", "settings", "state", "status", "version"]),
    }
    assert yaml.safe_load(files["cluster.yaml"])["spec"]["env"] == {"A": "***", "QUOTED": "***"}
    assert json.loads(files["state.json"])["inventory"]["default-m1"]["address"] == "10.0.0.11"
    assert json.loads(files["evidence.json"])["entries"][0]["output"].startswith("it failed\ngot ***.")
    assert "phase=claim" in files["log.txt"]


def test_no_canary_that_programs_quote_is_on_the_terminal_in_the_records_or_in_the_archive(cli, monkeypatch):
    def refuse(*_arguments):
        raise Failed(1, "Error: cannot parse the template")

    connections = type(cli.environment.connect(cli.state, None))
    echo, ports = echoes.Echo(), connections.ports
    monkeypatch.setattr(connections, "ports", lambda *arguments: echo.ports(ports(*arguments)))
    monkeypatch.setattr(helm, "_rendered", refuse)
    for machine in cli.machines("m1", "w1").values():
        machine.login.password = echoes.WORDS["password"]
        machine.change_host_key()  # the spec has a known_hosts, which is matched with real keys
    add_ons.push(cli.environment)
    cli.environment.images.failing = 1
    document = yaml.safe_load(cli("gen", ROOTFS, CNI, "--masters", "10.0.0.11").out) | {
        "spec": echoes.with_secrets(specs.spec(1, 1)).dump()
    }
    secrets = [{"kind": "Secret", "metadata": {"name": name}, "stringData": data} for name, data in echoes.SECRETS.items()]
    runs = [
        cli("apply", "-f", "-", "-vv", "--timeout", "6m", stdin=yaml.safe_dump_all([document, *secrets])),
        cli("plan", "-o", "json"),
        cli("status"),
        cli("logs"),
    ]
    seen = {"terminal": "".join(done.out + done.err for done in runs), "archive": "".join(archive(cli).values())}
    seen |= {name: (cli.state / name).read_text() for name in (".log", "default/status.json", "default/evidence.json")}
    assert all("it said ***" in text for text in seen.values()), seen["terminal"][-2000:]
    assert {place: echoes.leaks(text) for place, text in seen.items()} == {place: [] for place in seen}


def test_a_cluster_of_an_operator(cli):
    document = manifest(cli)
    document["spec"]["images"][1]["values"] = {"database": {"login": "c4nary-value"}}
    cli.environment.run(KubeClient(cli.environment.kube).create(SEALCLUSTERS, document, "clusters"))
    files = archive(cli, "-n", "clusters")
    assert set(files) == {"cluster.yaml", "evidence.json", "preflight.json", "version.json"}
    assert ("c4nary" in "".join(files.values()), "10.0.0.11" in files["cluster.yaml"]) == (False, True)


@pytest.mark.parametrize("damage", ["env: {A: c4nary", "c4nary"])
def test_damaged_records_are_described_but_not_copied(cli, damage):
    (cli.state / "default/secrets").mkdir(parents=True)
    (cli.state / "default/secrets/cli.json").write_text('{"password": "c4nary-login", "ssh-')
    (cli.state / "default/cluster.yaml").write_text(damage)
    (cli.state / ".log").write_text("tried c4nary-login\n")
    files = archive(cli)
    assert ("c4nary" in "".join(files.values()), "unreadable" in files["cluster.yaml"]) == (False, True)


def test_it_needs_no_cluster_and_overwrites_no_file(cli):
    assert set(archive(cli)) == {"version.json"}
    assert cli("support", "none").code == 2
    assert (cli("support", "--file", str(cli.password)).code, cli.password.read_text()) == (2, "secret\n")
