"""The next step of an outage and the answer to a request, from what is observed and what is not."""

from dataclasses import replace

import pytest

from sealcluster.api import POWER_ANNOTATION
from sealcluster.api.remedies import ManagedBy
from sealcluster.core.cluster_facts import ClusterFacts
from sealcluster.core.errors import TransientError
from sealcluster.core.plan import Hold
from sealcluster.core.ports.power import Power, System
from sealcluster.core.power import PowerRequest
from sealcluster.core.requests import with_served
from sealcluster.core.state.power import BmcRecord, Cause, Outage, OutageStep
from sealcluster.rules import waits
from sealcluster.rules.names import REACHABLE_API_SERVER
from sealcluster.rules.power import outages
from sealcluster.rules.power.messages import power_warnings
from sealcluster.rules.power.outages import Reading, next_step
from sealcluster.rules.power.proof import system_in_outage
from sealcluster.rules.power.requests import outage_for, reason_to_refuse
from simulator.dead_hosts import with_bmcs
from tables import in_words
from unit.core.views import running_view

UUID = "4c4c4544-0042-3510-8052-b4c04f333232"
ON, OFF, BLANK = System("/1", UUID, "On"), System("/1", UUID, "Off"), System("/1", "", "On")
NOW = 100_000.0
CUT = Outage(Cause.CYCLE, OutageStep.SWITCH_OFF, request="cycle:w1", began=NOW, time=NOW)


def cluster(unreachable=("w1",), outage=None, *, has_api=True):
    """Returns the view of three control-plane hosts and a worker. Those that do not answer have a proven BMC."""
    view = running_view(3, 1, unreachable=unreachable, now=NOW, annotations={POWER_ANNOTATION: CUT.request})
    spec = with_bmcs(view.spec, after=None)
    hosts = {entry.name: replace(view.hosts[entry.name], spec=entry) for entry in spec.hosts}
    hosts["w1"] = hosts["w1"].with_outage(outage)
    state = with_served(view.state, POWER_ANNOTATION, CUT.request).with_outage("w1", outage)
    state = replace(state, bmcs={name: BmcRecord(f"{name}.bmc:443", UUID) for name in unreachable})
    nodes = view.cluster.nodes | {"w1": replace(view.cluster.nodes["w1"], ready=False)}
    facts = replace(view.cluster, nodes=nodes) if has_api else ClusterFacts()
    return replace(view, spec=spec, hosts=hosts, state=state, cluster=facts)


def step_of(outage, *reading, has_api=True):
    view = cluster(outage=outage, has_api=has_api)
    return next_step(view, view.hosts["w1"], outage, *reading)


@pytest.mark.parametrize(
    ("step", "orders", "reading", "order", "then"),
    [
        (OutageStep.SWITCH_OFF, 0, Reading(ON, None), Power.OFF, None),
        (OutageStep.SWITCH_OFF, 1, Reading(ON, 29), None, None),
        (OutageStep.SWITCH_OFF, 1, Reading(ON, 30), Power.OFF, None),
        (OutageStep.SWITCH_OFF, 1, Reading(replace(ON, power="PoweringOff"), 30), None, None),
        (OutageStep.SWITCH_OFF, 1, Reading(BLANK, 30), None, None),
        (OutageStep.SWITCH_OFF, 4, Reading(ON, 30), None, None),
        (OutageStep.SWITCH_OFF, 4, Reading(ON, 180), None, OutageStep.ENDED),
        (OutageStep.SWITCH_OFF, 1, Reading(OFF, 2), None, OutageStep.FREE),
        (OutageStep.SWITCH_ON, 0, Reading(OFF, None), Power.ON, None),
        (OutageStep.SWITCH_ON, 1, Reading(OFF, 59), None, None),
        (OutageStep.SWITCH_ON, 1, Reading(ON, 2), None, OutageStep.BOOT),
    ],
)
def test_the_reading_of_the_bmc_decides_between_an_order_a_pause_and_the_next_step(step, orders, reading, order, then):
    found = step_of(replace(CUT, step=step, orders=orders), reading)
    assert found.order is order
    assert found.then is then


def test_an_order_to_power_on_has_a_deadline():
    with pytest.raises(TransientError, match="still reports the power as Off"):
        step_of(replace(CUT, step=OutageStep.SWITCH_ON), Reading(OFF, 60))


def test_a_cut_that_is_held_up_for_a_day_is_called_off():
    held = replace(CUT, drains=True)
    assert in_words(step_of(replace(held, began=NOW - 86399)).wait) == "its drain"
    assert step_of(replace(held, began=NOW - 86400)).kind is outages.CALL_OFF


def test_powering_on_needs_no_api_and_a_cut_does():
    assert step_of(CUT, Reading(ON, None), has_api=False).wait == REACHABLE_API_SERVER
    assert step_of(replace(CUT, step=OutageStep.SWITCH_ON), Reading(OFF, None), has_api=False).order is Power.ON


@pytest.mark.parametrize("verb", [Cause.OFF, Cause.CYCLE])
def test_a_worker_is_not_taken_for_dead_because_neither_it_nor_the_api_can_be_asked(verb):
    assert reason_to_refuse(cluster(has_api=False), PowerRequest(verb, ("w1",))) == "no API server answers, so w1 cannot be drained"


def test_a_cluster_whose_api_answers_is_not_down_although_no_member_of_etcd_is_observed():
    view = cluster(unreachable=("m1", "m2", "m3"))
    assert reason_to_refuse(view, PowerRequest(Cause.CYCLE, ("m1",))).startswith("etcd would lose its quorum")
    assert not outage_for(view, view.hosts["m1"], Cause.CYCLE, "cycle:m1").urgent


def test_a_host_that_leaves_may_be_powered_on_but_not_off():
    view = cluster()
    leaving = replace(view.hosts["w1"], entry=replace(view.hosts["w1"].entry, leaving=True))
    view = replace(view, hosts=view.hosts | {"w1": leaving})
    assert reason_to_refuse(view, PowerRequest(Cause.ON, ("w1",))) == ""
    assert "is leaving" in reason_to_refuse(view, PowerRequest(Cause.OFF, ("w1",)))


def test_a_system_without_marks_is_the_host_in_its_outage_only_if_there_is_no_other():
    record, other = BmcRecord("bmc:443", UUID), System("/2", UUID[:-1] + "3", "Off")
    assert system_in_outage(record, [BLANK]) == BLANK
    assert system_in_outage(record, [BLANK, other]) is None
    assert system_in_outage(record, [other]) is None


def test_a_command_is_named_only_while_it_would_be_served():
    view = cluster(outage=replace(CUT, cause=Cause.OFF, step=OutageStep.OFF))
    assert next(power_warnings(view)).endswith("=on:w1")
    paused = replace(view, spec=view.spec.model_copy(update={"paused": True}))
    assert next(power_warnings(paused)).endswith("power on is not possible now: the cluster is paused")
    in_doubt = replace(view, hold=Hold(waits.answer("m1")), managed_by=ManagedBy.OWN_OPERATOR)
    assert next(power_warnings(in_doubt)).endswith("it would wait for m1 to answer")
