"""A key of the user's ~/.ssh enters a cluster only if the user names it. An operator inside gets the host keys that the user's ssh knows."""

import base64
import json

import pytest

from sealcluster.core.hosts.identity import ORIGIN
from simulator.model.images import CNI, ROOTFS
from simulator.model.machine import Login

from .own_cluster import OwnCluster

PERSONAL, FOR_CLUSTER = "the personal key\n", "the key of the cluster\n"
RUN = ("run", ROOTFS, CNI, "--masters", "10.0.0.11")
PIVOT = ("pivot", "default", "-n", "clusters")
REFUSAL = "you have not named that key"


@pytest.fixture
def desk(cli, monkeypatch):
    """The user has a personal key and one for the cluster. Two machines accept both."""
    monkeypatch.setattr(Login, "accepts", lambda _login, credentials: credentials.private_key in (PERSONAL, FOR_CLUSTER))
    for machine in cli.machines("a", "b").values():
        machine.change_host_key()
    (cli.folder / ".ssh").mkdir()
    (cli.folder / ".ssh/id_ed25519").write_text(PERSONAL)
    (cli.folder / "cluster-key").write_text(FOR_CLUSTER)
    cli.key = ("--key", str(cli.folder / "cluster-key"))
    return cli


@pytest.fixture
def own(desk):
    own = OwnCluster(desk)
    yield own
    own.end()


def keys_inside(cli):
    secrets = cli.environment.kube.store.listed("secrets", None)
    return {base64.b64decode(each["data"]["ssh-privatekey"]).decode() for each in secrets if "ssh-privatekey" in each.get("data", {})}


def succeeds(done):
    assert done.code == 0, done.err


def is_refused(done):
    return done.code != 0 and REFUSAL in done.err and "ssh-keygen -t ed25519" in done.err and "--key" in done.err


def configure(cli, lines):
    """Makes the personal key one that only ~/.ssh/config names."""
    (cli.folder / ".ssh/id_ed25519").rename(cli.folder / ".ssh/mine")
    (cli.folder / ".ssh/config").write_text(f"{lines}\n  IdentityFile ~/.ssh/mine\n")


def forget_origins(cli):
    """Leaves the Secrets as a release that keeps no notes has stored them."""
    for file in (cli.state / "default/secrets").glob("*.json"):
        file.write_text(json.dumps({key: text for key, text in json.loads(file.read_text()).items() if key != ORIGIN}))


WAYS = {
    "a default key": ("", False),
    "the key of a host": ("Host 10.0.0.11", False),
    "the key of a jump host, beside a password": ("Host 10.0.0.11\n  ProxyJump gate\nHost gate", True),
}


@pytest.mark.parametrize(("config", "has_password"), WAYS.values(), ids=WAYS)
@pytest.mark.sshd
def test_self_management_with_a_key_that_was_only_found_is_refused_before_anything_is_touched(desk, config, has_password):
    if config:
        configure(desk, config)
    assert is_refused(desk(*RUN, "--self-managed", *(("--password-file", str(desk.password)) if has_password else ())))
    assert not desk.environment.model.ledger.calls
    assert not (desk.state / "default/cluster.yaml").exists()


@pytest.mark.sshd
def test_only_the_named_key_enters_the_cluster_whoever_works_on_it_later(desk, own):
    succeeds(desk(*RUN, "--self-managed", *desk.key))
    own.pass_time(60)
    desk.state = desk.folder / "of a colleague"
    succeeds(desk("recover", "--from-host", "10.0.0.11", "--yes"))
    assert keys_inside(desk) == {FOR_CLUSTER}
    configure(desk, "Host 10.0.0.12")
    assert is_refused(desk("run", "--nodes", "10.0.0.12"))
    assert keys_inside(desk) == {FOR_CLUSTER}


@pytest.mark.sshd
def test_the_named_key_also_takes_the_place_of_a_jump_hosts_key(desk, own):
    configure(desk, "Host 10.0.0.11\n  ProxyJump gate\nHost gate")
    succeeds(desk(*RUN, "--self-managed", *desk.key))
    assert keys_inside(desk) == {FOR_CLUSTER}


def test_a_pivot_needs_a_named_key_also_with_records_that_do_not_tell_its_origin(desk):
    succeeds(desk(*RUN))
    assert is_refused(desk(*PIVOT))
    forget_origins(desk)
    assert is_refused(desk(*PIVOT))
    assert is_refused(desk("run", "--self-managed"))
    assert keys_inside(desk) == set()
    (desk.folder / ".ssh/id_ed25519").write_text("the same key, with a passphrase\n")
    assert is_refused(desk(*PIVOT))
    succeeds(desk("retry", *desk.key))
    forget_origins(desk)
    assert is_refused(desk(*PIVOT))
    succeeds(desk("retry", *desk.key))
    succeeds(desk(*PIVOT))
    assert keys_inside(desk) == {FOR_CLUSTER}


