"""The rows follow "Approve a large removal" in docs/operations.md."""

from sealcluster.api import APPROVE_REMOVAL_ANNOTATION, RemovalStatus
from sealcluster.api.conditions import Reason
from sealcluster.api.lifecycle import RemovalApproval
from sealcluster.api.remedies import ManagedBy
from sealcluster.core.plan import Problem
from sealcluster.core.state.removal import RemovedMachine
from sealcluster.rules.removal.removal_approval import missing_removal_approval, refused_removals, unapproved_removal, with_approval_spent
from tables import table
from unit.core.situations import (
    DAY,
    HOUR,
    NOT_CREATED,
    NOW,
    Says,
    annotated,
    cluster,
    entry,
    given_up,
    having,
    host_spec,
    removed,
    sized,
    spec,
    state,
    unclaimed,
    unreachable,
)


def policy(approval, period=None):
    return spec(rollout={"removalApproval": approval, "removalPeriod": period})


def accepted(view):
    return state(accepted=view.spec.dump())(view)


def reset(machine="gone", ago=HOUR, control_plane=False):
    return state(removed_machines={machine: RemovedMachine(NOW - ago, control_plane)})


def renamed(name, new):
    return host_spec(name, name=new)


def edited(*edits):
    view = cluster(sized(3, 7), accepted, edits)
    return view, [name for name, each in view.hosts.items() if each.error]


def waiting(*edits, **more):
    view, silent = edited(*edits)
    return unapproved_removal(view.state, view.spec, view.annotations, out_of_reach=silent, now=NOW, **more)


def lost(names):
    return [unreachable(names), given_up(names)]


FOR_AN_HOUR = policy(None, "1h")
ONLY_W1 = [unclaimed(f"w{number}") for number in range(2, 8)]
W1_TO_LEAVE = [ONLY_W1[1:], removed("w1"), accepted]


@table(
    "edits, names",
    {
        "no host leaves": (policy("Always"), None),
        "one worker": (removed("w1"), None),
        "more than a quarter of the workers": (removed("w1 w2"), "w1 w2"),
        "the control plane shrinks": (removed("m3"), "m3"),
        "one of its hosts becomes a worker": (host_spec("m3", roles=["worker"]), "m3"),
        "one of its hosts is replaced": (renamed("m3", "m4"), None),
        "the next one while that is under way": ([renamed("m3", "m4"), accepted, renamed("m2", "m5")], "m2"),
        "the successor is dropped": ([renamed("m3", "m4"), removed("w1"), accepted, removed("m4")], "m3"),
        "the same once its removal has begun": ([renamed("m3", "m4"), accepted, entry("m3", leaving=True), removed("m4")], None),
        "the cluster does not exist yet": ([NOT_CREATED, removed("m3")], None),
        "the hosts were never claimed": ([unclaimed("w1"), removed("w1 w2")], None),
        "the record has no spec": ([state(accepted={}), removed("m3")], "m3"),
        "every removal needs one": ([policy("Always"), removed("w1")], "w1"),
        "none needs one": ([policy("Never"), accepted, removed("m3")], None),
        "the same edit drops the policy": ([policy("Never"), removed("m3")], "m3"),
        "the host is lost": ([policy("Always"), lost("m3"), removed("m3")], None),
        "it is acknowledged, and answers": ([given_up("m3"), removed("m3")], "m3"),
        "another machine was acknowledged": ([lost("m3"), entry("m3", machine_id="new"), removed("m3")], "m3"),
        "one of two is lost": ([lost("w1"), removed("w1 w2")], None),
        "another worker is still leaving": ([removed("w1"), accepted, removed("w2")], "w2"),
        "another one has left within the period": ([reset(), unclaimed("w7"), removed("w1")], "w1"),
        "with it they are only a quarter": ([reset(), removed("w1")], None),
        "another one was reset, and is back": ([reset("id-w2"), removed("w1")], "w1"),
        "that was a period ago": ([reset("id-w2", DAY), removed("w1")], None),
        "the spec has a shorter period": ([FOR_AN_HOUR, accepted, reset("id-w2"), removed("w1")], None),
        "the same edit shortens the period": ([FOR_AN_HOUR, reset("id-w2"), removed("w1")], "w1"),
        "the other workers were never claimed": ([ONLY_W1, removed("w1")], "w1"),
        "the only worker is renamed": ([ONLY_W1, renamed("w1", "w9")], "w1"),
        "the only worker is lost": ([ONLY_W1, lost("w1"), removed("w1")], None),
        "the only other worker is lost": ([ONLY_W1[1:], lost("w2"), removed("w1 w2")], "w1 w2"),
        "the last worker is lost while the other one has yet to leave": ([W1_TO_LEAVE, lost("w2"), removed("w2")], "w1 w2"),
        "the same once that has begun": ([W1_TO_LEAVE, entry("w1", leaving=True), lost("w2"), removed("w2")], None),
        "a third one stays": ([ONLY_W1[2:], removed("w1"), accepted, lost("w2"), removed("w2")], None),
        "the removal of all workers was approved before": ([W1_TO_LEAVE, removed("w2"), accepted], None),
        "that was this very machine": ([reset("id-w1"), removed("w1")], None),
        "a second control-plane host within the period": ([reset(control_plane=True), renamed("m3", "m4")], "m3"),
    },
)
def test_which_edit_waits_for_an_approval(edits, names):
    found = waiting(edits)
    assert (found and " ".join(found.hosts)) == names


def test_an_approval_holds_once_and_for_these_machines():
    approved = annotated(APPROVE_REMOVAL_ANNOTATION, waiting(removed("m3")).digest)
    assert waiting(approved, removed("m3")) is None
    assert waiting(approved, removed("m2")).hosts == ("m2",)
    view, _ = edited(approved)
    assert waiting(approved, having(state=with_approval_spent(view.state, view.annotations)), removed("m3")).hosts == ("m3",)


def test_an_edit_that_was_announced_as_waiting_goes_on_waiting():
    announced = waiting(removed("w1"), at_least=RemovalApproval.ALWAYS)
    assert waiting(removed("w1"), state(awaited_removal=announced.digest)) == announced


@table(
    "situation, is_refused",
    {
        "the cluster runs": ([], True),
        "it does not exist yet": (NOT_CREATED, False),
        "the records are outdated": (state(newer_generation="9 other"), False),
        "that edit is in force already": (accepted, False),
        "the machine that leaves is lost": (lost("w1"), False),
    },
)
def test_no_host_gets_the_address_of_one_that_is_reset(situation, is_refused):
    view, silent = edited(removed("w1"), host_spec("w2", address="10.0.1.1"), situation)
    fields = [error.field for error in refused_removals(view.state, view.spec, view.annotations, silent)]
    assert fields == (["spec.hosts[3].address"] if is_refused else [])


@table(
    "count, manager, names, command",
    {
        "twelve hosts, on the command line": (12, ManagedBy.COMMAND_LINE, "w11, which", "--yes"),
        "thirteen hosts, with an operator": (13, ManagedBy.OUTSIDE_OPERATOR, "w11 and 1 more hosts", "approve-removal=abc"),
    },
)
def test_how_a_person_is_asked(count, manager, names, command):
    removal = RemovalStatus(digest="abc", hosts=tuple(f"w{number}" for number in range(count)))
    expected = Problem(Reason.AWAITING_REMOVAL_APPROVAL, Says(names), remedy=Says(command), cluster=True)
    assert missing_removal_approval(removal, "c", "ns", manager) == expected
