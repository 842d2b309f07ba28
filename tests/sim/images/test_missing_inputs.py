"""A source, a Secret or a ConfigMap that is missing holds only the work that needs it, and never counts as empty."""

import asyncio

import pytest

from sealcluster.api import AddOnState
from sealcluster.core.paths import ADDRESS_FILES
from sim.add_ons.common import SOON, having, mark, simulate_with, state_of, writes
from sim.add_ons.test_registries import FILE
from sim.network.test_control_plane_address import FIRST
from sim.simulate import cluster, rows, simulate
from sim.updates.common import images, versions
from simulator import add_ons, logins, specs
from simulator.add_ons import api, deployment, entry, greeting
from simulator.model.catalog import add_on
from simulator.model.machine import MANIFESTS

BOTH = (entry("blog"), entry("shop"))


async def restart(sim):
    await sim.operators[-1].kill()
    sim.start()


async def joins_and_repairs(sim, spec):
    """Submit a spec with the new worker w1, and wait until it has joined and `shop` is repaired. Return the report that says Stalled."""
    api(sim).delete(deployment("shop"))
    sim.submit(spec)
    await sim.until(lambda _: "w1" in sim.nodes() and api(sim).find(deployment("shop")) is not None, SOON)
    return await sim.until(lambda report: report.blocked, SOON)


def test_a_typo_in_a_version_holds_only_its_add_on_and_can_be_undone_without_a_source():
    async def scenario(sim):
        await restart(sim)
        since = mark(sim)
        report = await joins_and_repairs(sim, having(entry("blog", "v7"), entry("shop"), hosts=("m1", "w1")))
        assert [(each.name, each.state) for each in report.add_ons] == [("blog", AddOnState.FAILED), ("shop", AddOnState.READY)]
        assert report.add_ons[0].message == "pulling registry.example/blog:v7: no such image"
        sim.images.offline = True
        await sim.apply(having(*BOTH, hosts=("m1", "w1")))
        assert not [line for line in writes(sim, since) if "blog" in line]

    simulate_with(BOTH, scenario)


def test_an_installed_add_on_whose_image_nobody_has_stays_and_holds_nothing_but_upgrades():
    async def scenario(sim):
        blog = sim.images.images.pop((entry("blog")["ref"], "amd64"))
        sim.machine("m1").store.pop(sim.management.history[-1].images["blog"].descriptions["amd64"])
        await restart(sim)
        report = await joins_and_repairs(sim, having(*BOTH, hosts=("m1", "w1")))
        assert state_of(report, "blog") is AddOnState.FAILED
        sim.submit(having(*BOTH, hosts=("m1", "w1"), version="v1.35.2"))
        await asyncio.sleep(SOON)
        assert versions(sim) == {"m1": {"v1.34.4"}, "w1": {"v1.34.4"}}, "nobody knows which versions it supports"
        assert api(sim).find(deployment("blog")) is not None
        sim.images.add(blog)
        await sim.settled()

    simulate_with(BOTH, scenario)


def test_a_new_entry_that_cannot_be_had_holds_the_changes_after_it():
    async def scenario(sim):
        first = {"name": "first", "ref": "registry.example/first:v1"}
        await joins_and_repairs(sim, having(first, entry("shop"), entry("blog"), hosts=("m1", "w1")))
        assert greeting(sim, "blog") is None
        sim.images.add(add_on(first["ref"], "first", {"manifests/none.yaml": ""}))
        await sim.settled()
        assert greeting(sim, "blog") == "hello"

    simulate_with([entry("shop")], scenario)


def test_an_add_on_is_removed_although_its_new_version_cannot_be_had():
    async def scenario(sim):
        await sim.apply(having(entry("blog", "v7", mode="Remove")), SOON)
        assert api(sim).find(deployment("blog")) is None

    simulate_with([entry("blog")], scenario)


def test_a_new_cluster_is_not_touched_while_any_image_is_missing():
    async def scenario(sim):
        await sim.until(lambda report: report.blocked, SOON)
        assert sim.work() == {}

    simulate(having(entry("blog", "v7")), scenario)


