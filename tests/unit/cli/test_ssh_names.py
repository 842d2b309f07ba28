"""Hosts by name: ~/.ssh/config and ssh-agent."""

import json

import pytest
import yaml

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
Host piped
  ProxyCommand nc %h %p
Host far
  ProxyJump gate,one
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


def test_what_the_configuration_says_goes_into_the_spec(configured):
    spec = generated(configured, "--masters", "one", "--nodes", "two")
    assert spec["ssh"]["bastion"] == {"address": "gate.example.com", "port": 2200, "user": "door"}
    found = [(host["address"], host.get("port"), host["ssh"]) for host in spec["hosts"]]
    assert found == [("10.0.0.11", None, {"user": "ops"}), ("two.example.com", 2222, {"user": "other"})]


def test_options_win_and_addresses_ignore_the_configuration(configured):
    spec = generated(configured, "--masters", "two", "-u", "me", "--port", "23", "--bastion", "10.0.0.1")
    assert (spec["ssh"]["user"], spec["ssh"]["bastion"], spec["hosts"][0].keys()) == (
        "me",
        {"address": "10.0.0.1"},
        {"name", "address", "roles"},
    )
    assert "user" not in generated(configured, "--masters", "10.0.0.11")["ssh"]


@pytest.mark.parametrize(("name", "said"), [("piped", "a ProxyCommand"), ("far", "several jump hosts"), ("farther", "a jump host itself")])
def test_what_no_spec_can_hold_is_refused_by_name(configured, name, said):
    done = configured("gen", ROOTFS, "--masters", name)
    assert (done.code, said in done.err) == (2, True)


def test_each_host_and_the_jump_host_get_their_own_key(configured):
    configured("run", ROOTFS, CNI, "--masters", "one", "--nodes", "two", "--timeout", "5s")
    spec = yaml.safe_load((configured.state / "default/cluster.yaml").read_text())["spec"]

    def key(settings):
        name = settings["credentialsSecretRef"]["name"]
        return json.loads((configured.state / f"default/secrets/{name}.json").read_text())["ssh-privatekey"]

    assert [key(spec["ssh"]), key(spec["hosts"][1]["ssh"]), key(spec["ssh"]["bastion"])] == ["first key", "second key", "third key"]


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
