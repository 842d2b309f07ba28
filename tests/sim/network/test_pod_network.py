"""Ready means that pods reach each other, Services and DNS. Faults are named, and hold up no repair."""

import asyncio

import pytest

from sealcluster.api import ConditionType, Reason
from sealcluster.api.status import ConditionStatus
from sealcluster.core.images.builtin import RECIPE
from sealcluster.core.images.resolved import CNI_CONFIG_LAST, NETWORK
from sealcluster.core.ops import KubeadmJoin
from sealcluster.phases.steps import join
from sim.etcd.common import restore, snapshot
from sim.network.test_moves import moved, ship
from sim.simulate import cluster, rows, simulate
from sim.updates.common import versions
from simulator import specs
from simulator.model.images import CNI, FLANNEL, NEWER, ROOTFS, application

FOUR = ("m1", "w1", "w2", "w3")


def images(network=FLANNEL, kubernetes=ROOTFS):
    return [{"name": "kubernetes", "ref": kubernetes}, {"name": "cni", "ref": network}]


def pods(sim):
    return sim.model.control_planes.pod_network


def condition(report):
    return report.conditions[ConditionType.NETWORK_HEALTHY]


def is_alarm(report):
    return condition(report).reason is Reason.NETWORK_UNHEALTHY


async def alarm(sim, limit=90):
    """Waits until the fault is the reason why the cluster is not Ready, and returns its message."""
    report = await sim.until(is_alarm, limit)
    assert condition(report).message in report.conditions[ConditionType.READY].message
    assert not report.ready
    return condition(report).message


def record_alarms(sim):
    alarms = []
    sim.each.append(lambda report: is_alarm(report) and alarms.append(condition(report).message))
    return alarms


def test_each_fault_is_named_within_90_seconds_and_ready_returns_without_it():
    async def scenario(sim):
        alarms = record_alarms(sim)
        report = await sim.settled()
        assert (alarms, condition(report).message) == ([], "pod traffic, Services and DNS work on 4 hosts")
        network = pods(sim)
        faults = [
            (network.closed_tunnels, "w3", "w3 reaches no pod on other hosts: is 8472/udp open?"),
            (network.closed_tunnels, "w1", "w1 reaches no pod on other hosts: is 8472/udp open?"),  # it has a pod of DNS
            (sim.model.network.partitions, frozenset({"w1", "w2"}), "w1, w2 reach no pod on w1, w2: is 8472/udp open?"),
            (network.small_packets_only, "w2", "pod traffic loses packets of full size from m1 to w2, from w1 to w2, from w2 to m1"),
            (network.broken_proxies, "w2", "the Service address 10.96.0.1 does not answer on w2: see the log of kube-proxy there"),
        ]
        for faulty, item, expected in faults:
            faulty.add(item)
            message = await alarm(sim)
            assert message.startswith(expected)
            assert ";" not in message, "symptoms are not listed beside their cause"
            assert sim.last.conditions[ConditionType.RECONCILING].status is ConditionStatus.FALSE
            faulty.clear()
            await sim.settled(30)
        network.crashing_agents["w2"] = "Failed to check br_netfilter"
        assert (
            await alarm(sim) == "the pod kube-flannel/kube-flannel-ds-w2 on w2 keeps crashing (exit code 1): Failed to check br_netfilter"
        )
        network.crashing_agents.clear()
        await sim.settled(40)
        assert sim.work() and sim.work() == {}, "only the creation has changed hosts"

    simulate(cluster(*FOUR, images=images()), scenario)


def test_earlier_answers_of_a_host_do_not_hide_that_it_is_cut_off():
    async def scenario(sim):
        await sim.settled()
        observer = sim.operators[-1].engine._observer
        observer.network._hosts["w2"].probed_at -= 60  # its probe is due before those of the others
        pods(sim).closed_tunnels.add("w2")
        await observer.hosts.observe_many(["w2"])
        await sim.until(lambda report: condition(report).message == "w2 reaches no pod on other hosts: is 8472/udp open?", 40)
        pods(sim).closed_tunnels.clear()

    simulate(cluster("m1", "w1", "w2", images=images()), scenario)


