"""Hosts by name: ~/.ssh/config and ssh-agent."""

import json

import pytest
import yaml

from sealcluster.core.state import StateRecord
from simulator.model.images import CNI, ROOTFS

CONFIG = """
Host one
  HostName 10.0.0.11
  IdentityFile ~/.ssh/missing
  IdentityFile ~/.ssh/first
Host two
  HostName Two.Example.com
  Port 2222
  User other
  IdentityFile ~/.ssh/second
Host gate
  HostName gate.example.com
  User door
  IdentityFile ~/.ssh/third
Host piped Piped_too
  HostName 10.0.0.31
  ProxyCommand nc %h %p
Host behind-pipe
  ProxyJump piped
Host far
  ProxyJump ssh://me%40corp@gate:23,one
Host loop
  ProxyJump loop2
Host loop2
  ProxyJump loop
Host 10.0.7.*
  User seven
Host w1 w2 w2-again
  HostName 192.0.2.20
Host w1
  Port 2201
Host w2 w2-again
  Port 2202
Host farther
  ProxyJump one
Host one two
  ProxyJump gate:2200
Host *
  User ops
"""


@pytest.fixture
def configured(cli):
    folder = cli.folder / ".ssh"
    folder.mkdir()
    (folder / "config").write_text(CONFIG)
    for name in ("first", "second", "third"):
        (folder / name).write_text(f"{name} key")
    return cli


def generated(cli, *words):
    done = cli("gen", ROOTFS, *words)
    assert done.code == 0, done.err
    return yaml.safe_load(done.out)["spec"]


@pytest.mark.sshd
def test_what_the_configuration_says_goes_into_the_spec(configured):
    spec = generated(configured, "--masters", "one", "--nodes", "two")
    assert spec["ssh"]["bastion"] == {"address": "gate.example.com", "port": 2200, "user": "door"}
    found = [(host["address"], host.get("port"), host["ssh"]) for host in spec["hosts"]]
    assert found == [("10.0.0.11", None, {"user": "ops"}), ("two.example.com", 2222, {"user": "other"})]


@pytest.mark.sshd
def test_options_win_and_an_address_takes_only_an_entry_of_its_own(configured):
    spec = generated(configured, "--masters", "two", "-u", "me", "--port", "23", "--bastion", "10.0.0.1")
    assert (spec["ssh"]["user"], spec["ssh"]["bastion"], spec["hosts"][0].keys()) == (
        "me",
        {"address": "10.0.0.1"},
        {"name", "address", "roles"},
    )
    assert "user" not in generated(configured, "--masters", "10.0.0.11")["ssh"]
    assert generated(configured, "--masters", "10.0.7.1")["ssh"]["user"] == "seven"


def test_an_address_that_the_cluster_has_keeps_its_login(cli):
    cli.machines("a")
    assert cli.run().code == 0
    (cli.folder / ".ssh").mkdir()
    (cli.folder / ".ssh/config").write_text("Host 10.0.0.11\n  User other\n")
    spec = generated(cli, "--masters", "10.0.0.11")
    assert (spec["ssh"].get("user", "root"), spec["hosts"][0].get("ssh")) == ("root", None)


@pytest.mark.parametrize(
    ("words", "first"),
    [
        (["--masters", "far"], {"address": "gate.example.com", "port": 23, "user": "me@corp"}),
        (["--masters", "farther"], {"address": "gate.example.com", "port": 2200, "user": "door"}),
        (["--masters", "10.0.0.12", "--bastion", "a.example.com:23,ops@10.0.0.11"], {"address": "a.example.com", "port": 23}),
    ],
)
@pytest.mark.sshd
def test_a_chain_of_jump_hosts_goes_into_the_spec(configured, words, first):
    assert generated(configured, *words)["ssh"]["bastion"] == {"address": "10.0.0.11", "user": "ops", "via": [first]}


@pytest.mark.sshd
def test_a_name_with_a_proxy_command_stays_and_the_command_is_not_written_down(configured):
    spec = generated(configured, "--masters", "piped", "--nodes", "behind-pipe")
    assert (spec["hosts"][0]["address"], spec["hosts"][1]["ssh"]["bastion"]["address"]) == ("piped", "piped")
    assert "nc " not in str(spec)


@pytest.mark.parametrize(
    ("name", "said"),
    [
        ("Piped_too", "no DNS name in lower case"),
        ("loop", "has a loop"),
        ("w2,w2-again", "2 hosts are at 192.0.2.20, port 2202"),
        ("root@one", "pass the login name with --user"),
    ],
)
@pytest.mark.sshd
def test_what_no_spec_can_hold_is_refused_by_name(configured, name, said):
    done = configured("gen", ROOTFS, "--masters", name)
    assert (done.code, said in done.err) == (2, True), done.err


@pytest.mark.parametrize(("master", "nodes"), [("w1", "w2"), ("192.0.2.20:2201", "192.0.2.20:2202")])
@pytest.mark.sshd
def test_hosts_behind_one_address_are_told_apart_by_their_ports(configured, master, nodes):
    hosts = generated(configured, "--masters", f"{master},192.0.2.20:2203", "--nodes", nodes)["hosts"]
    assert [(host["address"], host["port"], host["forwarded"]) for host in hosts] == [
        ("192.0.2.20", port, True) for port in (2201, 2203, 2202)
    ]


