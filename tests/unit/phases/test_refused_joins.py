"""A control-plane host that cannot join because another one is down or in maintenance: the problem names both, and the way out."""

from dataclasses import replace

from sealcluster.api import ACKNOWLEDGE_LOST_ANNOTATION
from sealcluster.core.plan import Problem
from sealcluster.core.state.power import Cause, Outage, OutageStep
from sealcluster.phases.join_control_plane import JoinControlPlane
from tables import table
from unit.core.views import journal, running_view
from unit.rules.installed import IN_MAINTENANCE, INSTALLED, job, view_of, with_learner


def model(**more):
    """m1 is down. m4 is ours and has not joined."""
    seen = running_view(4, unreachable=("m1",), **more)
    etcd = {n: h.facts.etcd for n, h in seen.hosts.items() if h.facts}
    members = tuple(m for m in etcd["m2"].members if m.name != "m4")
    hosts = {n: replace(h, facts=replace(h.facts, etcd=replace(etcd[n], members=members))) for n, h in seen.hosts.items() if h.facts}
    hosts["m4"] = replace(hosts["m4"], facts=replace(hosts["m4"].facts, etcd=None, journal=journal("claim")))
    error = Problem("HostUnreachable", "no route", "m1", "connect", terminal=False)
    hosts = {"m1": replace(seen.hosts["m1"], error=error, failures=3), **hosts}
    nodes = {n: replace(node, ready=n != "m1") for n, node in seen.cluster.nodes.items() if n != "m4"}
    return replace(seen, hosts=hosts, cluster=replace(seen.cluster, nodes=nodes))


def told(view):
    return JoinControlPlane().plan(view).problems


def test_it_names_both_hosts_and_the_commands():
    (problem,) = told(model())
    assert (problem.host, problem.reason, problem.terminal) == ("m4", "QuorumAtRisk", True)
    assert problem.message.startswith(
        "m4 cannot join the control plane while m1 is down: waiting for more healthy etcd members: 2 of 3 are healthy"
    )
    assert f"kubectl annotate sealcluster c {ACKNOWLEDGE_LOST_ANNOTATION}=m1=id-m1 -n ns --overwrite" in str(problem.remedy)


def test_a_join_of_another_host_is_no_reason_to_give_one_up():
    assert told(model(learners=("m3",))) == ()


def test_the_command_has_no_text_of_an_annotation_that_names_no_lost_machine():
    seen = replace(model(), annotations={ACKNOWLEDGE_LOST_ANNOTATION: "m2=$(reboot), m3=id-m3"})
    assert f"{ACKNOWLEDGE_LOST_ANNOTATION}=m1=id-m1,m3=id-m3 -n" in str(told(seen)[0].remedy)


POWER_CYCLE = {"m2": {"spec": {"maintenance": False}, "outage": Outage(Cause.CYCLE, OutageStep.BOOT, drains=True)}}


@table(
    "situation, is_named",
    {
        "it is in maintenance and has the learner": ({}, True),
        "it is not in maintenance": ({"m2": {"spec": {"maintenance": False}}}, False),
        "it returns by itself from a power cycle": (POWER_CYCLE, False),
        "its join still runs": ({"m2": job("kubeadm-join")}, False),
        "the learner is another one's": (with_learner("m9"), False),
    },
)
def test_a_host_in_maintenance_is_named_if_its_learner_holds_up_a_join(situation, is_named):
    view = view_of({"m2": INSTALLED | IN_MAINTENANCE, "m3": INSTALLED}, with_learner("m2"), situation)
    assert [(problem.host, problem.reason) for problem in told(view)] == ([("m3", "HostInMaintenance")] if is_named else [])