def test_a_new_operator_probes_with_its_first_command_on_each_host():
    async def scenario(sim):
        await sim.settled()
        await sim.operators[-1].kill()
        sim.model.ledger.calls.clear()
        first = []
        sim.each.append(lambda report: first.append((dict(sim.model.ledger.calls), report.view.network.works)))
        sim.start()
        await sim.settled()
        assert first[0] == (dict.fromkeys(FOUR, 1), True)

    simulate(cluster(*FOUR, images=images()), scenario)


def test_a_cluster_is_not_created_before_its_network_works():
    async def scenario(sim):
        pods(sim).small_packets_only.add("w1")
        ready = []
        sim.each.append(lambda report: ready.append(report.ready))
        report = await sim.until(lambda report: report.unhealthy)
        assert not any(ready)
        assert "loses packets of full size" in report.conditions[ConditionType.READY].message
        pods(sim).small_packets_only.clear()
        await sim.settled(30)

    simulate(cluster("m1", "w1", images=images()), scenario)


def test_lost_probes_a_host_firewall_a_reboot_a_maintenance_and_an_upgrade_are_no_faults():
    async def scenario(sim):
        alarms = record_alarms(sim)
        pods(sim).closed_to_pods.update(FOUR)
        await sim.settled()
        pods(sim).closed_to_pods.clear()
        ready = []
        sim.each.append(lambda report: ready.append(report.ready))
        await asyncio.sleep(120)  # a probe that is lost right after those that the firewall dropped would be one more failure in a row
        pods(sim).lost_probes.update(FOUR)
        await sim.until(lambda _: not pods(sim).lost_probes and len(ready) > 20, 400)
        assert all(ready)
        sim.model.reboot(sim.machine("w1"))
        await sim.until(lambda report: report.ready and report.view.hosts["w1"].facts.boot_id == sim.machine("w1").boot_id)
        await sim.apply(specs.spec(hosts=[{**row, "maintenance": row["name"] == "w1"} for row in rows(*FOUR)], images=images()))
        await sim.apply(cluster(*FOUR, images=images(kubernetes=NEWER)))
        assert alarms == []
        assert sim.last.view.state.network_worked_before == ""

    simulate(cluster(*FOUR, images=images()), scenario)


def test_dns_that_starts_after_all_else_works_must_answer_before_the_cluster_is_ready():
    async def scenario(sim):
        was_ready = []
        sim.each.append(lambda report: was_ready.append(report.ready))
        pods(sim).dns_starting = pods(sim).dns_wrong = True
        await sim.until(lambda report: condition(report).message.startswith("DNS cannot be probed"), 900)
        await asyncio.sleep(30)
        pods(sim).dns_starting = False
        assert (await alarm(sim, 300)).startswith("cluster DNS does not know the Service kubernetes on ")
        assert not any(was_ready)
        pods(sim).dns_wrong = False
        await sim.settled(90)

    simulate(cluster("m1", "w1", images=images()), scenario)


def test_of_another_network_only_what_is_proven_counts():
    async def scenario(sim):
        await sim.settled()
        pods(sim).dns_policy = True
        pods(sim).closed_to_pods.update(FOUR)
        remark = "cluster DNS does not answer the probes of w2, w3, which a policy may drop"
        report = await sim.until(lambda report: condition(report).message.endswith(remark), 180)
        assert report.ready
        pods(sim).crashing_agents["w1"] = "no such interface"
        assert (await alarm(sim)).endswith("on w1 keeps crashing (exit code 1): no such interface")

    simulate(cluster(*FOUR, images=images(CNI)), scenario)


def test_a_deleted_pod_network_is_named_and_a_retry_applies_it_again():
    async def scenario(sim):
        await sim.settled()
        sim.submit(sim.desired.spec, retry="with nothing to repair")
        await sim.settled()
        sim.work()
        sim.kube.network_deleted = True
        assert "kube-flannel/kube-flannel-ds is gone: `sealcluster retry` applies it again" in await alarm(sim)
        sim.model.reboot(sim.machine("w1"))
        await sim.operators[-1].kill()
        sim.start()
        await sim.until(lambda report: is_alarm(report) and report.view.healthy and report.view.hosts["w1"].facts is not None)
        assert "guest-cni" not in sim.work().get("m1", []), "somebody may be changing to another network"
        sim.submit(sim.desired.spec, retry="now")
        await sim.settled(120)
        assert "guest-cni" in sim.work()["m1"]

    simulate(cluster("m1", "w1", images=images()), scenario)


