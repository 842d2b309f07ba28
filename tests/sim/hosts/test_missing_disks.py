"""A host that boots without a disk is named and left alone, until the disk is back or a person gives it up."""

import asyncio
from dataclasses import replace

import pytest

from sealcluster.api import REPAIR_ANNOTATION, RESTORE_ANNOTATION
from sealcluster.api.conditions import ConditionType as C
from sealcluster.core import paths
from sealcluster.core.facts import Disk
from sealcluster.rules.etcd.safeguards import safeguards_job
from sim.add_ons.common import having
from sim.etcd.common import annotate, command_in
from sim.simulate import cluster, simulate
from simulator import add_ons, scenarios
from simulator.model import data_disks, data_markers
from simulator.model.data_disks import ETCD, IMAGES, KUBELET, OURS, RUNTIME, VOLUMES
from simulator.simulation import released

SMALL = cluster("m1", "w1", "w2", hostRepair={"rebuild": True})
LARGE = cluster("m1", "m2", "m3", "w1", hostRepair={"rebuild": True})


async def lose_disk(sim, name, point, **how):
    sim.work()
    data_disks.boot_without(sim.model, sim.machine(name), point, **how)
    await named(sim, name, point)


async def named(sim, name, point):
    await sim.until(lambda report: f"{name}: its data are missing in {point}" in report.conditions[C.READY].message, 75)


async def guarded(sim, name, point):
    machine = sim.machine(name)
    await sim.until(lambda report: report.ready and not data_markers.observe(machine).is_outdated, 1200)
    assert point in machine.files.text(data_markers.RECORD)


def follow_remedy(sim):
    asked = command_in(" ".join(problem.remedy for problem in sim.last.problems))
    assert asked, sim.why()
    sim.submit(sim.desired.spec, annotations={**sim.desired.annotations, **asked}, deleting=sim.desired.deleting)


def changes(sim):
    return [(host, step) for host, steps in sim.work().items() for step in steps if not step.startswith("etcd-snapshot")]


@pytest.mark.parametrize("units_wait", [False, True], ids=["units start", "units wait"])
@pytest.mark.parametrize(
    ("spec", "name", "point"),
    [
        (LARGE, "m2", ETCD),
        (LARGE, "m2", OURS),
        (SMALL, "m1", ETCD),
        (SMALL, "m1", OURS),
        (SMALL, "m1", IMAGES),
        (SMALL, "w1", RUNTIME),
        (SMALL, "w1", KUBELET),
        (SMALL, "w1", OURS),
    ],
)
def test_a_missing_disk_is_named_and_mounting_it_is_the_whole_repair(spec, name, point, units_wait):
    async def scenario(sim):
        await sim.settled()
        members = set(sim.kube.etcd.members)
        await lose_disk(sim, name, point, units_wait=units_wait)
        await asyncio.sleep(900)
        assert [change for change in changes(sim) if change[0] == name] == []
        stalled = sim.last.conditions[C.STALLED].message
        assert f"missing in {point}" in stalled and "reboot the host" in stalled, sim.why()
        assert not any("reset" in problem.remedy.lower() for problem in sim.last.problems)
        data_disks.mount_and_reboot(sim.model, sim.machine(name), point)
        await sim.until(lambda report: report.ready, 600)
        assert set(sim.kube.etcd.members) == members

    simulate(spec, scenario)


