"""`sealcluster power` against all three managers."""

import json

import pytest
import yaml

from sealcluster.core.ports.power import Power
from sealcluster.core.ports.workload import OUT_OF_SERVICE
from simulator.model import bmcs
from simulator.model.lost_nodes import add_attached_pod, held_by
from simulator.model.objects import ObjectApi

from .test_managers import WORKER, managed  # noqa: F401 - a fixture

pytestmark = pytest.mark.scenarios
MANAGERS = ["local", "outside", "own"]


def the_cluster(here):
    (kube,) = here.environment.model.control_planes.by_ca.values()
    return kube


def add_worker_with_bmc(here):
    def edit(spec):
        spec["hosts"].append({**WORKER, "bmc": bmcs.entry("b")})

    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "bmc"}, "stringData": bmcs.SECRET}
    here.environment.bmcs.names["w"] = "b"
    if here.manager == "outside":
        here.put_secret("bmc", bmcs.SECRET)
        return here.change(edit, "30m")
    here.write_manifest("changed.yaml", edit)
    with (here.cli.folder / "changed.yaml").open("a") as file:
        file.write("---\n" + yaml.safe_dump(secret))
    return here("apply -f {folder}/changed.yaml --timeout 30m")


def power(here, line):
    return here(f"power {line}")


@pytest.mark.parametrize("manager", MANAGERS)
def test_a_host_is_cycled_and_switched_off_and_on(managed, manager):  # noqa: F811 - the fixture
    here = managed(manager)
    assert add_worker_with_bmc(here).code == 0
    assert json.loads(power(here, "status -o json").out) == {"hosts": [{"host": "w", "bmc": "b.bmc:443", "power": "On", "problem": ""}]}
    assert (power(here, "cycle w").code, here.environment.bmcs.of("b").orders) == (2, [])
    done = power(here, "cycle w --yes --timeout 30m")
    assert (done.code, done.err.splitlines()[-1]) == (0, "sealcluster: power cycle w: done")
    assert (here.environment.bmcs.of("b").orders, the_cluster(here).nodes["w"].unschedulable) == ([Power.OFF, Power.ON], False)

    assert power(here, "off 10.0.0.12 --yes --timeout 30m").code == 0
    assert power(here, "status w").out.split()[-1] == "Off"
    assert "w is off, and its pods and volumes were freed; to power it on" in here("status").out
    assert power(here, "on w --timeout 30m").code == 0
    assert here("retry --timeout 30m").code == 0

    done = power(here, "off default-m1 --yes --timeout 30m")
    assert (done.code, done.err.splitlines()[-1]) == (
        3,
        "sealcluster: power off default-m1: refused: the entry of default-m1 in spec.hosts has no bmc",
    )
    for line, says in (
        ("status default-m1", "has no bmc"),
        ("on x", "has no host x"),
        ("on w,default-m1", "takes one host"),
        ("on ,", "empty"),
    ):
        done = power(here, line)
        assert (done.code, says in done.err) == (2, True), done.err


@pytest.mark.parametrize("manager", MANAGERS)
@pytest.mark.sampled
def test_a_host_that_is_off_is_freed_and_returns_without_another_command(managed, manager):  # noqa: F811 - the fixture
    here = managed(manager)
    assert here.change(lambda spec: spec["hosts"].append(WORKER), "30m").code == 0
    model, api = here.environment.model, ObjectApi(here.environment.model, the_cluster(here))

    async def in_the_model(change):
        return change()

    here.environment.run(in_the_model(lambda: add_attached_pod(api, "w", "db-0")))
    done = power(here, "is-off w --yes --timeout 30m")
    assert (done.code, done.err.splitlines()[-1]) == (3, "sealcluster: power is-off w: refused: w is not off: it answers at its SSH port")

    here.environment.power_off(here.machines["b"])
    assert power(here, "is-off w --yes --timeout 30m").code == 0
    assert here.environment.run(in_the_model(lambda: held_by(api, "w", ("v1", "Pod")))) == []
    here.environment.run(in_the_model(lambda: model.power_on(here.machines["b"])))
    here.pass_time(180)
    assert OUT_OF_SERVICE not in str(the_cluster(here).nodes["w"].taints)
    assert here("retry --timeout 30m").code == 0


