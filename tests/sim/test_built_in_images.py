"""A cluster keeps the recipe and the inputs of its built-in image until its spec asks for something else."""

from dataclasses import replace

from sealcluster.rules.environment import application_env, host_env
from sim.lives import cluster, live
from simulator.model.catalog import HAPROXY, rootfs
from simulator.model.images import CNI

KUBERNETES = "kubernetes:v1.34.4"


def images(ref=KUBERNETES, **more):
    return [{"name": "kubernetes", "ref": ref, **more}, {"name": "cni", "ref": CNI}]


def record(life):
    return life.sim.management.history[-1].images["kubernetes"]


async def update_the_operator(life):
    """It brings a newer recipe, and upstream has published haproxy again meanwhile."""
    await life.sim.operators[-1].kill()
    life.sim.images.recipe, life.sim.images.haproxy = 2, "sha256:" + "2" * 64
    life.work()
    life.begin()
    return await life.settled()


def test_a_newer_operator_adds_a_host_and_touches_no_other_until_the_spec_asks_for_its_recipe():
    async def scenario(life):
        await life.settled()
        before = record(life)
        assert (before.recipe, before.inputs) == (1, {"amd64": {HAPROXY: life.sim.images.haproxy}})
        assert (await update_the_operator(life)).ready
        assert life.work() == {}
        await life.wish(cluster("m1", "w1", "w2", images=images()))
        assert record(life) == before
        work = life.work()
        assert "init" in work["w2"]
        assert "w1" not in work
        assert "init" not in work.get("m1", ())

        await life.wish(cluster("m1", "w1", "w2", images=images(recipe=2)))
        assert record(life).recipe == 2
        work = life.work()
        assert all("init" in work[name] for name in ("m1", "w1", "w2"))

        await life.wish(cluster("m1", "w1", "w2", images=images()))
        assert (record(life).recipe, life.work()) == (2, {})

    live(cluster("m1", "w1", images=images()), scenario)


def test_an_upgrade_over_two_minors_builds_the_step_between_with_the_same_recipe():
    async def scenario(life):
        await life.settled()
        await update_the_operator(life)
        await life.wish(cluster("m1", images=images("kubernetes:v1.36.1", recipe=1)))
        steps = {(step.ref, step.recipe) for state in life.sim.management.history for step in state.upgrade_path.values()}
        assert steps == {("kubernetes:v1.35.2", 1)}
        assert (life.sim.management.history[-1].version, record(life).recipe) == ("v1.36.1", 1)

    live(cluster("m1", images=images()), scenario)


def test_a_short_name_that_an_earlier_release_pulled_from_docker_hub_keeps_that_meaning():
    async def scenario(life):
        resolve = life.sim.images.resolve

        async def as_the_earlier_release(*arguments, origin=None, **more):
            return await resolve(*arguments, origin=origin and replace(origin, docker_hub=True), **more)

        life.sim.images.add(rootfs(KUBERNETES))
        life.sim.images.resolve = as_the_earlier_release
        await life.settled()
        pulled = record(life)
        assert pulled.recipe == 0
        life.sim.images.resolve = resolve
        assert (await update_the_operator(life)).ready
        assert (record(life), life.work()) == (pulled, {})

    live(cluster("m1", images=images()), scenario)


def test_applications_learn_the_networks_unless_the_spec_sets_these_names():
    async def scenario(life):
        view = (await life.settled()).view
        image = replace(view.any_images[1], env={"podSubnet": "192.168.0.0/16"})
        env = application_env(view, view.hosts["m1"], image)
        names = ("podSubnet", "serviceSubnet", "dnsDomain", "apiServerHost", "apiServerPort")
        assert [env[name] for name in names] == ["10.244.0.0/16", "10.96.0.0/22", "own.example", "apiserver.cluster.local", "6443"]
        assert not set(names[:2]) & set(host_env(view, view.hosts["m1"])), "the hosts' files would be rendered again"

    live(cluster("m1", network={"podSubnet": "10.244.0.0/16"}, env={"dnsDomain": "own.example"}), scenario)
