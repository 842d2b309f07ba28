"""A cluster keeps the recipe and the inputs of its built-in image until its spec asks for something else."""

from dataclasses import replace

import pytest

from sealcluster.api import SealClusterStatus
from sealcluster.cli.output import plan_table, status_tree
from sealcluster.images.builtin.recipe import revisions
from sealcluster.rules.hosts.environment import application_env, host_env
from sealcluster.status.builder import status_of
from sim.simulate import cluster, simulate
from simulator.model.catalog import HAPROXY, rootfs
from simulator.model.images import CNI

KUBERNETES = "kubernetes:v1.34.4"


def images(ref=KUBERNETES, **more):
    return [{"name": "kubernetes", "ref": ref, **more}, {"name": "cni", "ref": CNI}]


def record(sim):
    return sim.management.history[-1].images["kubernetes"]


async def update_the_operator(sim):
    """It brings a newer recipe, and upstream has published haproxy again meanwhile."""
    await sim.operators[-1].kill()
    sim.images.recipe, sim.images.haproxy = 2, "sha256:" + "2" * 64
    sim.work()
    sim.start()
    return await sim.settled()


def test_a_newer_operator_adds_a_host_and_touches_no_other_until_the_spec_asks_for_its_recipe():
    async def scenario(sim):
        await sim.settled()
        before = record(sim)
        assert (before.recipe, before.inputs) == (1, {"amd64": {HAPROXY: sim.images.haproxy}})
        assert (await update_the_operator(sim)).ready
        assert sim.work() == {}
        await sim.apply(cluster("m1", "w1", "w2", images=images()))
        assert record(sim) == before
        work = sim.work()
        assert "init" in work["w2"]
        assert "w1" not in work
        assert "init" not in work.get("m1", ())

        await sim.apply(cluster("m1", "w1", "w2", images=images(recipe=2)))
        assert record(sim).recipe == 2
        work = sim.work()
        assert all("init" in work[name] for name in ("m1", "w1", "w2"))

        await sim.apply(cluster("m1", "w1", "w2", images=images()))
        assert (record(sim).recipe, sim.work()) == (2, {})

    simulate(cluster("m1", "w1", images=images()), scenario)


def test_status_and_plan_say_what_a_newer_recipe_mends_until_the_spec_asks_for_it():
    newest = revisions()[-1]

    def texts(report):
        status = status_of(report, SealClusterStatus())
        return ["\n".join(lines) for lines in (status_tree.lines(status_tree.StatusView("demo", status)), plan_table.lines(report))]

    async def scenario(sim):
        report = await sim.settled()
        (newer,) = plan_table.document(report)["newerRecipes"]
        assert (newer["image"], newer["recipe"], report.ready, plan_table.steps(report)) == ("kubernetes", newest, True, [])
        for text in texts(report):
            assert "cannot signal each other" in text
            assert f"set `recipe: {newest}`" in text
        await sim.apply(cluster("m1", images=images(recipe=newest)))
        assert not any("recipe" in text for text in texts(await sim.settled()))

    simulate(cluster("m1", images=images()), scenario)


def test_an_upgrade_over_two_minors_builds_the_step_between_with_the_same_recipe():
    async def scenario(sim):
        await sim.settled()
        await update_the_operator(sim)
        await sim.apply(cluster("m1", images=images("kubernetes:v1.36.1", recipe=1)))
        steps = {(step.ref, step.recipe) for state in sim.management.history for step in state.upgrade_path.values()}
        assert steps == {("kubernetes:v1.35.2", 1)}
        assert (sim.management.history[-1].version, record(sim).recipe) == ("v1.36.1", 1)

    simulate(cluster("m1", images=images()), scenario)


def test_a_short_name_that_an_earlier_release_pulled_from_docker_hub_keeps_that_meaning():
    async def scenario(sim):
        resolve = sim.images.resolve

        async def as_the_earlier_release(*arguments, origin=None, **more):
            return await resolve(*arguments, origin=origin and replace(origin, docker_hub=True), **more)

        sim.images.add(rootfs(KUBERNETES))
        sim.images.resolve = as_the_earlier_release
        await sim.settled()
        pulled = record(sim)
        assert pulled.recipe == 0
        sim.images.resolve = resolve
        assert (await update_the_operator(sim)).ready
        assert (record(sim), sim.work()) == (pulled, {})
        sim.submit(cluster("m1", images=images(minimumVersions={"runc": "1.5.4"})))
        await sim.until(lambda report: any("from Docker Hub" in problem.message for problem in report.problems))

    simulate(cluster("m1", images=images()), scenario)


def test_applications_learn_the_networks_unless_the_spec_sets_these_names():
    async def scenario(sim):
        view = (await sim.settled()).view
        image = replace(view.any_images[1], env={"podSubnet": "192.168.0.0/16"})
        env = application_env(view, view.hosts["m1"], image)
        names = ("podSubnet", "serviceSubnet", "dnsDomain", "apiServerHost", "apiServerPort")
        assert [env[name] for name in names] == ["10.244.0.0/16", "10.96.0.0/16", "own.example", "apiserver.cluster.local", "6443"]
        assert not set(names[:2]) & set(host_env(view, view.hosts["m1"])), "the hosts' files would be rendered again"

    simulate(cluster("m1", network={"podSubnet": "10.244.0.0/16"}, env={"dnsDomain": "own.example"}), scenario)


@pytest.mark.parametrize("edit", [images("kubernetes:v1.35.2"), images(recipe=2)], ids=["version", "recipe"])
def test_an_edit_that_is_taken_back_before_its_approval_leaves_recipe_and_inputs(edit):
    manual = {"rollout": {"approval": "Manual"}}

    async def scenario(sim):
        await sim.settled()
        before = record(sim)
        await update_the_operator(sim)
        sim.submit(cluster("m1", images=edit, **manual))
        await sim.until(lambda report: report.blocked and record(sim).recipe == 2)
        await sim.apply(cluster("m1", images=images(), **manual), 300)
        assert record(sim) == before

    simulate(cluster("m1", images=images(), **manual), scenario)
