"""`validate --previous` predicts which hosts an edit drains, restarts and resets. `make sim-previews` tries more edits."""

import pytest

import sampling
from sealcluster.rules.versions.effects import Effect, Kind
from simulator import previews
from simulator.previews import DRAINED, RESET, Edit
from simulator.spec_edits import Change


def test_a_drain_a_restart_and_a_reset_are_predicted():
    edits = [
        Edit(1, [Change("hostScripts[].name", "own")]),
        Edit(1, [Change("kubeadm.cluster", {"etcd": {"local": {"serverCertSANs": ["etcd.example"]}}})]),
        Edit(1, [Change("hosts[].name", "w9", "w1")]),
        Edit(1, [Change("apiServer.auditPolicyFrom", {"secretKeyRef": {"name": "audit", "key": "text"}})]),
        Edit(1, [Change("configs[].path", "etc/model.conf"), Change("hosts[].kubelet", {"maxPods": 50}, "w1")]),
    ]
    events = [("w1", DRAINED), ("m1", "kubelet"), ("w1", RESET), ("m1", "kube-scheduler"), ("w1", DRAINED)]
    for (edit, verdict), event in zip(previews.verdicts(edits), events, strict=True):
        assert (verdict.mistakes, event in verdict.events) == ([], True), edit


@pytest.mark.thorough
def test_a_name_for_the_api_stops_nothing():
    ((_, verdict),) = previews.verdicts([Edit(1, [Change("endpoint.host", "10.0.0.11")])])
    assert (verdict.mistakes, list(verdict.events)) == ([], [])


@pytest.mark.thorough
def test_edits_of_the_kubelets_flags_are_predicted():
    def flag(document, name):
        return Change(f"kubeadm.{document}", {"nodeRegistration": {"kubeletExtraArgs": {name: "9"}}})

    edits = [Edit(1, [flag("init", "v")]), Edit(1, [flag("join", "max-pods")]), Edit(1, [flag("init", "max-pods"), flag("join", "v")])]
    events = [("m1", "kubelet"), ("w1", DRAINED), ("m1", DRAINED)]
    for (edit, verdict), event in zip(previews.verdicts(edits), events, strict=True):
        assert (verdict.mistakes, event in verdict.events) == ([], True), edit


@pytest.mark.thorough
@pytest.mark.parametrize("seed", sampling.rotating(range(1, 6)))
def test_a_random_edit_does_what_was_predicted(seed):
    ((edit, verdict),) = previews.verdicts([previews.draw(seed)])
    assert verdict.mistakes == [], edit


@pytest.mark.cheap
@pytest.mark.parametrize(
    ("effect", "event", "expected"),
    [
        (Effect("f", Kind.APPLY), ("w1", DRAINED), ["not predicted: drain on w1"]),
        (Effect("f", Kind.UPDATE_IN_PLACE, ("w1",)), ("w1", DRAINED), ["not predicted: drain on w1"]),
        (Effect("f", Kind.DRAIN, ("w1",), doubt="why"), ("w1", RESET), ["not predicted: reset on w1"]),
        (Effect("f", Kind.DRAIN, ("w1",), doubt="why"), ("w2", "kubelet"), ["not predicted: kubelet on w2"]),
        (Effect("f", Kind.RESTART, ("m1",), "kubelet", doubt="why"), ("m1", "etcd"), ["not predicted: etcd on m1"]),
        (Effect("f", Kind.DRAIN, ("w1",)), ("w1", "kubelet"), ["f: predicted, but no drain on w1"]),
        (Effect("f", Kind.DRAIN, ("w1",), doubt="why"), ("w1", "kubelet"), []),
    ],
)
def test_the_judge_notices_what_is_missed_and_what_is_falsely_claimed(effect, event, expected):
    assert list(previews.mistakes([effect], {event})) == expected
