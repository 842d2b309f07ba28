"""Only words that blame etcd's data count as damage."""

import pytest

from sealcluster.rules.etcd.damage import damage_of, shows_damage
from tables import table
from unit.core.situations import RESTORING, Says, damaged, entry, etcd, facts, member_list, on, unreachable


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


@table(
    "situation, evidence",
    {
        "it is healthy": ([], ""),
        "it blames its data": (damaged("m1"), "invalid database"),
        "it crashes for another cause": (facts("m1", etcd=None, pod_crashes={"etcd": "unknown flag"}), ""),
        "its disk is read-only": ([damaged("m1"), facts("m1", unwritable=("/var/lib",))], ""),
        "a restore runs": ([damaged("m1"), RESTORING], ""),
        "its host was claimed as a worker": ([damaged("m1"), entry("m1", roles=("worker",))], ""),
        "its host is unreachable": (unreachable("m1"), ""),
        "it has founded its own cluster": (etcd("m1", members=member_list("m1")), Says("there are two etcd clusters")),
        "a comparison has blamed it": (facts("m1", etcd_divergence="1 its hash differs"), "its hash differs"),
        "that was the former member": (facts("m1", etcd_divergence="9 its hash differs"), ""),
    },
)
def test_the_evidence_of_damage(situation, evidence):
    assert damage_of(*on("m1", situation)) == evidence