@pytest.mark.parametrize("way", ["has it", "gets it back", "gives it up"])
def test_a_host_of_0_3_0_gets_markers_once_it_works_and_is_guarded_throughout(way):
    async def scenario(sim):
        await sim.settled()
        await sim.operators[-1].kill()
        machine = sim.machine("w1")
        data_markers.unmark(machine)
        machine.mounts[RUNTIME] = None
        state, version = await sim.management.load_state()
        await sim.management.save_state(state.with_mounts({"w1": {RUNTIME: "/"}}), version)
        sim.work()
        if way != "has it":
            data_disks.boot_without(sim.model, machine, RUNTIME)
        sim.start()
        if way != "has it":
            await named(sim, "w1", RUNTIME)
            await asyncio.sleep(200)
            assert not machine.files.exists(data_markers.RECORD)
        if way == "gives it up":
            follow_remedy(sim)
        elif way == "gets it back":
            data_disks.mount_and_reboot(sim.model, machine, RUNTIME)
        await guarded(sim, "w1", RUNTIME)
        view = (await sim.until(lambda report: not report.view.state.inventory["w1"].mounts, 120)).view
        assert way == "gives it up" or changes(sim) == [("w1", "fence"), ("w1", "mark-data")]
        former = replace(view, state=view.state.with_mounts({"w1": {RUNTIME: "/"}}))
        assert safeguards_job(view, view.hosts["m1"]).digest == safeguards_job(former, view.hosts["m1"]).digest
        await lose_disk(sim, "w1", RUNTIME)

    simulate(SMALL, scenario)


@pytest.mark.parametrize("recipe", [5, 6])
def test_moved_data_need_no_command_and_their_original_no_longer_counts(recipe):
    async def scenario(sim):
        await sim.settled()
        machine, marker = sim.machine("m1"), f"{ETCD}/{data_markers.MARKER}"
        original = machine.files.read(marker)
        data_disks.move(sim.model, machine, ETCD, recipe=recipe)
        await guarded(sim, "m1", ETCD)
        machine.files.force(marker, original)
        await named(sim, "m1", ETCD)

    simulate(SMALL, scenario)


@pytest.mark.parametrize(("name", "point"), [("w1", RUNTIME), ("w1", VOLUMES), ("w1", KUBELET), ("w1", IMAGES), ("m1", IMAGES)])
def test_a_replaced_disk_is_given_up_once_and_the_new_one_is_guarded(name, point):
    async def scenario(sim):
        await sim.settled()
        machine = sim.machine(name)
        machine.files.force(f"{VOLUMES}/pvc-1/table", b"")
        await guarded(sim, name, VOLUMES)
        data_disks.replace(sim.model, machine, point)
        await named(sim, name, point)
        follow_remedy(sim)
        if point == KUBELET:
            await sim.until(lambda report: any("kubectl delete node w1" in problem.remedy for problem in report.problems), 120)
            del sim.kube.nodes[name]
        machine.files.force(f"{VOLUMES}/pvc-2/table", b"")
        await guarded(sim, name, point)
        await lose_disk(sim, name, point, units_wait=True)
        await asyncio.sleep(120)
        assert sim.last.view.hosts[name].missing_data == (point,)

    simulate(SMALL, scenario)


def test_in_a_pause_the_way_out_of_missing_data_begins_with_its_end():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster("m1", "w1", paused=True))
        await asyncio.sleep(60)
        machine = sim.machine("m1")
        machine.files.remove(f"{ETCD}/{data_markers.MARKER}")  # as after a restore by hand
        machine.units.sicken("kubelet", f"kubelet waits for the data in {ETCD}", f"mount {ETCD}", sim.model.now())
        await asyncio.sleep(200)
        (remedy,) = {problem.remedy for problem in sim.last.problems if "acknowledge-data" in problem.remedy}
        assert "set spec.paused to false" in remedy.partition("kubectl")[0]
        sim.submit(cluster("m1", "w1"), annotations=command_in(remedy))
        await sim.settled()

    simulate(cluster("m1", "w1"), scenario)


def test_a_disk_of_containerd_that_is_empty_at_each_boot_needs_no_command():
    async def scenario(sim):
        await sim.settled()
        for boot in (data_disks.move, data_disks.replace, data_disks.replace):
            boot(sim.model, sim.machine("w1"), RUNTIME)
            await guarded(sim, "w1", RUNTIME)
        await lose_disk(sim, "w1", RUNTIME, units_wait=True)

    simulate(cluster("m1", "w1"), scenario)