CONFIG = {
    "path": "manifests/more.yaml",
    "match": "blog",
    "strategy": "override",
    "dataFrom": {"secretKeyRef": {"name": "more", "key": "k"}},
}
USES = {
    "config of an add-on": ({"configs": [CONFIG]}, "Secret", "more", {"k": "# nothing"}),
    "task": ({"rollout": {"task": specs.OS_UPDATES["task"]}}, "ConfigMap", "os", {"update.sh": "echo done"}),
    "logins": ({"apiServer": logins.API_SERVER}, "Secret", "logins", {"oidc": logins.authentication("login.example")}),
}


@pytest.mark.parametrize("use", USES)
def test_a_worker_joins_and_an_add_on_is_repaired_while_a_text_for_something_else_is_missing(use):
    fields, kind, name, data = USES[use]

    async def scenario(sim):
        sim.management.set(kind, name, data)
        await sim.apply(having(*BOTH, **fields))
        sim.management.drop(kind, name)
        await restart(sim)
        sim.work()
        report = await joins_and_repairs(sim, having(*BOTH, hosts=("m1", "w1"), **fields))
        assert [name in problem.message for problem in report.problems] == [True]
        assert set(sim.work().get("m1", ())) <= {"fence", "registry-parts", "hosts-file"}
        sim.management.set(kind, name, data)
        await sim.settled()

    simulate_with(BOTH, scenario)


def test_no_control_plane_host_joins_without_the_logins():
    async def scenario(sim):
        logins.set_issuer(sim, "login.example")
        await sim.settled()
        sim.management.drop("Secret", "logins")
        await restart(sim)
        sim.submit(cluster("m1", "m2", apiServer=logins.API_SERVER))
        await asyncio.sleep(SOON)
        assert sim.last.blocked and sim.voters() == ["m1"]
        logins.set_issuer(sim, "login.example")
        await sim.settled()

    simulate(cluster("m1", apiServer=logins.API_SERVER), scenario)


def test_a_kubelet_is_started_while_a_file_of_the_hosts_is_missing():
    config = {"path": "etc/more", "strategy": "override", "dataFrom": {"secretKeyRef": {"name": "more", "key": "k"}}}

    async def scenario(sim):
        sim.management.set("Secret", "more", {"k": "text"})
        await sim.settled()
        sim.management.drop("Secret", "more")
        await restart(sim)
        sim.work()
        sim.machine("m1").units.stop("kubelet", sim.model.now(), failed=True)
        await sim.until(lambda _: sim.machine("m1").units.active("kubelet"), SOON)
        await asyncio.sleep(SOON)
        assert sim.work() == {"m1": ["fence", "start-units"]}

    simulate(cluster("m1", images=images(), configs=[config]), scenario)


@pytest.mark.parametrize("is_restarted", [False, True])
@pytest.mark.sampled
def test_all_that_reads_no_config_is_repaired_while_a_config_is_missing(is_restarted):
    config = {"path": "etc/extra.yaml", "dataFrom": {"secretKeyRef": {"name": "extra", "key": "yaml"}}}

    async def scenario(sim):
        m1, w1 = sim.machine("m1"), sim.machine("w1")

        def kept_up():
            tree = m1.registry.served()
            return {
                "/etc/hosts": w1.hosts_text,
                "load balancer": w1.files.names(MANIFESTS),
                "registries": w1.files.text(FILE),
                "VIP": m1.files.text(ADDRESS_FILES[0]),
                "registry": set(tree.blobs) if tree else set(),
                "config": [entry.content for path, entry in w1.files.entries.items() if path.endswith(config["path"])],
            }

        sim.management.set("Secret", "extra", {"yaml": "greeting: hello"})
        await sim.settled()
        before = kept_up()
        sim.management.drop("Secret", "extra")
        if is_restarted:
            await restart(sim)
        await sim.until(lambda report: report.blocked, SOON)
        w1.reset_hosts()
        w1.files.remove(MANIFESTS)
        w1.files.remove(FILE)
        m1.files.remove(ADDRESS_FILES[0])
        m1.registry.trees.clear()
        await asyncio.sleep(300)
        assert kept_up() == before, sim.why()
        assert sim.kube.nodes["w1"].ready

    simulate(cluster("m1", "w1", configs=[config], registries=[{"name": "docker.io"}], endpoint={"address": FIRST}), scenario)


