"""Which hosts the phase `maintenance` counts, and which of them it drains."""

from sealcluster.phases.maintenance import Maintenance
from tables import table
from unit.core.situations import cluster, facts, host, in_maintenance, no_node, not_joined

ASKED = in_maintenance("w1")
WITHOUT_JOURNAL = facts("w1", journal={})


@table(
    ("situation", "counted", "drained"),
    {
        "it has joined": (ASKED, 1, ["w1"]),
        "it is not in maintenance": ([], 0, []),
        "its Node was deleted": ([ASKED, no_node("w1")], 1, []),
        "it has a Node, but no journal of a join": ([ASKED, WITHOUT_JOURNAL], 1, ["w1"]),
        "it has never joined": ([ASKED, not_joined("w1")], 0, []),
        "it is not claimed, so the Node of its name is another machine's": ([ASKED, WITHOUT_JOURNAL, host("w1", entry=None)], 0, []),
    },
)
def test_only_a_host_that_may_have_pods_is_drained(situation, counted, drained):
    plan = Maintenance().plan(cluster(situation))
    assert (plan.total, [action.host for action in plan.actions]) == (counted, drained)