@pytest.mark.sshd
def test_a_stored_key_of_unknown_origin_is_refused_wherever_ssh_found_it(desk):
    (desk.folder / ".ssh/id_ed25519").rename(desk.folder / ".ssh/key-root")
    (desk.folder / ".ssh/config").write_text("Host 10.0.0.11\n  User root\n  IdentityFile ~/.ssh/key-%r\n")
    succeeds(desk(*RUN))
    forget_origins(desk)
    assert is_refused(desk(*PIVOT))
    assert keys_inside(desk) == set()


def test_a_personal_key_that_the_user_has_named_may_enter_and_stays_usable(desk, own):
    succeeds(desk(*RUN, "--self-managed", "--key", str(desk.folder / ".ssh/id_ed25519")))
    forget_origins(desk)
    succeeds(desk("take-back", "default"))
    succeeds(desk("retry"))
    assert keys_inside(desk) == {PERSONAL}


def test_the_operator_inside_sends_no_credentials_to_a_new_host_that_ssh_refuses(desk, own):
    succeeds(desk(*RUN, "--self-managed", *desk.key))
    machine, known = own.model.machine("b"), desk.folder / ".ssh/known_hosts"
    known.write_text(f"10.0.0.12 {machine.host_key}\n")
    machine.change_host_key()
    done = desk("run", "--nodes", "10.0.0.12")
    assert (done.code != 0, "checking the host key" in done.err, machine.login.offered_to) == (True, True, set())
    known.unlink()
    succeeds(desk("run", "--nodes", "10.0.0.12"))


@pytest.mark.sshd
def test_the_operator_inside_trusts_no_new_host_on_first_use_if_ssh_would_not(desk, own):
    succeeds(desk(*RUN, "--self-managed", *desk.key))
    machine, known, config = own.model.machine("b"), desk.folder / ".ssh/known_hosts", desk.folder / ".ssh/config"
    line, other = f"10.0.0.12 {machine.host_key}\n", own.model.machine("a").host_key
    strict, alias = "Host *\n  StrictHostKeyChecking yes\n", "Host b\n  HostName 10.0.0.12\n  HostKeyAlias b\n"
    for settings, lines in ((strict, ""), ("", "10.0.0.12 ssh-ed25519 cut\n"), (alias, f"{line}b {other}\n")):
        config.write_text(settings)
        known.write_text(lines)
        done = desk("run", "--nodes", "10.0.0.12")
        assert (done.code != 0, "10.0.0.12" in done.err, machine.login.offered_to) == (True, True, set())
    config.write_text(strict)
    known.write_text(line)
    succeeds(desk("run", "--nodes", "10.0.0.12"))


def test_a_pivot_leaves_no_host_that_ssh_knows_to_first_use(desk):
    succeeds(desk(*RUN, *desk.key))
    machine, known = desk.environment.model.machine("b"), desk.folder / ".ssh/known_hosts"
    assert desk("run", "--nodes", "10.0.0.13", "--timeout", "20s").code != 0
    known.write_text(f"10.0.0.13 {machine.host_key}\n")
    done = desk(*PIVOT)
    assert (done.code != 0, "--known-hosts" in done.err, keys_inside(desk)) == (True, True, set())
    desk("retry", "--known-hosts", str(known), "--timeout", "20s")
    succeeds(desk(*PIVOT))


def test_only_a_key_that_ssh_does_not_know_is_reported_as_a_first_use(desk):
    (desk.folder / ".ssh/known_hosts").write_text(f"10.0.0.11 {desk.environment.model.machine('a').host_key}\n")
    said = desk(*RUN, "--nodes", "10.0.0.12").err
    assert ("10.0.0.11 on first use" in said, "10.0.0.12 on first use" in said) == (False, True)


def test_a_handover_leaves_no_silent_host_that_ssh_knows_to_first_use(desk, own):
    succeeds(desk(*RUN, *desk.key))
    (desk.folder / ".ssh/known_hosts").write_text(f"10.0.0.13 {own.model.machine('b').host_key}\n")
    done = desk("run", "--nodes", "10.0.0.13", "--self-managed", "--timeout", "5m")
    assert (done.code != 0, "would accept any" in done.err, keys_inside(desk)) == (True, True, set()), done.err