def test_a_host_that_has_lost_its_journal_gets_no_advice_for_a_new_host():
    async def scenario(sim):
        await sim.settled()
        await lose_disk(sim, "w1", OURS)
        data_disks.ignore(sim.model, sim.machine("w1"), OURS)
        await asyncio.sleep(700)
        assert sim.last.problems and all("reinstall the host" in problem.remedy for problem in sim.last.problems), sim.why()

    simulate(SMALL, scenario)


def test_a_corrected_script_runs_on_the_host_that_waits_for_its_mount():
    async def scenario(sim):
        await sim.settled()
        await lose_disk(sim, "w1", RUNTIME, units_wait=True)
        sim.submit(cluster("m1", "w1", "w2", hostScripts=[{"name": "disk", "script": "touch /corrected"}]))
        await sim.until(lambda _: sim.machine("w1").files.exists("/corrected"), 300)
        await asyncio.sleep(30)
        data_disks.mount_and_reboot(sim.model, sim.machine("w1"), RUNTIME)
        await sim.settled(1200)

    simulate(SMALL, scenario)


@pytest.mark.parametrize("units_wait", [True, False], ids=["units wait", "units start"])
def test_an_add_on_is_installed_through_the_hosts_that_have_their_data(units_wait):
    hosts = ("m1", "m2", "m3", "w1")

    async def scenario(sim):
        await sim.settled()
        add_ons.push(sim)
        await lose_disk(sim, "m1", RUNTIME, units_wait=units_wait)
        sim.submit(having(add_ons.entry(add_ons.NAMES[0]), hosts=hosts))
        await sim.until(lambda report: [str(each.state) for each in report.add_ons] == ["Ready"], 600)

    simulate(having(hosts=hosts), scenario)


def test_a_member_is_replaced_once_a_person_gives_its_disk_up():
    async def scenario(sim):
        await sim.settled()
        await lose_disk(sim, "m2", ETCD, units_wait=True)
        sim.submit(LARGE, annotations={REPAIR_ANNOTATION: "m2"})
        report = await sim.until(lambda report: REPAIR_ANNOTATION in report.view.state.refusals, 60)
        assert "mount their disk or give them up" in report.view.state.refusals[REPAIR_ANNOTATION].why
        follow_remedy(sim)
        await guarded(sim, "m2", ETCD)

    simulate(LARGE, scenario)


def test_a_restore_begins_only_once_a_person_gives_the_disk_up():
    async def scenario(sim):
        await sim.settled()
        snapshot = await scenarios.take_snapshots(sim)
        await lose_disk(sim, "m1", ETCD, units_wait=True)
        sim.submit(SMALL, annotations={RESTORE_ANNOTATION: snapshot})
        await asyncio.sleep(300)
        assert not sim.last.view.restoring
        follow_remedy(sim)
        await guarded(sim, "m1", ETCD)

    simulate(SMALL, scenario)


def test_a_host_without_its_disk_can_be_removed():
    async def scenario(sim):
        await sim.settled()
        await lose_disk(sim, "w2", RUNTIME)
        await sim.apply(cluster("m1", "w1", hostRepair={"rebuild": True}))
        assert sim.inventory() == ["m1", "w1"]

    simulate(SMALL, scenario)


@pytest.mark.parametrize(
    ("before", "name", "after"),
    [(SMALL, "w1", cluster("m1", "w2")), (cluster("m1", "m2", "m3"), "m2", cluster("m1", "m3", "m4"))],
    ids=["worker", "member"],
)
def test_a_dropped_host_without_our_disk_does_not_count_as_cleaned(before, name, after):
    async def scenario(sim):
        await sim.settled()
        voters = set(sim.voters())
        await lose_disk(sim, name, OURS)
        sim.submit(after)
        await asyncio.sleep(200)
        assert name in sim.nodes() and voters <= set(sim.voters())
        assert f"missing in {OURS}" in sim.last.conditions[C.STALLED].message
        data_disks.mount_and_reboot(sim.model, sim.machine(name), OURS)
        await sim.settled(600)
        assert "clean" in sim.work()[name]

    simulate(before, scenario)