@pytest.mark.sshd
def test_a_jump_host_keeps_its_own_key_beside_the_key_option(configured):
    (configured.folder / "given").write_text("given key")
    words = ["run", ROOTFS, CNI, "--masters", "one", "--key", str(configured.folder / "given"), "--timeout", "5s"]
    configured(*words)
    spec = yaml.safe_load((configured.state / "default/cluster.yaml").read_text())["spec"]
    secret = json.loads((configured.state / f"default/secrets/{spec['ssh']['bastion']['credentialsSecretRef']['name']}.json").read_text())
    assert json.loads(secret["ssh-identity"])["keys"] == [str(configured.folder / name) for name in (".ssh/third", "given")]


@pytest.mark.sshd
def test_a_manifest_cannot_name_key_files(configured):
    manifest = configured("gen", ROOTFS, "--masters", "10.0.0.11").out
    secret = "---\nkind: Secret\nmetadata: {name: cli}\nstringData: {ssh-identity: x}\n"
    done = configured("validate", "-f", "-", stdin=manifest + secret)
    assert (done.code, "remove the key ssh-identity" in done.err) == (2, True)


@pytest.mark.sshd
def test_each_host_and_the_jump_host_get_their_own_key(configured):
    configured("run", ROOTFS, CNI, "--masters", "one", "--nodes", "two", "--timeout", "5s")
    spec = yaml.safe_load((configured.state / "default/cluster.yaml").read_text())["spec"]

    def key(settings):
        name = settings["credentialsSecretRef"]["name"]
        return json.loads((configured.state / f"default/secrets/{name}.json").read_text())["ssh-privatekey"]

    assert [key(spec["ssh"]), key(spec["hosts"][1]["ssh"]), key(spec["ssh"]["bastion"])] == ["first key", "second key", "third key"]


@pytest.mark.sshd
def test_the_stored_passphrase_of_one_key_is_not_copied_to_another(configured):
    (configured.folder / "passphrase").write_text("of the first key")
    configured("run", ROOTFS, CNI, "--masters", "one", "--passphrase-file", str(configured.folder / "passphrase"), "--timeout", "5s")
    configured("run", ROOTFS, CNI, "--masters", "one", "--nodes", "two", "--timeout", "5s")
    secrets = [json.loads(path.read_text()) for path in (configured.state / "default/secrets").glob("*.json")]
    passphrases = {secret["ssh-privatekey"]: secret.get("passphrase") for secret in secrets if "ssh-privatekey" in secret}
    assert passphrases["second key"] is None
    assert "of the first key" in passphrases.values()


def test_a_key_that_only_the_agent_has_is_enough_but_not_for_the_operator(cli):
    cli.machines("a")["a"].login.agent = "/run/agent"
    cli.environment.model.network.names["a.example.com"] = "10.0.0.11"
    agent = {"SSH_AUTH_SOCK": "/run/agent"}
    done = cli("run", ROOTFS, CNI, "--masters", "a.example.com", env=agent)
    assert (done.code, "using the keys of ssh-agent" in done.err) == (0, True)
    assert "its key is in ssh-agent, and none runs" in cli("retry").err
    refused = cli("pivot", "default", "-n", "clusters", env=agent)
    assert refused.code != 0
    assert "only in ssh-agent" in refused.err
    assert "sealcluster retry default --key FILE" in refused.err


def test_networks_of_both_families_are_split(cli):
    spec = generated(
        cli, "--masters", "10.0.0.11", "--pod-subnet", "10.8.0.0/16,FD00:64::/56", "--service-subnet", "10.9.0.0/22,fd00:96::/112"
    )
    assert spec["network"] == {
        "podSubnet": "10.8.0.0/16",
        "podSubnetIPv6": "fd00:64::/56",
        "serviceSubnet": "10.9.0.0/22",
        "serviceSubnetIPv6": "fd00:96::/112",
    }


def test_a_cluster_behind_one_address_is_created_and_grows(cli):
    for port, machine in enumerate(cli.machines("a", "b", "c").values(), 2201):
        machine.port = port
        cli.environment.model.network.forwarded["192.0.2.20", port] = machine.address
    assert cli.run(masters="192.0.2.20:2201", nodes="192.0.2.20:2202").code == 0
    done = cli("run", "--nodes", "192.0.2.20:2203")
    assert (done.code, "sealcluster proxy default" in done.err) == (0, True), done.err
    inventory = StateRecord.loads((cli.state / "default/state.json").read_text()).inventory
    assert [entry.node_ip for entry in inventory.values()] == ["10.0.0.11", "10.0.0.12", "10.0.0.13"]
    printed = cli("kubeconfig")
    assert ("https://10.0.0.11:6443" in printed.out, "sealcluster proxy default" in printed.err) == (True, True)


@pytest.mark.sshd
def test_pivot_warns_of_what_the_operator_will_lack(cli):
    cli.machines("a")
    assert cli.run().code == 0
    (cli.folder / ".ssh").mkdir()
    (cli.folder / ".ssh/config").write_text("Host 10.0.0.*\n  ProxyCommand nc %h %p\n")
    assert "you reach 10.0.0.11 with a ProxyCommand" in cli("pivot", "default", "-n", "clusters", "--dry-run").err
