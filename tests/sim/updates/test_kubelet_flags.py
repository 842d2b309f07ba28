"""The kubelet's flags and kubeadm's patches in `init` and `join`: their rollout, the return from refused ones, and earlier releases."""

import asyncio

from sealcluster.status.warnings import warnings
from sim.simulate import rows, simulate
from sim.updates.common import MINUTE, images, steps
from simulator import specs
from simulator.model import kubelet

NAMES = ("m1", "w1", "w2")


def cluster(flags, names=NAMES, init=None, rollout=None, **kubeadm):
    first, others = ({"nodeRegistration": {"kubeletExtraArgs": each}} for each in (flags if init is None else init, flags))
    return specs.spec(hosts=rows(*names), images=images(), kubeadm={"init": first, "join": others, **kubeadm}, rollout=rollout or {})


def flags(sim):
    return {name: [word for word in sim.machine(name).kubelet_flags.split() if "hostname" not in word] for name in sim.nodes()}


def test_flags_reach_joined_hosts_and_leave_them_and_a_wrong_one_stops_at_the_first():
    async def scenario(sim):
        await sim.settled()
        sim.machine("w1").kubelet_flags += " --by-hand=1"
        taken = steps(sim)
        await sim.apply(cluster({"event-qps": "9"}))
        assert taken == [f"configure {name}" for name in NAMES]
        arrived = {"m1": ["--event-qps=9"], "w1": ["--by-hand=1", "--event-qps=9"], "w2": ["--event-qps=9"]}
        assert flags(sim) == arrived

        taken = steps(sim)
        sim.submit(cluster({kubelet.UNKNOWN_FLAG: "1"}, (*NAMES, "w3")))
        report = await sim.until(lambda r: any(p.reason == "SettingsFailed" for p in r.problems))
        (refused,) = (p for p in report.problems if p.reason == "SettingsFailed")
        assert (refused.host, "unknown flag" in refused.message, "spec.kubeadm.init" in str(refused.remedy)) == ("m1", True, True)
        await asyncio.sleep(10 * MINUTE)
        assert taken == ["configure m1"]
        assert {name: flags(sim)[name] for name in NAMES} == arrived
        assert all(sim.kube.nodes[name].ready for name in NAMES)

        await sim.apply(cluster({}, (*NAMES, "w3")))
        assert flags(sim) == {"m1": [], "w1": ["--by-hand=1"], "w2": [], "w3": []}
        await sim.assert_new_operator_is_idle()

    simulate(cluster({"v": "2"}), scenario)


def test_only_the_hosts_of_a_document_restart_and_a_flag_for_the_cpu_manager_drains_them():
    async def scenario(sim):
        await sim.settled()
        taken = steps(sim)
        await sim.apply(cluster({"v": "2", "cpu-manager-policy": "static"}, init={"v": "2"}))
        assert taken == ["drain w1", "configure w1", "drain w2", "configure w2"]

    simulate(cluster({"v": "2"}), scenario)


def test_hosts_of_an_earlier_release_stay_as_they_are_until_their_next_settings():
    async def scenario(sim):
        await sim.settled()
        for name in NAMES:
            sim.machine(name).files.remove(kubelet.REGISTRATION)
        sim.machine("w1").kubelet_flags = "--removed-long-ago=1"  # it joined before the spec had its flag
        await sim.assert_new_operator_is_idle()
        (warning,) = (text for text in warnings(sim.last.view) if "flag" in text)
        assert "--v differs from spec.kubeadm on w1:" in warning

        report = await sim.apply(cluster({"v": "2"}, kubelet={"clusterDNS": ["169.254.20.10"]}))
        assert flags(sim) == {"m1": ["--v=2"], "w1": ["--removed-long-ago=1", "--v=2"], "w2": ["--v=2"]}
        assert {kubelet.settings(sim.machine(name))["clusterDNS"][0] for name in NAMES} == {"169.254.20.10"}
        assert not [text for text in warnings(report.view) if "flag" in text]

    simulate(cluster({"v": "2"}), scenario)


def test_the_first_edit_reaches_hosts_of_an_earlier_release_also_under_a_new_operator():
    async def scenario(sim):
        await sim.settled()
        for name in NAMES:
            sim.machine(name).files.remove(kubelet.REGISTRATION)
        sim.submit(cluster({}, rollout={"approval": "Manual"}))
        await sim.until(lambda r: any(p.reason == "AwaitingApproval" for p in r.problems))
        await sim.operators[-1].kill()
        sim.start()
        await sim.apply(cluster({}))
        assert flags(sim) == {name: [] for name in NAMES}

    simulate(cluster({"v": "2"}), scenario)
