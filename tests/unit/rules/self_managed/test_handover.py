"""The rows follow "When the cluster is handed over" in docs/design/self-management.md."""

from dataclasses import replace

from sealcluster.api import RESTORE_ANNOTATION, ROTATE_ALL_KEYS_ANNOTATION, SealCluster
from sealcluster.api.built_in import OPERATOR
from sealcluster.api.cluster import API_VERSION, KIND
from sealcluster.api.conditions import Reason
from sealcluster.core.add_ons.add_on import AddOnFacts
from sealcluster.core.hosts.identity import AGENT, IDENTITY
from sealcluster.core.plan import PhasePlan, Problem
from sealcluster.core.records.sides import Side
from sealcluster.core.state.add_ons import GuestRecord
from sealcluster.rules import waits
from sealcluster.rules.names import ETCD_RESTORE, MOVE_HOSTS
from sealcluster.rules.self_managed.handover import (
    NOT_RUNNING,
    awaits_api,
    can_have_it_now,
    can_leave_to_operator,
    may_have_records_inside,
    notes_of_end,
    notes_of_take_back,
    obstacle,
    requests_for_operator,
    waits_only_for_workers,
    warnings_of_login,
)
from sealcluster.rules.self_managed.newer_side import Comparison
from tables import table
from unit.core import views
from unit.core.situations import (
    APPLICATION,
    CONTROL_PLANE,
    KEYS,
    NO_API,
    NO_IMAGES,
    NOT_CREATED,
    PAUSED,
    RECORDS_IN_DOUBT,
    RESTORING,
    Says,
    api,
    cluster,
    having,
    host_spec,
    image,
    not_joined,
    own_operator,
    started_empty,
    state,
    unreachable,
    wanted,
)


def observed(**fields):
    return api(add_ons={OPERATOR: AddOnFacts(0.0, "d", **fields)})


def planned(phase, **fields):
    return {phase: PhasePlan((views.action(phase, **fields),))}


def refused(phase, subject=""):
    return {phase: PhasePlan(problems=(Problem(Reason.INVALID_SPEC, "", phase=phase, subject=subject),))}


# While its image cannot be had, only the operator's health is judged, so no chart has to be rendered.
IMAGES = [wanted(image(), APPLICATION, image("v1", OPERATOR, "application")), having(unavailable={"amd64": {OPERATOR: "offline"}})]
WORKS = [own_operator(), IMAGES, state(guests={OPERATOR: GuestRecord("d", 0)}), observed()]
NOT_INSTALLED = "its operator is not installed"


@table(
    "situation, plans, why",
    {
        "its operator works": ([], {}, ""),
        "a worker is down, and another has not joined": ([unreachable("w1"), not_joined("w2")], {}, ""),
        "another application is refused": ([], refused("applications", "shop"), ""),
        "it does not exist": (NOT_CREATED, {}, "it is not built yet"),
        "no API server answers": (NO_API, {}, "no API server answers"),
        "a member is empty": (started_empty("m1"), {}, "etcd has lost its data on m1"),
        "the records are in doubt": (RECORDS_IN_DOUBT, {}, Says("not confirmed")),
        "the records are from a backup": (state(from_backup=True), {}, Says("not confirmed")),
        "a restore runs": (RESTORING, {}, Says("its restore")),
        "a restore has a step left": ([], planned(ETCD_RESTORE), Says("its restore")),
        "that is only housekeeping": ([], planned(ETCD_RESTORE, housekeeping=True), ""),
        "a move is stuck": ([], refused(MOVE_HOSTS), Says("moving its hosts")),
        "the operator has no replicas": (own_operator({"replicas": 0}), {}, Says("replicas: 0")),
        "its image is unknown": (NO_IMAGES, {}, NOT_INSTALLED),
        "it is refused": ([], refused("applications", OPERATOR), NOT_INSTALLED),
        "it was never applied": (state(guests={}), {}, NOT_INSTALLED),
        "its last change has failed": (state(guests={OPERATOR: GuestRecord("d", 1)}), {}, Says("as the spec asks")),
        "it was deleted": (observed(gone=True), {}, Says("as the spec asks")),
        "another tool tracks it": (observed(tracked="Argo CD"), {}, ""),
        "it is not ready": (observed(unready=("a pod",)), {}, NOT_RUNNING),
        "it was not observed": (api(add_ons={}), {}, NOT_RUNNING),
    },
)
def test_what_keeps_a_cluster_with_the_command_line(situation, plans, why):
    view = cluster(WORKS, situation)
    assert obstacle(view, plans, is_new=False) == why
    assert can_leave_to_operator(view, plans) is (why in ("", NOT_RUNNING))