def test_a_rollout_stops_at_the_host_whose_update_broke_the_network_and_repairs_go_on():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster(*FOUR, images=images(kubernetes=NEWER)))
        await sim.until(lambda _: "v1.35.2" in versions(sim)["w1"])
        pods(sim).closed_tunnels.add("w1")
        await alarm_in_plan(sim)
        await sim.operators[-1].kill()
        sim.start()
        await alarm_in_plan(sim)
        await snapshot(sim)
        sim.submit(cluster("m1", "w1", "w2", images=images(kubernetes=NEWER), rollout={"maxUnavailable": 2}))  # w1 takes a slot
        await sim.until(lambda _: "w3" not in sim.inventory())
        await asyncio.sleep(300)
        assert versions(sim)["w2"] == {"v1.34.4"}
        pods(sim).closed_tunnels.clear()
        await sim.settled()
        assert versions(sim)["w2"] == {"v1.35.2"}

    async def alarm_in_plan(sim):
        def is_held(report):
            waits = [action.waiting_for.text for action in report.plans["rollout"].actions if action.waiting_for]
            return any("which worked before the last update: w1 reaches no pod" in text for text in waits)

        await sim.until(is_held, 600)

    simulate(cluster(*FOUR, images=images()), scenario)


def test_an_update_that_may_mend_the_network_is_not_held():
    async def scenario(sim):
        await sim.settled()
        pods(sim).broken_proxies.update(("m1", "w1"))
        await alarm(sim)
        sim.submit(cluster("m1", "w1", images=images(kubernetes=NEWER)))
        await sim.until(lambda _: set(versions(sim).values()) == {frozenset({"v1.35.2"})}, 1800)
        pods(sim).broken_proxies.clear()
        await sim.settled()

    simulate(cluster("m1", "w1", images=images()), scenario)


@pytest.mark.parametrize("network", [FLANNEL, CNI])
def test_after_the_restore_of_a_snapshot_from_before_a_move_the_nodes_have_the_present_addresses(network):
    addresses = {"m1": "10.7.0.11", "w1": "10.7.0.31"}

    async def scenario(sim):
        alarms = record_alarms(sim)
        await sim.settled()
        request = await snapshot(sim)
        ship(sim.model, addresses)
        await sim.apply(moved(("m1", "w1", "w2"), addresses, images=images(network)))
        await restore(sim, request)
        await sim.settled()
        assert {name: sim.kube.nodes[name].tunnel_address for name in addresses} == addresses
        assert "restart-host-pods" not in sim.work().get("w2", []), "it has never moved"
        assert (alarms, sim.last.view.state.restore.pending) == ([], ())

    simulate(cluster("m1", "w1", "w2", images=images(network)), scenario)


def test_what_only_pods_lack_is_named_within_90_seconds():
    async def scenario(sim):
        await sim.settled()
        network = pods(sim)
        faults = [
            (network.not_forwarding, "w3", "w3 forwards no packets of pods: set net.ipv4.ip_forward=1 there"),
            (network.not_forwarding, "w1", "w1 forwards no packets of pods: set net.ipv4.ip_forward=1 there"),  # it has a pod of DNS
            (network.dropping_forwarded, "w2", "pods on w2 reach no pod on other hosts, unlike their host: does a firewall drop"),
            (network.without_plugins, "w2", "new pods cannot start on w2: the CNI configuration of w2 needs bridge, flannel, which"),
        ]
        for faulty, host, expected in faults:
            faulty.add(host)
            message = await alarm(sim)
            assert message.startswith(expected)
            assert ";" not in message
            faulty.clear()
            await sim.settled(30)

    simulate(cluster(*FOUR, images=images()), scenario)


@pytest.mark.sampled
def test_a_deny_all_policy_in_every_namespace_is_no_fault_and_hides_none_in_the_kernel():
    async def scenario(sim):
        alarms = record_alarms(sim)
        await sim.settled()
        pods(sim).denying_namespaces.update(("default", "kube-system"))
        await asyncio.sleep(300)
        assert (alarms, sim.last.ready) == ([], True)
        pods(sim).not_forwarding.add("w2")
        pods(sim).without_plugins.add("w2")
        new_pods, forwarding = (await alarm(sim)).split("; ")
        assert (new_pods.startswith("new pods cannot start on w2"), forwarding.startswith("w2 forwards no packets")) == (True, True)

    simulate(cluster(*FOUR, images=images()), scenario)


