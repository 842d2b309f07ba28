"""Hosts pull over TLS with a login that only reads, and no change of that refuses a pull. `registry_trust` judges the workers."""

import asyncio
from dataclasses import replace

import pytest

import sampling
from sealcluster.api import RETIRE_AUTHORITIES_ANNOTATION, ROTATE_ALL_KEYS_ANNOTATION, ROTATE_AUTHORITIES_ANNOTATION
from sealcluster.core import paths
from sealcluster.core.rotation.authorities import replaced, rotating
from sealcluster.core.state.registry import RegistryTls
from sealcluster.render.htpasswd import htpasswd
from sealcluster.rules.registry.registry_access import reason_to_wait_for_registry, registry_warnings
from sim.simulate import cluster, rows, simulate
from simulator import scenarios
from simulator.model.images import CNI
from simulator.model.registry_access import MIRRORS, client_in, listens, refusal
from simulator.registry_trust import DOMAIN, refused_pulls, writing_logins

HOSTS = ("m1", "w1", "w2")
ON_WORKERS = {"w1": ["worker", "registry"], "w2": ["worker", "registry"]}
CLOSED = {"push": "Closed"}


def spec(recipe, *names, **more):
    images = [{"name": "kubernetes", "ref": "kubernetes:v1.34.4", "recipe": recipe}, {"name": "cni", "ref": CNI}]
    return cluster(*(names or HOSTS), images=images, registries=[{"name": "docker.io"}], **more)


def client(sim, name):
    return client_in(sim.machine(name), f"{MIRRORS}/{DOMAIN}:5000/hosts.toml", DOMAIN)


def takes_pushes(sim, name):
    return sim.machine(name).registry.admits("admin", sim.management.pki.registry_password)


def forbid_refusals(sim):
    def judge(_report):
        for refused in refused_pulls(sim.model):
            sim.model.violate(refused)

    sim.each.append(judge)


def warning(sim):
    return "".join(registry_warnings(sim.last.view))


@pytest.mark.parametrize("roles", [None, ON_WORKERS])
def test_a_cluster_changes_over_when_it_is_asked_and_can_go_back(roles):
    async def scenario(sim):
        await sim.settled()
        registry, password = sim.last.view.registry.name, sim.management.pki.registry_password
        assert "recipe 5" in warning(sim)
        assert len(writing_logins(sim.machine("w1"), password)) == 3
        forbid_refusals(sim)

        await sim.apply(spec(5, roles=roles, registry=CLOSED))
        assert sim.work()["w1"].count("update") == 1
        assert all(client(sim, name).authority for name in HOSTS)
        assert writing_logins(sim.machine("w1"), password) == []
        assert not takes_pushes(sim, registry)
        assert not warning(sim)

        await sim.apply(spec(4, roles=roles, registry=CLOSED))
        assert "not in force" in warning(sim)
        assert not any(sim.machine(name).files.below(paths.REGISTRY_ACCESS) for name in HOSTS)
        assert not sim.machine(registry).units.active(paths.PULL_UNIT)

    simulate(spec(4, roles=roles), scenario)


def test_a_running_cluster_takes_pushes_from_other_machines_only_while_the_spec_says_so():
    async def scenario(sim):
        await sim.settled()
        forbid_refusals(sim)
        first = sim.machine("m1")
        first.registry.htpasswd += htpasswd("pipeline", "theirs")
        assert listens(first, 5000)
        sim.work()

        await sim.apply(spec(6, "m1", "w1"))
        assert (listens(first, 5000), first.registry.admits("pipeline", "theirs"), takes_pushes(sim, "m1")) == (False, True, True)
        assert ("w1" in (work := sim.work()), set(work["m1"])) == (False, {"registry-access"})

        await sim.apply(spec(6, "m1", "m2", "w1"))
        await sim.apply(spec(4, "m1", "m2", "w1"))
        assert listens(first, 5000)

    simulate(spec(6, "m1", "w1", registry={"push": "Open"}), scenario)