@table(
    "situation, edit, running, can",
    {
        "all hosts have joined": ([], [], (), True),
        "one has not": (not_joined("w1"), [], (), False),
        "a step still runs": ([], [], ("m1",), False),
        "the spec has changed since": ([], PAUSED, (), False),
    },
)
def test_whether_a_new_cluster_is_handed_over_when_the_time_is_up(situation, edit, running, can):
    document = {"apiVersion": API_VERSION, "kind": KIND, "metadata": {"name": "c"}, "spec": cluster(WORKS, edit).spec.dump()}
    assert can_have_it_now(SealCluster.model_validate(document), cluster(WORKS, situation), {}, running, is_new=True) is can


SILENT = unreachable("w1", 60)


@table(
    "situation, plans, problems, leaves",
    {
        "work is left on a silent worker": (SILENT, planned("p", host="w1"), [], True),
        "it has been silent for less than a minute": (unreachable("w1", 59), {}, [], False),
        "a member is silent that is to be a worker": ([unreachable("m3"), host_spec("m3", roles=["worker"])], {}, [], False),
        "a worker is silent that is to be a member": ([SILENT, host_spec("w1", roles=["control-plane"])], {}, [], False),
        "other work can run": (SILENT, planned("p", host="w1") | planned("q"), [], False),
        "it waits on the worker": (SILENT, planned("p", waiting_for=waits.node("w2").behind("w1")), [], True),
        "it waits for the worker's Node": (SILENT, planned("p", waiting_for=waits.node("w1")), [], True),
        "it waits for another Node": (SILENT, planned("p", waiting_for=waits.node("w2")), [], False),
        "it waits for a person": (SILENT, planned("p", waiting_for=waits.maintenance("w2")), [], True),
        "the worker is retried": (SILENT, {}, [Problem(Reason.HOST_UNREACHABLE, "", "w1", terminal=False)], True),
        "another host is retried": (SILENT, {}, [Problem(Reason.TASK_FAILED, "", "w2", terminal=False)], False),
        "another host needs a person": (SILENT, {}, [Problem(Reason.TASK_FAILED, "", "w2")], True),
    },
)
def test_work_that_only_waits_for_silent_workers_is_left_to_the_operator(situation, plans, problems, leaves):
    assert waits_only_for_workers(cluster(situation), plans, problems) is leaves


LACKS_SECRET = [NO_API, having(problems=(Problem(Reason.SECRET_MISSING, ""),))]


@table(
    "situation, awaits",
    {
        "it has just answered": ([], True),
        "it is down": (NO_API, False),
        "only it has a Secret": (LACKS_SECRET, True),
        "no member answers": ([LACKS_SECRET, unreachable(CONTROL_PLANE)], False),
        "the records are in doubt": ([LACKS_SECRET, RECORDS_IN_DOUBT], False),
    },
)
def test_when_the_api_is_worth_waiting_for(situation, awaits):
    assert awaits_api(cluster(situation)) is awaits


@table(
    "situation, was_taken_back, may",
    {
        "the accepted spec has an operator": (own_operator(), False, True),
        "that one manages other clusters": (own_operator(values={}), False, False),
        "the cluster was taken back": ([], True, True),
        "it does not exist yet": ([own_operator(), NOT_CREATED], True, False),
    },
)
def test_which_cluster_may_hold_its_records(situation, was_taken_back, may):
    view = cluster(situation)
    assert may_have_records_inside(replace(view.state, accepted=view.spec.dump()), has_base=was_taken_back) is may


def test_only_rotations_pass_on_to_the_operator():
    assert requests_for_operator({ROTATE_ALL_KEYS_ANNOTATION: "1", RESTORE_ANNOTATION: "m1/1"}) == {ROTATE_ALL_KEYS_ANNOTATION: "1"}


@table(
    "login, warnings",
    {
        "a key": ({"ssh-privatekey": "key"}, []),
        "keys in files": ({"ssh-privatekey": "key", IDENTITY: "file"}, [Says("no other or renewed ones")]),
        "an agent and a password": ({"password": "secret", AGENT: "socket", IDENTITY: "file"}, [Says("none of ssh-agent")]),
    },
)
def test_which_keys_the_operator_does_not_get(login, warnings):
    assert list(warnings_of_login("c", "login", login)) == warnings


def test_the_end_of_self_management_names_what_goes_and_what_stays():
    found = [("Secret", "ssh"), ("Secret", "shared"), ("Secret", "pull"), ("ConfigMap", "ssh")]
    notes = [Says("no longer manages"), Says("(Secret ssh)"), Says("use them: Secret shared"), Says("count of Secret pull, ConfigMap ssh;")]
    assert list(notes_of_end("c", ["ssh"], ["shared"], found)) == notes


@table(
    "ref, warnings",
    {"an older operator": ("sealcluster:v0.0.1", []), "a newer one": ("sealcluster:v99.0.0", [Says("use the newer version")])},
)
def test_an_older_command_line_warns_when_it_takes_a_cluster_back(ref, warnings):
    view = cluster(own_operator(ref=ref))
    result = Comparison("c", None, Side({"spec": view.spec.dump()}, view.state, KEYS), is_copy=False)
    assert list(notes_of_take_back(result)) == warnings