@pytest.mark.sampled
def test_a_deletion_waits_for_a_host_without_our_disk():
    async def scenario(sim):
        await sim.settled()
        await lose_disk(sim, "w1", OURS)
        sim.submit(SMALL, deleting=True)
        await sim.until(lambda report: any("w1 cannot be cleaned" in problem.message for problem in report.problems), 120)
        data_disks.mount_and_reboot(sim.model, sim.machine("w1"), OURS)
        await sim.until(released, 600)
        assert sim.machine("w1").owner is None

    simulate(SMALL, scenario)


def test_a_dropped_host_that_has_lost_our_disk_is_released_after_its_reinstallation():
    async def scenario(sim):
        await sim.settled()
        await lose_disk(sim, "w1", OURS)
        sim.submit(cluster("m1", "w2"))
        await sim.until(lambda report: "w1 cannot be cleaned" in report.conditions[C.STALLED].message, 120)
        sim.machine("w1").reinstall()
        await sim.until(lambda report: any("acknowledge-lost" in problem.remedy for problem in report.problems), 400)
        follow_remedy(sim)
        await sim.until(lambda _: sim.inventory() == ["m1", "w2"], 600)

    simulate(SMALL, scenario)


def test_the_repair_that_several_missing_nodes_offer_is_for_a_host_with_its_disks():
    async def scenario(sim):
        await sim.settled()
        await lose_disk(sim, "w1", KUBELET)
        del sim.kube.nodes["w1"], sim.kube.nodes["w2"]
        await asyncio.sleep(120)
        (problem,) = (problem for problem in sim.last.problems if "Nodes are missing" in problem.message)
        annotate(sim, command_in(problem.remedy))
        await sim.until(lambda _: "w2" in sim.kube.nodes, 400)

    simulate(SMALL, scenario)


def test_a_rejoin_waits_for_room_for_etcds_data_and_then_for_its_disk():
    async def scenario(sim):
        await sim.settled()
        machine = sim.machine("m2")
        machine.mounts[ETCD] = None
        machine.hardware.disks["/var/lib"] = Disk(1000, 400)
        del sim.kube.nodes["m2"]
        await asyncio.sleep(260)
        assert "for a copy of etcd's data" in sim.why() and not sim.last.view.leaving
        machine.hardware.disks["/var/lib"] = Disk(100_000, 80_000)
        await sim.until(lambda report: not report.view.joined(report.view.hosts["m2"]), 300)
        data_disks.boot_without(sim.model, machine, ETCD)
        await asyncio.sleep(120)
        assert "m2" not in sim.voters() and f"missing in {ETCD}" in sim.why()
        data_disks.mount_and_reboot(sim.model, machine, ETCD)
        await sim.settled(600)

    simulate(LARGE, scenario)


@pytest.mark.parametrize(("spec", "name"), [(SMALL, "m1"), (SMALL, "w1"), (LARGE, "m2")])
def test_the_files_of_the_images_come_back_on_a_new_disk_without_an_update(spec, name):
    async def scenario(sim):
        await sim.settled()
        machine, root = sim.machine(name), f"{paths.rootfs(sim.desired.name)}/"

        def root_file_system():
            return {path: machine.files.read(path) for path in machine.files.below(IMAGES) if path.startswith(root)}

        before = root_file_system()
        before.pop(f"{root}etc/registry_htpasswd", None)  # it is written before each run of the script that reads it
        assert f"{root}bin/kubeadm" in before
        sim.work()
        data_disks.replace(sim.model, machine, IMAGES)
        await named(sim, name, IMAGES)
        follow_remedy(sim)
        await guarded(sim, name, IMAGES)
        assert root_file_system() == before
        assert not {"update", "init"} & {step for _, step in changes(sim)}

    simulate(spec, scenario)
