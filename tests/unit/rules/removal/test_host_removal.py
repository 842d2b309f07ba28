"""Whether a host is ours, is lost or is to be removed, and what is left of it."""

from sealcluster.api import ACKNOWLEDGE_LOST_ANNOTATION as LOST
from sealcluster.core.facts import Owner
from sealcluster.core.state.removal import RemovedMachine
from sealcluster.core.unknown import Answer
from sealcluster.rules.hosts import ownership as owner
from sealcluster.rules.removal import host_removal as rules
from tables import table
from unit.core.drain_situations import renamed
from unit.core.situations import (
    ADOPTED,
    ALL_HOSTS,
    DELETING,
    NOT_CREATED,
    NOW,
    Says,
    annotated,
    cluster,
    entry,
    etcd_stopped,
    facts,
    given_up,
    having,
    host,
    host_spec,
    names_of,
    on,
    other_machine,
    ran,
    removed,
    served,
    spec,
    state,
    unclaimed,
    unreachable,
)

GONE = [unreachable("w1"), given_up("w1")]
CLEANED = facts("w1", owner=None)
LEFT = facts("w1", leftovers=("/etc/kubernetes",))
UNRECORDED = entry("w1", leaving=True)
PERIOD = spec(rollout={"removalPeriod": "1h"})


@table(
    "changes, ownership, is_lost",
    {
        "ours": ([], Answer.YES, False),
        "cleaned": (CLEANED, Answer.NO, False),
        "another cluster's": (facts("w1", owner=Owner("other", "w1")), Answer.NO, False),
        "silent": (unreachable("w1"), Answer.UNKNOWN, False),
        "given up": (GONE, Answer.UNKNOWN, True),
        "given up again": ([GONE, annotated(LOST, "w1=id-w1@2")], Answer.UNKNOWN, True),
        "given up long ago": ([GONE, served(LOST, "w1=id-w1")], Answer.UNKNOWN, False),
        "another machine was given up": ([GONE, annotated(LOST, "w1=other")], Answer.UNKNOWN, False),
        "given up, and it answers": (given_up("w1"), Answer.YES, False),
        "given up, and a clone answers": ([given_up("w1"), other_machine("w1")], Answer.NO, True),
    },
)
def test_whether_a_host_is_ours_or_lost(changes, ownership, is_lost):
    subject = on("w1", changes)
    assert (owner.ownership(*subject), owner.ours(*subject), rules.acknowledged_lost(*subject)) == (
        ownership,
        ownership is Answer.YES,
        is_lost,
    )


@table(
    "changes, by",
    {
        "it stays": (GONE, ""),
        "a deletion": (DELETING, "the deletion of the cluster"),
        "dropped": (removed("w1"), "the accepted spec.hosts"),
        "another role": (host_spec("w1", roles=["control-plane"]), "the accepted spec.hosts"),
        "put back too late": (entry("w1", leaving=True, removal_requested=True), "an earlier spec.hosts"),
        "no reason on record": (UNRECORDED, ""),
        "lost since": ([UNRECORDED, GONE], "the acknowledgement of its loss"),
        "half cleaned": ([UNRECORDED, ran("w1", rules.CLEAN_JOB)], "a removal that has begun"),
        "another tool's": ([UNRECORDED, entry("w1", foreign=True)], "a removal that has begun"),
    },
)
def test_by_what_a_removal_was_requested(changes, by):
    assert rules.request_to_remove(*on("w1", changes)) == by


def earlier(seconds):
    return state(removed_machines={"id-w2": RemovedMachine(NOW - seconds)})


@table(
    "changes, machines",
    {
        "the default period": (removed("w1"), ["id-w1"]),
        "a period": ([PERIOD, removed("w1")], ["id-w1"]),
        "lost": ([PERIOD, removed("w1"), GONE], []),
        "it joins again": (renamed("w1", "w2"), ["id-w1"]),
        "another machine does": ([UNRECORDED, GONE], []),
        "an earlier one in the period": ([PERIOD, earlier(3599)], ["id-w2"]),
        "one before it": ([PERIOD, earlier(3600)], []),
        "one that is not back yet": ([PERIOD, earlier(3600), unclaimed("w2")], ["id-w2"]),
    },
)
def test_which_machines_the_record_remembers_after_a_removal(changes, machines):
    view = cluster(changes)
    after = rules.with_host_removed(view, view.state, "w1")
    assert (list(after.removed_machines), after.released, "w1" in after.inventory) == (machines, ("w1",), False)


