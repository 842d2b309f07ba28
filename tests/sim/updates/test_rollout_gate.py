"""Updates begin only in their windows, and only after their approval if the spec says so."""

import asyncio
import re
from datetime import UTC, datetime

import pytest

from sealcluster.api import APPROVE_ANNOTATION, SealClusterSpec, SealClusterStatus
from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.status import ConditionStatus
from sealcluster.status.builder import status_of
from sim.simulate import cluster, simulate
from simulator.model.machine import REBOOT_REQUIRED
from simulator.specs import in_force, upgraded

HOUR = 3600.0
HOSTS = ("m1", "w1", "w2")


def hour(sim):
    """Hour of the day in UTC."""
    return datetime.fromtimestamp(sim.model.now(), UTC).hour


def rollout(report):
    """What the status says about the update of the hosts."""
    found = status_of(report, SealClusterStatus()).rollout
    return (found.digest, found.updated, found.total) if found else None


def test_the_status_counts_the_updated_hosts():
    async def scenario(sim):
        await sim.settled()
        assert rollout(sim.last) is None
        seen = []
        sim.each.append(lambda report: seen.append(rollout(report)))
        await sim.apply(upgraded(cluster(*HOSTS)))
        counted = [found[1:] for found in seen if found]
        assert list(dict.fromkeys(counted)) == [(0, 3), (1, 3), (2, 3)]
        assert len({found[0] for found in seen if found}) == 1, "one rollout has one digest"
        assert rollout(sim.last) is None

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.thorough
def test_an_upgrade_begins_only_in_its_window():
    async def scenario(sim):
        await sim.settled()
        opens = (hour(sim) + 5) % 24
        drains = []
        sim.each.append(lambda r: drains.extend((a.host, hour(sim)) for a in r.running.values() if a.type.name == "drain"))
        windows = {"windows": [{"schedule": f"0 {opens} * * *", "duration": "1h"}]}
        sim.submit(upgraded(cluster(*HOSTS, rollout=windows)))
        report = await sim.until(lambda r: r.conditions[C.RECONCILING].reason == "OutsideMaintenanceWindow")
        assert f"the window 0 {opens} * * * UTC" in report.conditions[C.READY].message
        await asyncio.sleep(2 * HOUR)
        assert sim.last.conditions[C.STALLED].status is ConditionStatus.FALSE, "it is no fault that it waits"
        assert drains == []
        await sim.settled(limit=48 * HOUR)
        assert {host for host, _ in drains} == set(HOSTS)
        assert {when for _, when in drains} == {opens}

    simulate(cluster(*HOSTS), scenario, limit=100 * HOUR)


def test_an_upgrade_begins_after_its_approval_and_a_changed_one_needs_a_new_one():
    async def scenario(sim):
        await sim.settled()
        sim.submit(upgraded(cluster(*HOSTS, rollout={"approval": "Manual"})))
        report = await sim.until(lambda r: r.conditions[C.RECONCILING].reason == "AwaitingApproval")
        command = report.conditions[C.RECONCILING].message
        (digest,) = re.findall(
            rf"kubectl annotate sealcluster demo -n default --overwrite --field-manager=sealcluster {APPROVE_ANNOTATION}=(\w+)", command
        )
        assert {a.host for a in report.plans["rollout"].actions} == set(HOSTS), "people see what they approve"
        assert rollout(report) == (digest, 0, len(HOSTS))
        sim.work()
        await asyncio.sleep(HOUR)
        assert not any(node.unschedulable for node in sim.kube.nodes.values())
        more = upgraded(cluster(*HOSTS, rollout={"approval": "Manual"}, network={"proxyMode": "nftables"}))
        sim.submit(more, annotations={APPROVE_ANNOTATION: digest})
        report = await sim.until(
            lambda r: r.view.spec == in_force(more, r.view) and r.conditions[C.RECONCILING].reason == "AwaitingApproval"
        )
        assert digest not in report.conditions[C.RECONCILING].message
        (digest,) = re.findall(rf"{APPROVE_ANNOTATION}=(\w+)", report.conditions[C.RECONCILING].message)
        await sim.apply(more, annotations={APPROVE_ANNOTATION: digest})
        sim.machine("w1").files.write(REBOOT_REQUIRED, b"")
        rebooting = SealClusterSpec.model_validate(more.dump() | {"rollout": {"approval": "Manual", "reboot": "IfRequired"}})
        await sim.apply(rebooting, annotations={APPROVE_ANNOTATION: digest})
        assert sim.machine("w1").boots == 2, "the spec allows reboots for good"

    simulate(cluster(*HOSTS), scenario)


def test_a_reboot_that_waits_for_its_window_leaves_the_cluster_ready():
    async def scenario(sim):
        await sim.settled()
        sim.machine("w1").files.write(REBOOT_REQUIRED, b"")
        opens = (hour(sim) + 5) % 24
        windows = [{"schedule": f"0 {opens} * * *", "duration": "1h"}]
        await sim.apply(cluster(*HOSTS, rollout={"reboot": "IfRequired", "windows": windows}))
        assert sim.machine("w1").boots == 1
        sim.work()
        await sim.until(lambda _: sim.machine("w1").boots == 2, limit=48 * HOUR)
        assert hour(sim) == opens

    simulate(cluster(*HOSTS), scenario, limit=100 * HOUR)


def test_a_new_cluster_needs_no_approval():
    async def scenario(sim):
        await sim.settled()

    simulate(cluster("m1", "w1", rollout={"approval": "Manual", "windows": [{"schedule": "0 0 29 2 *", "duration": "1h"}]}), scenario)
