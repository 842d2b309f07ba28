"""When a host may join, when the next one may follow, and when a host is reset first."""

from sealcluster.core.facts import EtcdFacts, ObservedMember
from sealcluster.rules.joins.join import has_passed_the_lock, may_be_joining, must_reset, waiting_for_cluster
from tables import in_words, table
from unit.core import views
from unit.rules.installed import (
    BLANK,
    FAILED,
    INSTALLED,
    OUTDATED,
    REMOVED,
    STARTED,
    UNREACHABLE,
    ask,
    at,
    failure,
    job,
    kubernetes,
    view_of,
)

JOINING = INSTALLED | job("kubeadm-join")


def member(healthy=True, learner=False):
    return {"etcd": EtcdFacts("e7cd", "2", healthy, (ObservedMember("1", "m1", False), ObservedMember("2", "m2", learner)))}


@table(
    "host, situation, has_passed",
    {
        "its member votes": (JOINING | member(), {}, True),
        "from v1.33 on": (JOINING | member(), {"images": (kubernetes("v1.33.0"),)}, True),
        "before v1.33": (JOINING | member(), {"images": (kubernetes("v1.32.9"),)}, False),
        "it is a learner": (JOINING | member(learner=True), {}, False),
        "it is not healthy": (JOINING | member(healthy=False), {}, False),
        "it has no member yet": (JOINING, {}, False),
        "the next host has the lock already": (JOINING, {"state": {"changing": "m3"}}, True),
        "its join has ended": (member(), {"state": {"changing": "m3"}}, False),
    },
)
def test_when_a_running_join_lets_the_next_one_begin(host, situation, has_passed):
    assert ask(has_passed_the_lock, "m2", {"m2": host, "state": {"changing": "m2"}}, situation) is has_passed


@table(
    "journal, host, is_due",
    {
        "it has never tried": ({"kubeadm-join": None}, {}, False),
        "it has joined": ({}, {}, False),
        "its join runs": ({"kubeadm-join": STARTED}, job("kubeadm-join"), False),
        "it was interrupted": ({"kubeadm-join": STARTED}, job("kubeadm-join", "interrupted"), True),
        "it has failed again": ({"kubeadm-reset": "d", "kubeadm-join": FAILED}, {}, True),
        "it was reset since": ({"kubeadm-join": FAILED, "kubeadm-reset": "d"}, {}, False),
        "that reset has failed": ({"kubeadm-join": FAILED, "kubeadm-reset": FAILED}, {}, True),
    },
)
def test_when_a_host_is_reset(journal, host, is_due):
    assert must_reset(view_of({"w1": host | {"ran": journal}}).hosts["w1"]) is is_due


HALF_UPGRADED = {"m2": OUTDATED, "m3": INSTALLED, "cluster": {"kubeadm_version": "v1.34.4"}}
REPLACED = {"m2": REMOVED | at("v1.33.1"), "m3": INSTALLED}


@table(
    "name, situation, wait",
    {
        "the cluster is idle": ("w2", {}, None),
        "only workers are being upgraded": ("w2", {"w1": OUTDATED}, None),
        "the control plane is being upgraded": ("w2", HALF_UPGRADED | {"m2": OUTDATED | at("v1.34.3")}, "m2 to be updated"),
        "its update keeps the version": ("w2", HALF_UPGRADED, None),
        "that needs a third member": ("m3", HALF_UPGRADED, None),
        "kubeadm's stored version is unknown": ("m3", HALF_UPGRADED | {"cluster": {}}, "m2 to be updated"),
        "etcd has three": ("m3", HALF_UPGRADED | {"m4": {}}, "m2 to be updated"),
        "the host that it replaces is upgraded first": ("m3", REPLACED, "m2 to be updated"),
        "that keeps failing": ("m3", REPLACED | failure("rollout/m2/upgrade"), None),
        "a Node of its name is Ready": ("w2", {"w2": {"node": {}}}, "its former Node to become NotReady"),
        "it is not Ready any more": ("w2", {"w2": {"node": {"ready": False}}}, None),
    },
)
def test_what_a_join_waits_for(name, situation, wait):
    assert in_words(ask(waiting_for_cluster, name, {"w2": INSTALLED}, situation)) == wait


def running(host, step):
    return {"running": {host: views.action("any", host=host, job=step)}}


@table(
    "host, situation, may_be",
    {
        "it is idle": (INSTALLED, {}, False),
        "its join runs": (JOINING, {}, True),
        "its join was interrupted": (INSTALLED | job("kubeadm-join", "interrupted"), {}, False),
        "another job runs": (INSTALLED | job("pull"), running("w1", "pull"), False),
        "we have just started its join": (INSTALLED, running("w1", "kubeadm-join"), True),
        "that of another host": (INSTALLED, running("w2", "kubeadm-join"), False),
        "it does not answer": (INSTALLED | UNREACHABLE, {}, True),
        "it was never claimed": (BLANK | UNREACHABLE, {}, False),
        "it has a Node": (UNREACHABLE, {}, False),
    },
)
def test_whether_a_host_may_be_joining(host, situation, may_be):
    assert ask(may_be_joining, "w1", {"w1": host}, situation) is may_be
