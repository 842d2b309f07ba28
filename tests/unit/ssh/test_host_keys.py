"""Which host keys are accepted: a table of known and presented keys."""

import asyncssh
import pytest

from sealcluster.core.errors import HostKeyMismatch, TerminalError
from sealcluster.core.ports import HostKeyPolicy
from sealcluster.ssh.host_keys import Trust, line_of
from sealcluster.ssh.known_hosts import Listed
from sealcluster.ssh.user_known_hosts import UserKnownHosts

A, B = (asyncssh.generate_private_key("ssh-ed25519").convert_to_public() for _ in range(2))
RSA = asyncssh.generate_private_key("ssh-rsa", key_size=2048).convert_to_public()
HERE = f"10.0.0.1 {line_of(A)}\n"
ELSEWHERE = f"10.0.0.2 {line_of(A)}\n"
REPLACED = (A.get_fingerprint(),)

CASES = {
    "pinned and shown": (HostKeyPolicy(pinned=line_of(A)), A, True),
    "another than pinned": (HostKeyPolicy(pinned=line_of(A)), B, False),
    "another than pinned, first use allowed": (HostKeyPolicy(trust_on_first_use=True, pinned=line_of(A)), B, False),
    "unknown": (HostKeyPolicy(), A, False),
    "unknown, first use allowed": (HostKeyPolicy(trust_on_first_use=True), A, True),
    "in known_hosts": (HostKeyPolicy(known_hosts=HERE), A, True),
    "known_hosts knows another key": (HostKeyPolicy(known_hosts=HERE), B, False),
    "known_hosts knows another key, first use allowed": (HostKeyPolicy(True, None, HERE), B, False),
    "known_hosts is about another host": (HostKeyPolicy(known_hosts=ELSEWHERE), A, False),
    "known_hosts is about another host, first use allowed": (HostKeyPolicy(True, None, ELSEWHERE), B, True),
    "the user's file overrules what we recorded": (HostKeyPolicy(pinned=line_of(B), known_hosts=HERE), A, True),
    "what we recorded does not overrule the user's file": (HostKeyPolicy(pinned=line_of(B), known_hosts=HERE), B, False),
    "confirmed in place of the listed key": (HostKeyPolicy(False, line_of(B), HERE, REPLACED), B, True),
    "listed, but replaced": (HostKeyPolicy(True, line_of(B), HERE, REPLACED), A, False),
    "confirmed, and a third key listed since": (HostKeyPolicy(False, line_of(B), f"10.0.0.1 {line_of(RSA)}\n", REPLACED), B, False),
    "confirmed, and revoked since": (HostKeyPolicy(False, line_of(B), f"{HERE}@revoked * {line_of(B)}\n", REPLACED), B, False),
    "revoked": (HostKeyPolicy(True, None, f"@revoked 10.0.0.1 {line_of(A)}\n"), A, False),
}


@pytest.mark.parametrize(("policy", "shown", "accepted"), CASES.values(), ids=CASES)
def test_a_host_key_is_accepted_only_if_the_policy_trusts_it(policy, shown, accepted):
    assert Trust.of(policy, "h1", "10.0.0.1", 22).accepts(shown) is accepted


def files(*keys, **more):
    return UserKnownHosts(Listed(keys, **more))


WITH_FILES = {
    "the cluster's text overrules the user's files": (HostKeyPolicy(known_hosts=HERE), files(B), A, True),
    "they decide for a host that the text lacks": (HostKeyPolicy(True, None, ELSEWHERE), files(B), A, False),
    "they revoke what the text lists": (HostKeyPolicy(known_hosts=HERE), files(revoked=(A,)), A, False),
    "they revoke the recorded key": (HostKeyPolicy(pinned=line_of(A)), files(revoked=(A,)), A, False),
    "they do not replace the recorded key": (HostKeyPolicy(pinned=line_of(A)), files(A, B), B, False),
    "they list the recorded key among others": (HostKeyPolicy(pinned=line_of(A)), files(B, A), A, True),
    "they list another type than the recorded one": (HostKeyPolicy(pinned=line_of(A)), files(RSA), A, True),
    "they still list a reinstalled host": (HostKeyPolicy(False, line_of(B), None, REPLACED), files(A, RSA), B, True),
    "their CA ends trust on first use": (HostKeyPolicy(True), files(authorities=(B,)), A, False),
    "their CA does not end the recorded key": (HostKeyPolicy(pinned=line_of(A)), files(authorities=(B,)), A, True),
    "a strict ssh does not end the recorded key": (HostKeyPolicy(pinned=line_of(A)), UserKnownHosts(is_strict=True), A, True),
}


