"""The rows follow "Replicas of the registry" in docs/design/registry.md."""

from sealcluster.core.journal_steps import JOIN_JOB
from sealcluster.core.network.pod_network import NetworkVerdict
from sealcluster.rules.registry.registry_copies import reason_to_postpone_copy
from tables import in_words, table
from unit.core.situations import COMMAND_LINE, NOT_CREATED, having, on, ran, snapshot, snapshots

JUST_JOINED, HAS_SNAPSHOT = ran("m3", JOIN_JOB, ago=59), snapshots("m1", snapshot(1))


@table(
    "situation, wait",
    {
        "before the cluster exists": (NOT_CREATED, "kubeadm init"),
        "a command waits for the copies anyway": ([NOT_CREATED, COMMAND_LINE], None),
        "a member has just joined": (JUST_JOINED, "the creation to end"),
        "that was a minute ago": (ran("m3", JOIN_JOB, ago=60), None),
        "the creation has ended": ([JUST_JOINED, HAS_SNAPSHOT, having(network=NetworkVerdict(built_in=True))], None),
        "Flannel's probe is to come": (
            [JUST_JOINED, HAS_SNAPSHOT, having(network=NetworkVerdict(doubt="new", built_in=True))],
            "the creation to end",
        ),
        "another network's is not awaited": ([JUST_JOINED, HAS_SNAPSHOT, having(network=NetworkVerdict(doubt="new"))], None),
    },
)
def test_what_a_copy_yields_to(situation, wait):
    assert in_words(reason_to_postpone_copy(*on("m1", situation))) == wait
