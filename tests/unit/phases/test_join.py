"""Which hosts join, and that a join that is repeated after an interruption and a reset waits for the same conditions as the first one."""

from dataclasses import replace

import pytest

from sealcluster.api import SealClusterSpec
from sealcluster.core.facts import JobFacts, JournalEntry, Owner
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import JOIN_JOB
from sealcluster.core.state import StateRecord
from sealcluster.core.state.kubeadm import InitRecord
from sealcluster.phases.join_control_plane import JoinControlPlane
from sealcluster.phases.join_workers import JoinWorkers
from tables import in_words
from unit.core.views import CLUSTER_ID, facts, host, journal, running_view, spec, view

INTERRUPTED = JournalEntry(JOIN_JOB, "d", 1, "started", None, 5.0)
RESET = JournalEntry("kubeadm-reset", "d", 1, "done", 0, 9.0)


def cluster_with_new_host(name, role, state):
    """A finished cluster with two control-plane hosts, one of them unhealthy, and a new host after an interrupted join and its reset."""
    running = running_view(2, unhealthy=("m2",))
    document = running.spec.model_dump(mode="json", by_alias=True, exclude_unset=True)
    document["hosts"].append({"name": name, "address": "10.0.9.9", "roles": [role]})
    larger = SealClusterSpec.model_validate(document)
    observed = facts(
        name,
        "10.0.9.9",
        owner=Owner(CLUSTER_ID, name),
        journal={**journal("claim"), JOIN_JOB: INTERRUPTED, "kubeadm-reset": RESET},
        jobs={JOIN_JOB: JobFacts(JOIN_JOB, "d", 1, state)},
    )
    entry = replace(running.hosts["m1"].entry, name=name, address="10.0.9.9", roles=(role,), machine_id=f"id-{name}")
    return replace(running, spec=larger, hosts={**running.hosts, name: HostView(name, larger.hosts[-1], entry, observed)})


def join_waits_for(phase, name, role, state):
    (action,) = [a for a in phase.plan(cluster_with_new_host(name, role, state)).actions if a.host == name]
    assert action.type.name == "join"
    return action.waiting_for


@pytest.mark.parametrize(("phase", "name", "role"), [(JoinControlPlane(), "m9", "control-plane"), (JoinWorkers(), "w9", "worker")])
def test_a_repeated_join_waits_for_the_bootstrap(phase, name, role):
    assert in_words(join_waits_for(phase, name, role, "interrupted")) == "its bootstrap"


@pytest.mark.parametrize(("phase", "name", "role"), [(JoinControlPlane(), "m9", "control-plane"), (JoinWorkers(), "w9", "worker")])
def test_a_running_join_is_resumed_whatever_is_missing(phase, name, role):
    assert join_waits_for(phase, name, role, "running") is None


@pytest.mark.parametrize(("on_record", "joining"), [(InitRecord(), ["m2", "m3"]), (InitRecord(1, "m2"), ["m1", "m3"])])
def test_the_host_of_kubeadm_init_is_not_planned_to_join(on_record, joining):
    fresh = spec(3)
    hosts = {entry.name: host(entry, owner=Owner(CLUSTER_ID, entry.name), journal=journal("claim")) for entry in fresh.hosts}
    before_init = view(fresh, hosts, state=StateRecord(CLUSTER_ID, fence=1, holder="me", init=on_record))
    assert [action.host for action in JoinControlPlane().plan(before_init).actions] == joining