@pytest.mark.parametrize("lacks_curl", [False, True])
def test_workers_of_a_new_cluster_never_have_the_password(lacks_curl):
    async def scenario(sim):
        def judge(report):
            password = report.view.registry_password
            if report.view.failures or (password and any(writing_logins(sim.machine(name), password) for name in ON_WORKERS)):
                sim.model.violate(f"a worker has the password, or something has failed: {report.view.failures}")

        sim.machine("w2").lacks_curl = lacks_curl
        sim.each.append(judge)
        await sim.settled()
        assert all(takes_pushes(sim, name) for name in ON_WORKERS)
        await sim.apply(spec(5, roles=ON_WORKERS, registry=CLOSED))
        assert sim.work()["w1"] == ["registry-access"]
        assert not any(takes_pushes(sim, name) for name in ON_WORKERS)
        await sim.assert_new_operator_is_idle()

    simulate(spec(5, roles=ON_WORKERS), scenario)


@pytest.mark.parametrize("seed", sampling.rotating(range(3)))
def test_a_rotation_replaces_key_and_login_although_operators_die(seed):
    async def scenario(sim):
        await sim.settled()
        before = client(sim, "w1")
        forbid_refusals(sim)
        sim.submit(sim.desired.spec, annotations={ROTATE_AUTHORITIES_ANNOTATION: "1", RETIRE_AUTHORITIES_ANNOTATION: "1"})
        for _ in range(6):
            await asyncio.sleep(sim.random.uniform(0.5, 3))
            await sim.operators[-1].kill()
            sim.start()
        await sim.until(lambda r: r.ready and replaced(r.view.pki) and not rotating(r.view.pki) and not reason_to_wait_for_registry(r.view))
        for name in ON_WORKERS:
            assert "401" in refusal(sim.machine(name), replace(client(sim, "m1"), login=before.login))
        assert client(sim, "m1").authority != before.authority
        assert "update" not in sim.work()["w1"]

    simulate(spec(5, roles=ON_WORKERS), scenario, seed)


def test_a_host_that_loses_the_role_loses_the_key_and_is_closed_too():
    async def scenario(sim):
        await sim.settled()
        forbid_refusals(sim)
        await sim.apply(spec(5, roles={"w2": ON_WORKERS["w2"]}, registry=CLOSED))
        assert not sim.machine("w1").files.exists(paths.REGISTRY_KEY)
        assert not takes_pushes(sim, "w1")

    simulate(spec(5, roles={"w1": ON_WORKERS["w1"]}), scenario)


def test_a_worker_that_deletes_its_files_gets_the_same_again_and_opens_nothing():
    async def scenario(sim):
        await sim.settled()
        worker = sim.machine("w1")
        worker.managed = {path: digest for path, digest in worker.managed.items() if not path.startswith(paths.REGISTRY_ACCESS)}
        worker.files.remove(paths.REGISTRY_ACCESS)
        sim.machine("m1").units.stop(paths.PULL_UNIT, sim.model.now())
        sim.work()
        await asyncio.sleep(600)
        work = sim.work()
        assert work["w1"] == ["registry-access"]
        assert "registry-access" not in work["m1"]
        assert list(refused_pulls(sim.model)) == []

    simulate(spec(5, registry=CLOSED), scenario)


def test_a_host_in_maintenance_can_pull_until_it_has_changed_over_too():
    async def scenario(sim):
        await sim.settled()
        forbid_refusals(sim)
        wanted = spec(5, registry=CLOSED, rollout={"maxUnavailable": 2})
        hosts = [{**row, "maintenance": row["name"] == "w2"} for row in rows(*HOSTS)]
        await sim.apply(type(wanted).model_validate(wanted.dump() | {"hosts": hosts}))
        assert "once all hosts are updated" in warning(sim)
        await sim.apply(wanted)
        assert not takes_pushes(sim, "m1")

    simulate(spec(4), scenario)


def test_a_port_that_is_in_use_delays_the_changeover_until_the_spec_names_another():
    async def scenario(sim):
        await sim.settled()
        forbid_refusals(sim)
        first = sim.machine("m1")
        first.hardware = replace(first.hardware, busy_ports=frozenset({5003}))
        await sim.apply(spec(5))
        assert "port 5003 is in use on m1" in warning(sim)
        await sim.apply(spec(5, registry={"pullPort": 5443}))
        assert {client(sim, name).port for name in HOSTS} == {5443}

    simulate(spec(4), scenario)


def test_workers_pull_from_a_rebuilt_control_plane_with_the_keys_that_they_have():
    async def scenario(sim):
        await sim.settled()
        before = client(sim, "w1")
        await scenarios.take_snapshots(sim)
        await sim.operators[-1].kill()
        await scenarios.lose_control_plane(sim)
        sim.start()
        await sim.settled()
        assert client(sim, "w1") == before
        assert list(refused_pulls(sim.model)) == []
        assert not takes_pushes(sim, "m1")

    simulate(spec(5, registry=CLOSED), scenario)


