"""The conditions name what Kubernetes and etcd know: pressure on Nodes, and a list of members that differs from the hosts."""

from dataclasses import replace

import pytest

from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.conditions import Reason
from sealcluster.core.facts import EtcdDatabase, ObservedMember
from sealcluster.kube.nodes import node_facts
from sealcluster.status.report import make_report
from unit.core.views import running_view


def condition(view, kind):
    return make_report(view, {}, {}, {}, {}).conditions[kind]


def member(number, address="", name=None):
    name = f"m{number}" if name is None else name
    return ObservedMember(f"{number:x}", name, learner=False, peer_urls=(f"https://{address or f'10.0.0.{number}'}:2380",))


def with_etcd(view, **changes):
    hosts = {n: replace(h, facts=replace(h.facts, etcd=h.facts.etcd and replace(h.facts.etcd, **changes))) for n, h in view.hosts.items()}
    return replace(view, hosts=hosts)


def with_host(view, name, **changes):
    return replace(view, hosts={**view.hosts, name: replace(view.hosts[name], **changes)})


@pytest.mark.parametrize(("name", "kind"), [("w1", C.WORKERS_READY), ("m1", C.CONTROL_PLANE_HEALTHY)])
def test_pressure_is_named_with_its_node(name, kind):
    view = running_view(1, 1)
    said = {"Ready": "True", "MemoryPressure": "True", "DiskPressure": "True", "PIDPressure": "False"}
    conditions = [{"type": key, "status": value} for key, value in said.items()]
    node = node_facts({"metadata": {"name": name, "uid": "1"}, "status": {"conditions": conditions}})
    found = condition(replace(view, cluster=replace(view.cluster, nodes={**view.cluster.nodes, name: node})), kind)
    assert found.reason is Reason.NODE_PRESSURE
    assert found.message.startswith(f"{name} has DiskPressure and MemoryPressure")


@pytest.mark.parametrize(("status", "reason", "is_named"), [("True", "AwaitingFlannel", True), ("False", "FlannelIsUp", False)])
def test_a_condition_that_a_join_has_left_is_named(status, reason, is_named):
    view = running_view(1, 1)
    conditions = [{"type": "Ready", "status": "True"}, {"type": "NetworkUnavailable", "status": status, "reason": reason}]
    node = node_facts({"metadata": {"name": "w1", "uid": "1"}, "status": {"conditions": conditions}})
    found = condition(replace(view, cluster=replace(view.cluster, nodes={**view.cluster.nodes, "w1": node})), C.WORKERS_READY)
    assert (found.reason is Reason.NODES_NOT_READY) == is_named
    assert ("w1 still has the condition NetworkUnavailable" in found.message) == is_named


@pytest.mark.parametrize(
    ("members", "message"),
    [
        ((member(1), member(2), member(3), member(9)), "m9 at https://10.0.0.9:2380, which is no control-plane host"),
        ((member(1), member(2), member(3), member(9, name="")), "`etcdctl member remove 9`"),
        ((member(1), member(2), member(3, "10.7.0.3")), "`etcdctl member update 3 --peer-urls=https://10.0.0.3:2380`"),
    ],
)
def test_members_that_differ_from_the_hosts_are_named_with_the_remedy(members, message):
    found = condition(with_etcd(running_view(3), members=members), C.ETCD_HEALTHY)
    assert found.reason is Reason.ETCD_MEMBERS_DIFFER
    assert message in found.message


def test_a_host_whose_member_was_removed_is_named():
    view = with_etcd(running_view(3), members=(member(1), member(2)))
    view = with_host(view, "m3", facts=replace(view.hosts["m3"].facts, etcd=None))
    assert condition(view, C.ETCD_HEALTHY).message.startswith("etcd lists no member for m3")


def test_peers_may_use_names_or_another_network_of_the_host():
    view = with_etcd(running_view(3), members=(member(1), member(2, "m2.example"), member(3, "10.7.0.3")))
    view = with_host(view, "m3", facts=replace(view.hosts["m3"].facts, addresses=frozenset({"10.0.0.3", "10.7.0.3"})))
    assert condition(view, C.ETCD_HEALTHY).message == "3 voting members"


def test_a_host_that_moves_may_have_its_former_address_in_the_list():
    view = with_etcd(running_view(3), members=(member(1), member(2), member(3, "10.7.0.3")))
    view = with_host(view, "m3", entry=replace(view.hosts["m3"].entry, moved_from="10.7.0.3"))
    assert condition(view, C.ETCD_HEALTHY).message == "3 voting members"


def test_the_warning_of_a_nearly_full_database_does_not_change_with_its_size():
    views = (with_etcd(running_view(3), database=EtcdDatabase(size << 20, size << 20, 100 << 20)) for size in (81, 95))
    assert {condition(view, C.ETCD_HEALTHY).message for view in views} == {
        "3 voting members; the database takes more than 80% of its quota of 100 MiB"
    }
