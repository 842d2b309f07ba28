"""`spec.registries` reaches all hosts without a drain."""

from sealcluster.render.registries import FOLDER
from sim.add_ons.common import SOON, having
from sim.simulate import simulate
from sim.updates.common import Watch

HOSTS = ("m1", "w1")
FILE = f"{FOLDER}/docker.io/hosts.toml"
MIRRORED = [{"name": "docker.io", "mirrors": [{"url": "https://mirror.example", "credentialsSecretRef": {"name": "mirror"}}]}]


def texts(sim):
    return {sim.machine(name).files.text(FILE) for name in HOSTS}


def test_registries_are_written_changed_repaired_and_removed():
    async def scenario(sim):
        await sim.settled()
        watch = Watch(sim)
        sim.management.set("Secret", "mirror", {"username": "puller", "password": "first"})
        await sim.apply(having(hosts=HOSTS, registries=MIRRORED), SOON)
        assert sim.work() == {name: ["registries"] for name in HOSTS}
        (first,) = texts(sim)
        assert "https://mirror.example" in first

        sim.management.set("Secret", "mirror", {"username": "puller", "password": "second"})
        await sim.until(lambda r: r.ready and first not in texts(sim), SOON)
        wanted = texts(sim)
        sim.machine("m1").files.write(FILE, b"edited")
        sim.machine("w1").files.remove(FILE)
        await sim.until(lambda r: r.ready and texts(sim) == wanted, SOON)

        await sim.apply(having(hosts=HOSTS), SOON)
        assert texts(sim) == {""}
        assert {step for steps in sim.work().values() for step in steps} <= {"registries"}
        watch.stop()
        assert watch.order == []
        await sim.assert_new_operator_is_idle()

    simulate(having(hosts=HOSTS), scenario)


def test_a_new_cluster_has_its_registries_when_it_is_ready():
    async def scenario(sim):
        sim.management.set("Secret", "mirror", {"username": "puller", "password": "first"})
        await sim.settled()
        assert all("https://mirror.example" in text for text in texts(sim))
        await sim.assert_new_operator_is_idle()

    simulate(having(hosts=HOSTS, registries=MIRRORED), scenario)


def test_a_file_that_a_person_has_written_is_not_replaced():
    async def scenario(sim):
        await sim.settled()
        sim.machine("m1").files.write(FILE, b"by hand")
        sim.submit(having(registries=[{"name": "docker.io"}]))
        await sim.until(lambda r: any("is not SealCluster's" in problem.message for problem in r.problems), SOON)
        assert sim.machine("m1").files.text(FILE) == "by hand"
        sim.machine("m1").files.remove(FILE)
        await sim.settled(SOON)

    simulate(having(), scenario)
