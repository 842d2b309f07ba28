"""A repaired image takes effect although its container images have the same tags."""

import pytest

from sim.simulate import cluster, simulate
from simulator.model import catalog, kubeadm
from simulator.model.execution import Failed
from simulator.model.images import CNI, ROOTFS

API_SERVER, PROXY = "kube-apiserver:v1.34.4", "kube-proxy:v1.34.4"
REPAIRED = "registry.example/repaired:v1"


def spec(*hosts, kubernetes=ROOTFS, cni=CNI, more=()):
    return cluster(*hosts, images=[{"name": "kubernetes", "ref": kubernetes}, *more, {"name": "cni", "ref": cni}])


def current(sim, host, image):
    """True if the host has what the cluster's registry serves under this tag."""
    return sim.machine(host).image_digests[image] == sim.machine("m1").registry.served().digest_of(image)


def test_a_failed_creation_is_cleaned_up_before_the_check_and_gets_the_repaired_container_image(monkeypatch):
    real, broken = kubeadm.init, []

    async def init(run, op):
        broken[:] = broken or [run.machine.image_digests[API_SERVER]]
        if run.machine.image_digests[API_SERVER] != broken[0]:
            return await real(run, op)
        run.machine.units.start("kubelet", run.now)
        await run.spend(10.0)  # the spec changes meanwhile
        raise Failed(1, "kube-apiserver keeps crashing")

    monkeypatch.setattr(kubeadm, "init", init)
    monkeypatch.setitem(catalog.SCRIPTS, "scripts/check.sh", "kubelet-is-stopped\n")

    async def scenario(sim):
        sim.images.add(catalog.rebuilt(catalog.rootfs(ROOTFS), REPAIRED, API_SERVER))
        reasons = set()
        sim.each.append(lambda report: reasons.update(problem.reason for problem in report.problems))
        await sim.until(lambda _: bool(broken))
        await sim.apply(spec("m1", kubernetes=REPAIRED))
        assert current(sim, "m1", API_SERVER)
        assert "CheckScriptFailed" not in reasons

    simulate(spec("m1"), scenario)


@pytest.mark.thorough
def test_each_host_pulls_again_in_its_update():
    async def scenario(sim):
        sim.images.add(catalog.rebuilt(catalog.rootfs(ROOTFS), REPAIRED, PROXY))
        await sim.settled()
        before = sim.machine("w1").image_digests[PROXY]
        await sim.apply(spec("m1", "w1", kubernetes=REPAIRED))
        for host, steps in sim.work().items():
            assert steps.index("update") < steps.index("pull") < steps.index("init"), host
            assert current(sim, host, PROXY)
        assert sim.machine("w1").image_digests[PROXY] != before

    simulate(spec("m1", "w1"), scenario)


@pytest.mark.thorough
def test_hosts_that_have_an_image_of_a_repaired_application_pull_it_again_once():
    async def scenario(sim):
        sim.images.add(catalog.rebuilt(catalog.application(CNI, "cni"), REPAIRED, "cni/cni:v1"))
        await sim.settled()
        assert not any("refresh-images" in steps for steps in sim.work().values())
        sim.machine("w1").images.add("cni/cni:v1")  # as its kubelet did
        await sim.apply(spec("m1", "w1", cni=REPAIRED))
        assert current(sim, "w1", "cni/cni:v1")
        assert sim.work()["w1"] == ["refresh-images"]

    simulate(spec("m1", "w1"), scenario)