@pytest.mark.parametrize(("policy", "user", "shown", "accepted"), WITH_FILES.values(), ids=WITH_FILES)
def test_the_files_of_the_users_ssh_count_after_the_clusters_own_keys(policy, user, shown, accepted):
    assert Trust.of(policy, "h1", "10.0.0.1", 22, user).accepts(shown) is accepted


def test_a_recorded_key_that_ssh_would_refuse_is_refused_but_is_no_sign_of_a_reinstallation():
    with pytest.raises(TerminalError, match="is recorded, but your ssh expects") as caught:
        Trust.of(HostKeyPolicy(pinned=line_of(A)), "h1", "10.0.0.1", 22, files(B))
    assert not isinstance(caught.value, HostKeyMismatch)


def test_a_line_without_the_port_in_the_clusters_text_ends_trust_on_first_use():
    assert not Trust.of(HostKeyPolicy(True, None, HERE), "h1", "10.0.0.1", 2222).accepts(B)


def test_a_network_which_ssh_does_not_match_does_not_leave_its_hosts_to_first_use():
    with pytest.raises(TerminalError, match="the line of this host cannot be read"):
        Trust.of(HostKeyPolicy(True, None, f"10.0.0.0/24 {line_of(A)}"), "h1", "10.0.0.1", 22)


def test_known_hosts_of_another_port():
    trust = Trust.of(HostKeyPolicy(known_hosts=f"[10.0.0.1]:2222 {line_of(A)}\n"), "h1", "10.0.0.1", 2222)
    assert trust.accepts(A)


def test_a_host_with_a_dns_name_is_found_under_that_name():
    trust = Trust.of(HostKeyPolicy(known_hosts=f"cp1.example.com {line_of(A)}\n"), "h1", "cp1.example.com", 22)
    assert (trust.accepts(A), trust.accepts(B)) == (True, False)


def test_checking_cannot_be_turned_off():
    assert Trust.of(HostKeyPolicy(), "h1", "10.0.0.1", 22).known_hosts == ([], [], [])


def test_a_changed_key_is_named_with_both_fingerprints():
    error = Trust.of(HostKeyPolicy(pinned=line_of(A)), "h1", "10.0.0.1", 22).refusal("h1", B)
    assert (error.reason, error.host) == ("HostKeyMismatch", "h1")
    assert A.get_fingerprint() in str(error)
    assert B.get_fingerprint() in str(error)


def test_an_unknown_key_is_named_with_its_fingerprint():
    error = Trust.of(HostKeyPolicy(), "h1", "10.0.0.1", 22).refusal("h1", A)
    assert error.reason == "HostKeyUnknown"
    assert A.get_fingerprint() in str(error)
    assert "ssh-keygen" in str(error.remedy)


def test_the_type_of_the_known_key_is_requested_first():
    trust = Trust.of(HostKeyPolicy(pinned=line_of(RSA)), "h1", "10.0.0.1", 22)
    assert trust.algorithms()[0].startswith("rsa-sha2")
    assert "ssh-ed25519" in trust.algorithms()


@pytest.mark.parametrize("policy", [HostKeyPolicy(pinned="rubbish"), HostKeyPolicy(known_hosts="10.0.0.1 ssh-ed25519 AAAA\n")])
def test_unreadable_keys_are_an_error_that_names_the_host(policy):
    with pytest.raises(TerminalError) as caught:
        trust = Trust.of(policy, "h1", "10.0.0.1", 22)
        assert not trust.keys
        raise trust.refusal("h1", A)
    assert caught.value.host == "h1"
    assert caught.value.reason == "HostKeyUnknown"