def test_silent_pods_of_another_network_are_a_fault_only_on_a_host_that_does_not_forward():
    async def scenario(sim):
        await sim.settled()
        pods(sim).dropping_forwarded.add("w2")
        report = await sim.until(lambda report: condition(report).message.endswith("pods on w2, which a policy may drop"), 180)
        assert report.ready
        pods(sim).not_forwarding.add("w2")
        assert (await alarm(sim)).startswith("w2 forwards no packets of pods")

    simulate(cluster(*FOUR, images=images(CNI)), scenario)


@pytest.mark.parametrize("is_last", [True, False])
def test_joins_rely_on_the_pod_network_only_if_it_installs_its_configuration_last(monkeypatch, is_last):
    ref, joins = "registry.example/network:v1", {}

    def recorded_join(**fields):
        joins[fields["role"]] = fields["cni_config_last"]
        return KubeadmJoin(**fields)

    async def scenario(sim):
        labels = {NETWORK: "true", RECIPE: "4", CNI_CONFIG_LAST: str(is_last).lower()}
        sim.images.add(application(ref, "cni", "amd64", labels=labels))
        assert (await sim.settled()).view.network.works
        assert joins == {"control-plane": is_last, "worker": is_last}

    monkeypatch.setattr(join, "KubeadmJoin", recorded_join)
    simulate(cluster("m1", "m2", "w1", images=images(ref)), scenario)


@pytest.mark.parametrize("failing", ["m1", "w1"])
def test_ready_names_the_crash_of_an_agent_that_keeps_its_node_from_being_ready(failing):
    async def scenario(sim):
        pods(sim).installs_config_last = True
        pods(sim).crashing_agents[failing] = "no vxlan"
        await asyncio.sleep(900)
        assert not sim.kube.nodes[failing].ready
        assert f"on {failing} keeps crashing (exit code 1): no vxlan" in sim.last.conditions[ConditionType.READY].message
        pods(sim).crashing_agents.clear()
        await sim.settled()

    simulate(cluster("m1", "w1", images=images()), scenario)


@pytest.mark.parametrize("failing", [("m1", "w1"), ("w1",)])
def test_a_host_script_reaches_the_nodes_that_flannel_keeps_from_being_ready(failing):
    def submit(sim, script):
        sim.submit(cluster("m1", "w1", images=images(), hostScripts=[{"name": "vxlan", "script": script}]))

    async def scenario(sim):
        pods(sim).installs_config_last = True
        pods(sim).crashing_agents.update(dict.fromkeys(failing, "no vxlan"))
        await alarm(sim, 600)
        submit(sim, "true")
        await asyncio.sleep(200)
        assert "host-script:vxlan" in sim.work()[failing[0]], sim.why()
        submit(sim, "true again")  # the first one has not helped
        for name in failing:
            await asyncio.sleep(200)
            assert "host-script:vxlan" in sim.work().get(name, ()), sim.why()
            del pods(sim).crashing_agents[name]
        await sim.settled()

    simulate(cluster("m1", "w1", images=images()), scenario)


def test_a_silent_kubelet_holds_a_rollout_also_beside_a_crashing_agent():
    async def scenario(sim):
        pods(sim).installs_config_last = True
        pods(sim).crashing_agents["w1"] = "no vxlan"
        await alarm(sim, 600)
        sim.model.network.partitions.add(frozenset({"m1", "w1"}))
        await sim.until(lambda report: report.view.cluster.nodes["w1"].stale)
        sim.submit(cluster("m1", "w1", images=images(), hostScripts=[{"name": "vxlan", "script": "true"}]))
        await asyncio.sleep(200)
        assert "host-script:vxlan" not in sim.work()["m1"]
        sim.model.network.partitions.clear()
        pods(sim).crashing_agents.clear()
        await sim.settled()

    simulate(cluster("m1", "w1", images=images()), scenario)
