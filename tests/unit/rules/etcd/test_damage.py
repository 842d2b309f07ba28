"""Only words that blame etcd's data count as damage."""

import pytest

from sealcluster.rules.etcd.damage import shows_damage


@pytest.mark.parametrize(
    "words",
    [
        "failed to recover v3 backend from snapshot: failed to find database snapshot file (snap: snapshot file doesn't exist)",
        "tocommit(53) is out of range [lastIndex(1)]. Was the raft log corrupted, truncated, or lost?",
        "discovery failed: error validating peerURLs: member count is unequal",
        "discovery failed: 5f8b5c8d4732a0a0 found data inconsistency with peers",
        "panic: cannot use none as id",
    ],
)
def test_missing_or_differing_data_are_damage(words):
    assert shows_damage(words)


@pytest.mark.parametrize(
    "words",
    [
        "failed to repair WAL: no space left on device",
        "failed to open database: open /var/lib/etcd/member/snap/db: permission denied",
        "discovery failed: tls: failed to find any PEM data in certificate input",
        "discovery failed: listen tcp 10.0.0.12:2380: bind: cannot assign requested address",
        "flag provided but not defined: -oops",
        "invalid downgrade; server version is lower than determined cluster version",
        "fatal error: runtime: out of memory",
    ],
)
def test_what_would_end_a_new_member_too_is_no_damage(words):
    assert not shows_damage(words)