@pytest.mark.thorough
def test_hosts_do_not_follow_to_a_pull_port_that_another_process_has():
    async def scenario(sim):
        await sim.settled()
        first = sim.machine("m1")
        first.hardware = replace(first.hardware, busy_ports=frozenset({9100}))
        sim.submit(spec(5, registry={"pullPort": 9100}))
        await asyncio.sleep(120)
        assert "pullPort" in str(sim.last.view.failures)
        assert list(refused_pulls(sim.model)) == []
        await sim.apply(spec(5, registry={"pullPort": 5443}))
        assert {client(sim, name).port for name in HOSTS} == {5443}
        assert list(refused_pulls(sim.model)) == []

    simulate(spec(5), scenario)


@pytest.mark.regression
def test_behind_a_closed_port_hosts_join_and_rotate_as_before_and_change_over_once_it_is_open():
    async def scenario(sim):
        await sim.settled()
        forbid_refusals(sim)
        sim.model.network.closed_ports.add(5003)
        await sim.apply(spec(5, "m1", "w1", registry=CLOSED))
        assert "w1 cannot connect to 10.0.0.11:5003" in warning(sim)
        await sim.assert_new_operator_is_idle()
        names = (*HOSTS, "m2")
        await sim.apply(spec(5, *names, registry=CLOSED))
        sim.submit(sim.desired.spec, annotations={ROTATE_AUTHORITIES_ANNOTATION: "1", RETIRE_AUTHORITIES_ANNOTATION: "1"})
        await sim.until(lambda r: r.ready and replaced(r.view.pki) and not rotating(r.view.pki))
        assert {client(sim, name).port for name in names} == {5000}

        sim.model.network.closed_ports.clear()
        await sim.until(lambda r: r.ready and r.view.state.registry_tls == RegistryTls.ON, 600)
        assert {client(sim, name).port for name in names} == {5003}
        assert (warning(sim), sim.last.view.state.pull_targets, takes_pushes(sim, "m1")) == ("", (), False)

    simulate(spec(4, "m1", "w1"), scenario)


def test_a_port_that_closes_during_the_changeover_leaves_a_ready_cluster():
    async def scenario(sim):
        def close(report):
            if report.view.state.registry_tls:
                sim.model.network.closed_ports.add(5003)

        await sim.settled()
        sim.each.append(close)
        await sim.apply(spec(5))
        assert [client(sim, name).port for name in HOSTS] == [5003, 5000, 5000]
        assert "cannot connect" in warning(sim)

    simulate(spec(4), scenario)


def test_other_logins_outlast_a_new_password_and_end_when_pushes_are_closed():
    async def scenario(sim):
        await sim.settled()
        registry, former = sim.machine("m1").registry, sim.management.pki.registry_password
        registry.htpasswd += htpasswd("pipeline", "theirs")
        sim.submit(sim.desired.spec, annotations={ROTATE_ALL_KEYS_ANNOTATION: "1", RETIRE_AUTHORITIES_ANNOTATION: "1"})
        await sim.until(lambda r: r.ready and r.view.state.rotation.all_keys, 3000)
        assert (registry.admits("pipeline", "theirs"), registry.admits("admin", former)) == (True, False)
        await sim.apply(spec(5, "m1", registry=CLOSED))
        assert not registry.admits("pipeline", "theirs")

    simulate(spec(5, "m1"), scenario)


async def postpone(sim):
    await sim.settled()
    sim.model.network.closed_ports.add(5003)
    await sim.apply(spec(5, "m1", "w1"))


def test_behind_a_closed_port_one_edit_replaces_the_only_worker():
    async def scenario(sim):
        await sim.apply(spec(5, "m1", "w2"), 900)
        assert client(sim, "w2").port == 5000

    simulate(spec(4, "m1", "w1"), scenario, prepare=postpone)


def test_until_the_changeover_a_new_host_needs_the_plain_port():
    async def scenario(sim):
        sim.model.network.closed_ports.add(5000)
        sim.submit(spec(5))
        await sim.until(lambda r: any("10.0.0.11:5000 (registry)" in problem.message for problem in r.problems), 60)
        assert "w2" not in sim.work()
        sim.model.network.closed_ports.remove(5000)
        await sim.settled(900)

    simulate(spec(4, "m1", "w1"), scenario, prepare=postpone)