def test_an_add_on_that_lacks_one_architecture_holds_no_join():
    async def scenario(sim):
        sim.machine("w1").hardware.arch = "arm64"
        add_ons.push(sim)  # only for amd64
        await sim.settled()
        sim.submit(having(entry("blog"), hosts=("m1", "w1", "w2")))
        await sim.until(lambda _: "w2" in sim.nodes(), SOON)

    simulate(having(hosts=("m1", "w1")), scenario)


def test_a_typo_in_an_entry_that_was_removed_once_holds_only_that_entry():
    async def scenario(sim):
        await sim.apply(having(entry("shop"), entry("blog", mode="Remove")))
        await sim.apply(having(entry("shop")))
        sim.submit(having(entry("shop"), entry("blog", "v7"), hosts=("m1", "w1")))
        await sim.until(lambda _: "w1" in sim.nodes(), SOON)

    simulate_with([entry("shop"), entry("blog")], scenario)


def test_a_missing_file_of_the_api_server_makes_no_host_outdated():
    async def scenario(sim):
        logins.set_issuer(sim, "login.example")
        await sim.settled()
        sim.management.drop("Secret", "logins")
        await restart(sim)
        await asyncio.sleep(SOON / 3)
        assert not sim.last.view.updates.unconfigured, sim.why()

    simulate(cluster("m1", apiServer=logins.API_SERVER, rollout={"approval": "Manual"}), scenario)


@pytest.mark.parametrize("missing", ["task", "new entry"])
def test_a_host_returns_from_maintenance_while_an_input_of_updates_is_missing(missing):
    def spec(maintenance, *entries):
        hosts = [{**row, "maintenance": maintenance and row["name"] == "w1"} for row in rows("m1", "w1")]
        return specs.spec(hosts=hosts, images=[*images(), *entries], rollout={"task": specs.OS_UPDATES["task"]})

    async def scenario(sim):
        sim.management.set("ConfigMap", "os", {"update.sh": "echo done"})
        await sim.settled()
        sim.submit(spec(True))
        await sim.until(lambda _: sim.kube.nodes["w1"].unschedulable)
        await asyncio.sleep(SOON / 3)
        if missing == "task":
            sim.management.drop("ConfigMap", "os")
        sim.submit(spec(False) if missing == "task" else spec(False, entry("blog", "v7")))
        await asyncio.sleep(SOON)
        assert not sim.kube.nodes["w1"].unschedulable, sim.why()

    simulate(spec(False), scenario)


def test_an_upgrade_that_has_begun_is_finished_although_a_new_entry_is_mistyped():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster("m1", "w1", images=images("v1.35.2")))
        await sim.until(lambda r: "w1" in r.view.updates.updating)
        sim.submit(having(entry("blog", "v7"), version="v1.35.2", hosts=("m1", "w1")))
        await asyncio.sleep(SOON)
        assert (versions(sim)["w1"], sim.kube.nodes["w1"].unschedulable) == ({"v1.35.2"}, False), sim.why()

    simulate(cluster("m1", "w1"), scenario)


def test_a_lost_load_balancer_comes_back_while_the_next_kubernetes_cannot_be_had():
    async def scenario(sim):
        await sim.settled()
        await asyncio.sleep(120)
        sim.images.offline = True
        sim.submit(cluster("m1", "w1", images=images("v1.35.2")))
        await restart(sim)
        files = sim.machine("w1").files
        (name,) = files.names(MANIFESTS)
        before = files.text(f"{MANIFESTS}/{name}")
        files.remove(f"{MANIFESTS}/{name}")
        await sim.until(lambda _: bool(files.names(MANIFESTS)), SOON)
        assert files.text(f"{MANIFESTS}/{name}") == before

    simulate(cluster("m1", "w1"), scenario)