def test_a_removal_serves_only_its_own_acknowledgement():
    view = cluster(given_up("w1 w2"))
    assert rules.acknowledgements(rules.with_host_removed(view, view.state, "w1"), view.annotations) == [("w2", "id-w2")]


def test_a_new_acknowledgement_keeps_the_open_ones():
    assert rules.acknowledgement(*on("w2", GONE)) == "w1=id-w1,w2=id-w2"


@table(
    "changes, why",
    {
        "it stays": (GONE, "still in spec.hosts"),
        "it leaves": ([GONE, removed("w1")], None),
        "a deletion": ([GONE, DELETING], None),
        "it answers": (given_up("w1"), None),
        "no such host": (given_up("w9"), None),
        "another ID": ([GONE, removed("w1"), annotated(LOST, "w1=other")], "is id-w1, not other"),
    },
)
def test_why_an_acknowledgement_has_no_effect(changes, why):
    assert rules.ineffective_acknowledgements(cluster(changes)) == ({"w1": Says(why)} if why else {})


@table(
    "changes, names",
    {
        "healthy": (removed("m3"), ""),
        "cleaned": ([removed("m3"), facts("m3", owner=None)], "m3"),
        "silent": ([removed("m3"), unreachable("m3")], ""),
        "lost": ([removed("m3"), unreachable("m3"), given_up("m3")], "m3"),
        "it stays": ([unreachable("m3"), given_up("m3")], ""),
        "etcd is silent": ([removed("m3"), facts("m3", owner=None), etcd_stopped("m1 m2 m3")], ""),
        "a worker": ([removed("w1"), GONE], ""),
    },
)
def test_whose_member_goes_before_any_join(changes, names):
    assert names_of(rules.hosts_with_dead_members(cluster(changes))) == names


@table(
    "changes, expected",
    {
        "deleted": ([ADOPTED, DELETING], True),
        "half adopted": ([ADOPTED, NOT_CREATED], True),
        "running": (ADOPTED, False),
        "our own": (DELETING, False),
    },
)
def test_when_hosts_are_released_without_a_reset(changes, expected):
    assert rules.only_undoes_adoption(cluster(changes)) is expected


@table(
    "changes, is_problem, remains",
    {
        "clean": ([], False, "its hosts are clean"),
        "files": (LEFT, True, "files of Kubernetes remain; the other hosts are clean"),
        "of its host scripts": ([LEFT, entry("w1", preparing=True)], False, "files of Kubernetes remain"),
        "adopted": ([LEFT, ADOPTED], False, "runs on without SealCluster"),
        "not converted": ([LEFT, entry("w1", foreign=True)], False, "the former tool's files stay on w1"),
        "claimed again": ([LEFT, facts("w1", owner=Owner("other", "w1"))], False, "another SealCluster runs"),
        "another machine": ([LEFT, other_machine("w1")], False, "w1 could not be reached"),
        "lost": (GONE, False, "w1 could not be reached"),
        "silent after its cleaning": (unreachable("w1"), False, "its hosts are clean"),
    },
)
def test_what_is_left_on_a_cleaned_host(changes, is_problem, remains):
    view, cleaned = on("w1", facts(ALL_HOSTS, owner=None), changes)
    assert (rules.leftovers_problem(view, cleaned, "") is not None) is is_problem
    assert remains in rules.what_is_left(view, view.state.inventory)


@table(
    "changes, needs_person, may_have_moved",
    {
        "it may reboot": ([unreachable("w1"), host("w1", failures=2)], False, False),
        "it stays away": ([unreachable("w1"), host("w1", failures=3)], True, False),
        "another machine": (other_machine("w1"), True, False),
        "dropped": ([unreachable("w1"), removed("w1")], False, True),
    },
)
def test_the_problem_of_a_host_that_must_leave_and_is_out_of_reach(changes, needs_person, may_have_moved):
    problem = rules.lost_host_problem(*on("w1", changes), "")
    assert (problem.terminal, "another address" in problem.remedy) == (needs_person, may_have_moved)


@table(
    "lines, text",
    {
        "ten": (tuple("abcdefghij"), Says("is clean", "i, j")),
        "eleven": (tuple("abcdefghijk"), Says("j and 1 more")),
        "only reset": ((rules.NOT_CLEANED,), Says("was reset, but not cleaned")),
    },
)
def test_how_differences_are_told(lines, text):
    assert rules.differences(cluster(having(differences={"w1": lines}))) == {"w1": text}
