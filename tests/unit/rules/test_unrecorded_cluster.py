"""A record from before the end of `kubeadm init` is held as soon as one host is ahead of it."""

import pytest

from sealcluster.core.facts import Owner
from sealcluster.core.generation import Generation
from sealcluster.core.state import InitRecord, StateRecord
from sealcluster.rules.init_control_plane import init_digest
from sealcluster.rules.unrecorded_cluster import hold_for_unrecorded_cluster
from unit.core.views import CLUSTER_ID, host, journal, spec, view

JOINED = {"journal": journal("kubeadm-join")}


def initialised(state="done"):
    return {"journal": journal("kubeadm-init", state=state, digest=init_digest(CLUSTER_ID, 1))}


@pytest.mark.parametrize(
    ("init", "facts", "is_held"),
    [
        pytest.param(InitRecord(), {}, False, id="a claimed host"),
        pytest.param(InitRecord(), JOINED, True, id="it has joined"),
        pytest.param(InitRecord(), {**JOINED, "owner": Owner("other", "m1")}, False, id="it has joined another cluster"),
        pytest.param(InitRecord(1, "m1", "e7cd"), JOINED, False, id="the record knows the cluster"),
        pytest.param(InitRecord(), initialised(), True, id="an unknown init has succeeded"),
        pytest.param(InitRecord(), initialised("started"), True, id="an unknown init runs"),
        pytest.param(InitRecord(), initialised("failed"), False, id="an unknown init has failed"),
        pytest.param(InitRecord(1, "m1"), initialised(), False, id="the recorded init has succeeded"),
        pytest.param(InitRecord(), {"generation": Generation(1)}, True, id="it has seen later records"),
        pytest.param(InitRecord(), {"generation": Generation()}, False, id="it has seen these records"),
        pytest.param(InitRecord(1, "m1"), {**initialised(), "generation": Generation(1)}, False, id="the record can be taken over"),
    ],
)
def test_the_hold(init, facts, is_held):
    m1 = host(spec().hosts[0], **{"owner": Owner(CLUSTER_ID, "m1"), **facts})
    hold = hold_for_unrecorded_cluster(view(hosts={"m1": m1}, state=StateRecord(CLUSTER_ID, init=init)))
    assert (hold is not None) == is_held
