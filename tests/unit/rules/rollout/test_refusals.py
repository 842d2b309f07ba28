"""What follows when a host refuses new settings and returns to its former ones."""

from sealcluster.api.remedies import ManagedBy
from sealcluster.core.ops import FILES_REFUSED, KUBELET_REFUSED
from sealcluster.rules.rollout.refusals import has_refused, has_refused_predecessor, reason_to_await_kubelet_settings, settings_half_applied
from tables import in_words, table
from unit.rules.installed import BLANK, FAILED, IN_MAINTENANCE, STARTED, UNCONFIGURED, UNREACHABLE, ask, failure, tried_settings, view_of

REFUSES = tried_settings(state="failed", rc=KUBELET_REFUSED)
REFUSED_OTHERS = {"ran": {"settings": {"state": "failed", "rc": KUBELET_REFUSED}}}


def failed(name="m1", step="settings", code=KUBELET_REFUSED):
    return failure(f"rollout/{name}/settings", step=step, exit_code=code)


@table(
    "host, situation, refuses",
    {
        "its kubelet has not started": (REFUSES, failed(), True),
        "its API server has not started": (REFUSES, failed(code=FILES_REFUSED), True),
        "the job has failed otherwise": (REFUSES, failed(code=1), False),
        "another job has that exit code": (REFUSES, failed(step="init"), False),
        "another host has refused": (REFUSES, failed("w1"), False),
        "a retry was requested": (REFUSES, {}, False),
        "the spec was corrected": (REFUSED_OTHERS, failed(), False),
    },
)
def test_how_long_a_refusal_holds(host, situation, refuses):
    assert ask(has_refused, "m1", {"m1": host}, situation) is refuses


@table(
    "situation, holds",
    {
        "it has just started": ({"observed_for": 119}, True),
        "two minutes later": ({"observed_for": 120}, False),
        "it runs outside": ({"managed_by": ManagedBy.OUTSIDE_OPERATOR}, False),
        "only the kubelet has refused": ({"m1": REFUSES}, False),
        "the spec was corrected": ({"m1": {"ran": {"settings": {"digest": "former"}}}}, False),
    },
)
def test_a_new_operator_in_the_cluster_does_not_stop_its_api_again(situation, holds):
    base = {"managed_by": ManagedBy.OWN_OPERATOR, "m1": tried_settings(state="failed", rc=FILES_REFUSED)}
    assert ask(has_refused_predecessor, "m1", base, situation) is holds


@table(
    "entry, is_half_applied",
    {
        "no job has run": (None, False),
        "it has failed and cleaned up": (FAILED, False),
        "it was interrupted": (STARTED, True),
        "its time limit has ended it": (FAILED | {"rc": 124}, True),
    },
)
def test_settings_that_are_half_applied(entry, is_half_applied):
    assert settings_half_applied(view_of({"m1": {"ran": {"settings": entry}}}).hosts["m1"]) is is_half_applied


SHARED = {"state": {"made_from": {"spec.kubeadm.kubelet": "former"}}}
ACCEPTS = tried_settings()
TO_ACCEPT = "to accept the kubelet settings that the cluster stores"


@table(
    "situation, wait",
    {
        "nobody refuses": (SHARED | {"m1": ACCEPTS}, None),
        "the first control-plane host refuses": (SHARED | {"m1": REFUSES, "m2": BLANK, "m3": IN_MAINTENANCE | UNREACHABLE}, None),
        "a later one refuses": (SHARED | {"m1": ACCEPTS, "m2": REFUSES}, f"m2 {TO_ACCEPT}"),
        "a worker refuses": (SHARED | {"m1": ACCEPTS, "w1": REFUSES}, f"w1 {TO_ACCEPT}"),
        "it refuses only its own settings": ({"w1": REFUSES}, None),
        "the correction is not stored yet": ({"m2": UNCONFIGURED, "w1": REFUSED_OTHERS}, "m2 to be updated"),
        "it is stored": ({"w1": REFUSED_OTHERS}, None),
        "the mistake was never stored": ({"m1": REFUSED_OTHERS}, None),
    },
)
def test_what_a_new_worker_waits_for(situation, wait):
    assert in_words(reason_to_await_kubelet_settings(view_of(situation))) == wait
