"""A record from before the end of `kubeadm init` is held as soon as one host is ahead of it."""

import pytest

from sealcluster.core.facts import EtcdFacts, Owner
from sealcluster.core.generation import Generation
from sealcluster.core.state import InitRecord, StateRecord
from sealcluster.rules.init_control_plane import init_digest
from sealcluster.rules.unrecorded_cluster import hold_for_unrecorded_cluster
from unit.core.views import CLUSTER_ID, host, journal, spec, view

JOINED = {"journal": journal("kubeadm-join")}
LATER = {"generation": Generation(1), "etcd": EtcdFacts("e7cd", "1", True, ())}


def initialised(state="done"):
    return {"journal": journal("kubeadm-init", state=state, digest=init_digest(CLUSTER_ID, 1))}


NEW, ATTEMPTED, ADOPTING = {}, {"init": InitRecord(1, "m1")}, {"adopted": True}
FREE, WAITS, STALLS = "free", "waits", "stalls"


@pytest.mark.parametrize(
    ("record", "facts", "expected"),
    [
        pytest.param(NEW, {}, FREE, id="a claimed host"),
        pytest.param(NEW, JOINED, STALLS, id="it has joined"),
        pytest.param(NEW, {**JOINED, "owner": Owner("other", "m1")}, FREE, id="it has joined another cluster"),
        pytest.param({"init": InitRecord(1, "m1", "e7cd")}, JOINED, FREE, id="the record knows the cluster"),
        pytest.param(ADOPTING, JOINED, FREE, id="an adoption was interrupted"),
        pytest.param(ADOPTING, {**JOINED, "generation": Generation(1)}, STALLS, id="an adoption has ended since"),
        pytest.param(NEW, initialised(), STALLS, id="an unknown init has succeeded"),
        pytest.param(NEW, initialised("started"), STALLS, id="an unknown init runs"),
        pytest.param(NEW, initialised("failed"), FREE, id="an unknown init has failed"),
        pytest.param(NEW, {"generation": Generation(1)}, STALLS, id="it has seen later records"),
        pytest.param(NEW, {"generation": Generation()}, FREE, id="it has seen these records"),
        pytest.param(NEW, {"generation": Generation(1), "owner": Owner("other", "m1")}, FREE, id="it has seen those of another cluster"),
        pytest.param(ATTEMPTED, initialised(), FREE, id="the recorded init has succeeded"),
        pytest.param(ATTEMPTED, {**initialised(), **LATER}, WAITS, id="later records know that success"),
        pytest.param(ATTEMPTED, {**initialised(), **LATER, "etcd": None}, STALLS, id="without etcd, this one cannot learn it"),
        pytest.param({"init": InitRecord(1, "m9")}, LATER, WAITS, id="the host of the init is not observed"),
    ],
)
def test_the_hold(record, facts, expected):
    m1 = host(spec().hosts[0], **{"owner": Owner(CLUSTER_ID, "m1"), **facts})
    hold = hold_for_unrecorded_cluster(view(hosts={"m1": m1}, state=StateRecord(CLUSTER_ID, **record)))
    assert (FREE if hold is None else STALLS if hold.problem else WAITS) == expected
