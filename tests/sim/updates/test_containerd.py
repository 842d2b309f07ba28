"""No host is drained for an update or a reboot from which its containerd would not return with its pods."""

from dataclasses import replace

import pytest

from sealcluster.api.conditions import ConditionType
from sim.simulate import cluster, simulate
from sim.updates.common import MINUTE, Watch, images, push, versions
from simulator import specs
from simulator.model.catalog import rootfs
from simulator.model.containerd import DROP_INS, HOSTS_TOML, ONLY_A_MIRROR, WITHOUT_CRI
from simulator.model.machine import REBOOT_REQUEST, REBOOT_REQUIRED

HOSTS = ("m1", "w1")
THEIRS = f"{DROP_INS}/theirs.toml"


async def refusal(sim, words):
    report = await sim.until(lambda r: any(words in problem.message for problem in r.problems), 30 * MINUTE)
    return next(problem for problem in report.problems if words in problem.message)


@pytest.mark.parametrize("name", HOSTS)
def test_a_faulty_drop_in_is_named_and_holds_an_upgrade_before_the_drain_until_it_is_corrected(name):
    async def scenario(sim):
        await sim.settled()
        watch = Watch(sim)
        sim.machine(name).files.write(THEIRS, WITHOUT_CRI)
        await sim.until(lambda r: f"{name}: {THEIRS}" in r.assessment.details[ConditionType.DRIFTED].message, 2 * MINUTE)
        push(sim, "v1.35.1")
        sim.submit(cluster(*HOSTS, images=images("v1.35.1")))
        problem = await refusal(sim, THEIRS)
        assert (problem.host, problem.remedy) == (name, "correct or remove the file")
        assert name not in watch.order
        sim.machine(name).files.write(THEIRS, b"version = 2\n")
        await sim.settled()
        assert versions(sim)[name] == {"v1.35.1"}
        watch.stop()

    simulate(cluster(*HOSTS), scenario)


def test_a_host_that_is_cut_off_from_the_registry_holds_an_upgrade():
    async def scenario(sim):
        await sim.settled()
        watch = Watch(sim)
        intact = sim.machine("w1").files.read(HOSTS_TOML)
        sim.machine("w1").files.write(HOSTS_TOML, ONLY_A_MIRROR)
        await sim.until(lambda r: f"{HOSTS_TOML} does not lead" in r.assessment.details[ConditionType.DRIFTED].message, 2 * MINUTE)
        push(sim, "v1.35.1")
        sim.submit(cluster(*HOSTS, images=images("v1.35.1")))
        await refusal(sim, f"w1 cannot be upgraded: {HOSTS_TOML}")
        assert watch.order == []
        sim.machine("w1").files.write(HOSTS_TOML, intact)
        await sim.settled()
        watch.stop()

    simulate(cluster(*HOSTS), scenario)


def test_a_faulty_drop_in_holds_a_reboot():
    async def scenario(sim):
        await sim.settled()
        machine, watch = sim.machine("w1"), Watch(sim)
        boots = machine.boots
        machine.files.write(THEIRS, WITHOUT_CRI)
        machine.files.write(REBOOT_REQUIRED, b"")
        await refusal(sim, f"w1 is not rebooted: {THEIRS}")
        assert watch.order == []
        machine.files.remove(THEIRS)
        await sim.until(lambda r: r.ready and machine.boots > boots)
        watch.stop()

    simulate(cluster(*HOSTS, rollout={"reboot": "IfRequired"}), scenario)


def test_another_data_directory_is_refused_before_any_drain_and_another_spelling_is_not():
    def spec(**more):
        return cluster(*HOSTS, images=images("v1.34.5"), **{"env": {"criData": "/data"}, **more})

    async def scenario(sim):
        built = rootfs(images("v1.34.5")[0]["ref"], version="v1.34.5")
        sim.images.add(replace(built, info=replace(built.info, templates={"etc/config.toml.tmpl": 'root = "{{ .criData }}"\n'})))
        await sim.settled()
        watch = Watch(sim)
        sim.submit(spec(env={"criData": "/disk"}))
        problem = await refusal(sim, "criData would change from /data to /disk")
        assert "set criData: /data " in problem.remedy
        await sim.apply(spec())
        assert watch.order == []
        await sim.apply(spec(env={"criData": "/data/"}))
        watch.stop()

    simulate(spec(), scenario)


def test_a_faulty_drop_in_holds_the_reboot_after_a_task():
    async def scenario(sim):
        await sim.settled()
        machine = sim.machine("w1")
        machine.files.write(THEIRS, WITHOUT_CRI)
        sim.submit(cluster(*HOSTS, rollout=specs.OS_UPDATES))
        await refusal(sim, THEIRS)
        assert machine.boots == 1
        machine.files.remove(THEIRS)
        await sim.settled()
        assert machine.boots == 2

    simulate(cluster(*HOSTS), scenario)


@pytest.mark.parametrize("request_file", [REBOOT_REQUEST, REBOOT_REQUIRED])
def test_an_edited_task_can_correct_the_file_that_holds_its_reboot(request_file):
    async def scenario(sim):
        await sim.settled()
        sim.machine("w1").files.write(THEIRS, WITHOUT_CRI)
        sim.management.set("ConfigMap", "os", {"update.sh": f"touch {request_file}"})
        sim.submit(cluster(*HOSTS, rollout=specs.OS_UPDATES))
        await refusal(sim, THEIRS)
        sim.management.set("ConfigMap", "os", {"update.sh": f"rm {THEIRS}"})
        await sim.until(lambda report: report.ready, 20 * MINUTE)
        assert sim.machine("w1").boots == 2

    simulate(cluster(*HOSTS), scenario)
