"""Edits that come at a bad moment: while a machine is still on its way in, or already on its way out."""

import pytest

from sim.simulate import cluster, simulate

MOMENTS = ["claim", "rootfs-parts", "check", "init", "pull", "kubeadm-join"]


def begun(sim, machine, step):
    """True once the step was started on the machine."""
    return any(key[0].startswith(f"{machine}/") and key[1] == step for key in sim.model.ledger.starts)


@pytest.mark.parametrize("moment", MOMENTS)
@pytest.mark.parametrize("newcomer", ["m2", "w1"])
def test_a_row_that_leaves_while_its_machine_is_being_made(newcomer, moment):
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster("m1", newcomer))
        await sim.until(lambda r: begun(sim, newcomer, moment))
        await sim.apply(cluster("m1"))
        assert sim.nodes() == sim.voters() == sim.inventory() == ["m1"]
        assert sim.clean(newcomer) == []
        await sim.apply(cluster("m1", newcomer))
        assert sim.nodes() == ["m1", newcomer]

    simulate(cluster("m1"), scenario, seed=MOMENTS.index(moment))


@pytest.mark.parametrize("moment", MOMENTS)
def test_an_operator_that_dies_between_the_two_edits(moment):
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster("m1", "m2", "w1"))
        await sim.until(lambda r: begun(sim, "m2", moment))
        await sim.operators[-1].kill()
        sim.submit(cluster("m1", "w1"))
        sim.start()
        await sim.settled()
        assert sim.voters() == ["m1"]
        assert sim.nodes() == sim.inventory() == ["m1", "w1"]
        assert sim.clean("m2") == []

    simulate(cluster("m1"), scenario, seed=MOMENTS.index(moment))


def test_a_row_that_was_never_claimed_just_goes():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster("m1", "w1"))
        sim.model.power_off(sim.machine("w1"))
        await sim.until(lambda r: r.view.generation == 2 and r.view.hosts["w1"].error is not None)
        await sim.apply(cluster("m1"), limit=120)
        assert "w1" not in sim.work()

    simulate(cluster("m1"), scenario)


@pytest.mark.parametrize("moment", ["begin", "cordon", "drain", "clean", "delete-node", "release"])
def test_a_row_that_comes_back_while_its_machine_leaves(moment):
    async def scenario(sim):
        await sim.settled()
        for node in sim.kube.nodes.values():
            node.pods = 10
        sim.submit(cluster("m1"))
        await sim.until(lambda r: any(a.type.name == moment and a.phase == "remove-hosts" for a in r.running.values()))
        await sim.apply(cluster("m1", "w1"))
        assert sim.nodes() == sim.inventory() == ["m1", "w1"]
        steps = sim.work().get("w1", [])
        assert "kubeadm-join" in steps, "it left and joined anew"
        assert not sim.kube.nodes["w1"].unschedulable

    simulate(cluster("m1", "w1"), scenario)


def test_a_node_that_came_back_is_emptied_again_the_next_time():
    async def scenario(sim):
        await sim.settled()
        await sim.apply(cluster("m1"))
        await sim.apply(cluster("m1", "w1"))
        sim.kube.nodes["w1"].pods = 10
        seen = []
        sim.each.append(lambda r: seen.append(sim.kube.nodes["w1"].pods if "w1" in sim.kube.nodes else -1))
        sim.machine("w1").slow = 5.0
        await sim.apply(cluster("m1"))
        assert 0 in seen, "its pods went before the machine was cleaned"

    simulate(cluster("m1", "w1"), scenario)


def test_a_machine_under_a_new_name_leaves_under_the_old_one_first():
    async def scenario(sim):
        await sim.settled()
        spec = cluster("m1", "w1")
        renamed = spec.model_dump(mode="json", by_alias=True)
        renamed["hosts"][1]["name"] = "blue"
        await sim.apply(type(spec).model_validate(renamed))
        assert sim.nodes() == sim.inventory() == ["blue", "m1"]
        assert sim.machine("w1").owner.name == "blue"

    simulate(cluster("m1", "w1"), scenario)


def test_the_registry_moves_while_it_still_serves():
    async def scenario(sim):
        await sim.settled()
        without = []

        def registry_known(report):
            for name in ("w1", "m2", "m3"):
                text = sim.machine(name).hosts_text
                server = next((line.split()[0] for line in text.splitlines() if line.endswith(" sealos.hub")), None)
                machine = sim.model.network.at(server) if server else None
                tree = machine.registry.served() if machine is not None else None
                if machine is None or not machine.units.active("registry") or tree is None or not tree.has_image("pause:v1.34.4"):
                    without.append((name, server))

        sim.each.append(registry_known)
        await sim.apply(cluster("m2", "m3", "w1"))
        assert without == []
        assert sim.model.network.resolve(sim.machine("w1"), "sealos.hub") == "10.0.0.12"
        assert sim.management.history[-1].inventory["m2"].registry
        sim.submit(cluster("m2", "m3", "w1"), deleting=True)
        await sim.until(lambda _report: False)
        assert "registry" not in sim.machine("m2").units.table, "the registry that moved is cleaned where it is now"

    simulate(cluster("m1", "m2", "m3", "w1"), scenario)


def test_the_registry_does_not_wander_when_its_host_is_away_for_a_moment():
    async def scenario(sim):
        await sim.settled()
        await sim.apply(cluster("m2", "m3", "w1"))
        await sim.apply(cluster("m1", "m2", "m3", "w1"))
        sim.work()
        sim.model.power_off(sim.machine("m2"))
        await sim.until(lambda r: r.view.hosts["m2"].failures >= 2)
        sim.model.power_on(sim.machine("m2"))
        await sim.settled()
        assert "hosts" not in sim.work().get("w1", ())
        assert sim.model.network.resolve(sim.machine("w1"), "sealos.hub") == "10.0.0.12"

    simulate(cluster("m1", "m2", "m3", "w1"), scenario)


def test_credentials_and_addresses_of_the_record_follow_the_spec():
    async def scenario(sim):
        await sim.settled()
        sim.management.set("Secret", "other", {"username": "root", "password": "secret"})
        changed = cluster("m1", "w1", ssh={"user": "root", "credentialsSecretRef": {"name": "other"}})
        await sim.apply(changed)
        assert sim.work() == {}
        assert {r.credentials_secret for r in sim.management.history[-1].inventory.values()} == {"other"}

    simulate(cluster("m1", "w1"), scenario)