def test_a_request_ends_with_its_command_and_is_not_made_for_a_paused_cluster(managed):  # noqa: F811 - the fixture
    here = managed("local")
    assert add_worker_with_bmc(here).code == 0
    the_cluster(here).blocked_evictions["w"] = "a budget"
    assert power(here, "off w --yes --timeout 60m").code == 3
    the_cluster(here).blocked_evictions.clear()
    assert here("retry --timeout 30m").code == 0
    here.change(lambda spec: spec.update(paused=True), "30m")
    assert "default is paused" in power(here, "off w --yes").err
    assert (here.environment.bmcs.of("b").orders, the_cluster(here).nodes["w"].unschedulable) == ([], False)


def test_a_take_back_inherits_no_request_that_the_operator_has_not_served(managed):  # noqa: F811 - the fixture
    here = managed("own")
    assert add_worker_with_bmc(here).code == 0
    here.kill_operator()
    here.pass_time(120)
    here.patch({"metadata": {"annotations": {"sealcluster.io/power": "off:w"}}})
    assert here("take-back").code == 0
    here.start_operator()
    assert here("retry --timeout 30m").code == 0
    here.pass_time(300)
    assert here.environment.bmcs.of("b").orders == []


@pytest.mark.parametrize("manager", ["local", "outside"])
def test_a_rotation_of_the_cas_fails_while_a_worker_is_off_and_ends_once_it_is_on(managed, manager):  # noqa: F811 - the fixture
    here, path = managed(manager), "/etc/kubernetes/pki/ca.crt"
    assert add_worker_with_bmc(here).code == 0
    assert power(here, "off w --yes --timeout 30m").code == 0
    former = here.machines["a"].files.text(path).strip()
    done = here("rotate-authorities --retire --yes --timeout 30m")
    assert done.code == 3
    assert "cannot finish while w is in maintenance" in done.err
    assert "to power it on: " in done.err
    assert here("status --exit-code").code != 0
    assert power(here, "on w --timeout 30m").code == 0
    assert here("retry --timeout 30m").code == 0
    assert former not in here.machines["a"].files.text(path)


def test_a_host_that_a_deletion_needs_is_switched_on(managed):  # noqa: F811 - the fixture
    here = managed("local")
    assert add_worker_with_bmc(here).code == 0
    assert power(here, "off w --yes --timeout 30m").code == 0
    assert here("delete --reset --yes --timeout 30m").code == 3
    assert power(here, "on w --timeout 30m").code == 0
    assert here("delete --reset --yes --timeout 30m").code == 0


def test_a_quick_request_hands_a_cluster_over_that_was_taken_back(managed):  # noqa: F811 - the fixture
    here = managed("own")
    assert add_worker_with_bmc(here).code == 0
    assert here("take-back").code == 0
    done = power(here, "on w --timeout 30m")
    assert done.code == 0, done.err
    assert "is handed over" in done.err


def test_the_frozen_only_control_plane_host_is_cycled_after_a_take_back(managed):  # noqa: F811 - the fixture
    here = managed("own")
    assert add_worker_with_bmc(here).code == 0
    here.environment.bmcs.names["default-m1"] = "a"
    assert here.change(lambda spec: spec["hosts"][0].update(bmc=bmcs.entry("a")), "30m").code == 0
    here.pass_time(90)
    assert power(here, "status").code == 0

    async def freeze():
        here.environment.bmcs.freeze("a")

    here.environment.run(freeze())
    here.pass_time(200)
    assert here("take-back").code == 0
    done = power(here, "cycle default-m1 --yes --timeout 30m")
    assert here.environment.bmcs.of("a").orders == [Power.OFF, Power.ON]
    assert done.code == 0, done.err
    assert "is handed over" in done.err
