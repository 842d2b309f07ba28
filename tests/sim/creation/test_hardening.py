"""New clusters are hardened from their `kubeadm init` on. A host that joins gets what its cluster has."""

import asyncio
from dataclasses import replace
from pathlib import Path

import pytest
import yaml

from sealcluster.pki.encryption import with_key
from sealcluster.status.clusterfile import clusterfile
from simulator import clock, invariants, scenarios, specs
from simulator.model.machine import Machine
from simulator.release_records import restore
from simulator.simulation import Simulation

OLD = Path(__file__).parents[2] / "golden/releases/0.1/highly-available"
AUDIT_POLICY, KUBELET_CONFIG = "/etc/kubernetes/audit-policy.yml", "/var/lib/kubelet/config.yaml"


def told(scenario):
    async def main():
        sim = await scenario()
        try:
            assert invariants.violations(sim) == []
        finally:
            await sim.end()

    clock.run(main(), limit=100_000)


def mode(machine, path):
    entry = machine.files.entries.get(path)
    return entry and entry.mode


def init_flags(sim, component):
    text = sim.model.machine("m1").files.text(f"/var/lib/sealos/data/{sim.name}/etc/kubeadm-init.yaml")
    cluster = next(d for d in yaml.safe_load_all(text) if d["kind"] == "ClusterConfiguration")
    return {flag["name"]: flag["value"] for flag in cluster[component]["extraArgs"]}


def test_a_new_cluster_is_hardened_on_every_host():
    async def scenario():
        sim = Simulation(1, specs.spec(2, 1))
        sim.start()
        report = await sim.until(scenarios.ready, scenarios.PATIENCE)
        for_sealos = clusterfile(report.view, ready=True)
        assert "enable-aggregator-routing" in for_sealos
        assert "encryption" not in for_sealos, "sealos has no such file"
        for component in ("apiServer", "controllerManager", "scheduler"):
            assert init_flags(sim, component)["profiling"] == "false"
        assert {name: mode(m, KUBELET_CONFIG) for name, m in sim.model.machines.items()} == {"m1": 0o600, "m2": 0o600, "w1": 0o600}
        assert {name: mode(m, AUDIT_POLICY) for name, m in sim.model.machines.items()} == {"m1": 0o600, "m2": 0o600, "w1": None}
        assert init_flags(sim, "apiServer")["kubelet-certificate-authority"] == "/etc/kubernetes/pki/ca.crt"
        assert kube(sim).serving == {h.name: {h.name, h.address} for h in sim.desired.spec.hosts}
        return sim

    told(scenario)


def kube(sim):
    return sim.model.kube_of(sim.state_id())


def test_a_kubelet_gets_no_certificate_for_another_machine():
    """A person is told, and decides."""

    async def scenario():
        sim = Simulation(1, specs.spec(1, 1))
        sim.start()
        await sim.until(scenarios.ready, scenarios.PATIENCE)
        await asyncio.sleep(scenarios.QUIET)
        kube(sim).nodes["w1"].addresses |= {specs.address(1)}
        kube(sim).request_serving_certificate("w1", kube(sim).nodes["w1"].addresses)
        kube(sim).request_serving_certificate("stranger", frozenset({"stranger"}))
        report = await sim.until(lambda r: bool(r.problems), 400)
        (problem,) = report.problems
        assert (problem.reason, problem.host) == ("CertificateFailed", "w1")
        (name,) = [r.name for r in kube(sim).serving_requests.values() if r.node == "w1"]
        assert f"kubectl certificate approve {name}" in problem.remedy
        kube(sim).serving_requests.pop(name)
        await sim.until(scenarios.ready, 60)
        assert kube(sim).serving["w1"] == {"w1", specs.address(2)}
        return sim

    told(scenario)


def test_a_kubelet_gets_a_certificate_for_the_public_address_that_a_cloud_controller_adds_to_its_node():
    public, private = "198.51.100.21", specs.address(21)
    flags = {"nodeRegistration": {"kubeletExtraArgs": [{"name": "cloud-provider", "value": "external"}]}}

    async def scenario():
        sim = Simulation(1)
        sim.model.add(Machine("w1", private), public)
        hosts = [specs.host("m1", 1, "control-plane"), {"name": "w1", "address": public, "nodeIP": private, "roles": ["worker"]}]
        sim.submit(specs.spec(hosts=hosts, kubeadm={"init": flags, "join": flags}))
        sim.start()
        await sim.until(scenarios.ready, scenarios.PATIENCE)
        assert kube(sim).serving["w1"] == {"w1", private}
        kube(sim).nodes["w1"].addresses |= {public}
        kube(sim).request_serving_certificate("w1", kube(sim).nodes["w1"].addresses)
        await sim.until(lambda report: report.ready and public in kube(sim).serving["w1"], 900)
        return sim

    told(scenario)


def test_a_request_is_approved_once_even_before_the_node_shows_its_addresses():
    async def scenario():
        sim = Simulation(1, specs.spec(1, 1))
        sim.start()
        await sim.until(scenarios.ready, scenarios.PATIENCE)
        effects = sim.operators[-1].effects.names
        before = effects.count("workload: approve w1")
        kube(sim).nodes["w1"].addresses = frozenset()
        kube(sim).request_serving_certificate("w1", frozenset({"w1", specs.address(2)}))
        await sim.until(lambda _: not kube(sim).serving_requests, 900)
        await asyncio.sleep(60)
        assert effects.count("workload: approve w1") == before + 1
        return sim

    told(scenario)


def test_a_kubelet_that_asks_for_the_addresses_of_a_lost_host_asks_again():
    """They came back with a snapshot of etcd, in the Node that the lost host had."""

    async def scenario():
        sim = Simulation(1, specs.spec(1, 1))
        sim.start()
        await sim.until(scenarios.ready, scenarios.PATIENCE)
        kube(sim).serving.clear()
        kube(sim).request_serving_certificate("w1", frozenset({"w1", specs.address(9)}))
        await sim.until(lambda _: bool(kube(sim).serving), 900)
        assert (kube(sim).serving, kube(sim).serving_requests) == ({"w1": {"w1", specs.address(2)}}, {})
        await sim.until(scenarios.ready, 60)
        return sim

    told(scenario)


GROWN = specs.spec(hosts=[*specs.hosts(1, 1), specs.host("m2", 3, "control-plane")])
ENCRYPTION = "/etc/kubernetes/pki/encryption.yaml"


def test_every_control_plane_host_has_the_keys_that_encrypt_secrets_and_gets_new_ones():
    def keys(sim):
        return {name: m.files.text(ENCRYPTION) for name, m in sim.model.machines.items()}

    async def scenario():
        sim = Simulation(1, specs.spec(1, 1))
        sim.start()
        await sim.until(scenarios.ready, scenarios.PATIENCE)
        first = sim.management.pki.encryption
        assert keys(sim) == {"m1": first, "w1": ""}
        assert mode(sim.model.machine("m1"), ENCRYPTION) == 0o600
        second = with_key(first, "second", "B" * 43 + "=")
        sim.management.pki = replace(sim.management.pki, encryption=second)
        await sim.until(lambda _: keys(sim)["m1"] == second, 120)
        sim.submit(GROWN)
        await sim.until(scenarios.ready, scenarios.PATIENCE)
        assert keys(sim) == {"m1": second, "m2": second, "w1": ""}
        return sim

    told(scenario)


def test_lost_keys_are_reported_and_no_host_joins_the_control_plane_without_them():
    async def scenario():
        sim = Simulation(1, specs.spec(1, 1))
        sim.start()
        await sim.until(scenarios.ready, scenarios.PATIENCE)
        kept = sim.management.pki
        sim.management.pki = replace(kept, encryption="")
        sim.submit(GROWN)
        report = await sim.until(lambda r: any(p.reason == "PKIMissing" for p in r.problems), 400)
        assert "demo-encryption" in next(p.message for p in report.problems if p.reason == "PKIMissing")
        await asyncio.sleep(60)
        assert "m2" not in kube(sim).nodes
        sim.management.pki = kept
        await sim.until(scenarios.ready, scenarios.PATIENCE)
        return sim

    told(scenario)


def test_a_kubelet_that_has_lost_its_certificate_gets_one_before_anybody_is_told():
    """Its Node stays Ready, and keeps its addresses."""

    async def scenario():
        sim = Simulation(1, specs.spec(1, 1))
        sim.start()
        await sim.until(scenarios.ready, scenarios.PATIENCE)
        await asyncio.sleep(420)  # the CSRs are listed seldom by now, and the next time is far
        del kube(sim).serving["w1"]
        kube(sim).request_serving_certificate("w1", kube(sim).nodes["w1"].addresses)
        report = await sim.until(lambda report: report.problems or "w1" in kube(sim).serving, 120)
        assert report.problems == ()
        return sim

    told(scenario)


def test_a_renewal_is_approved_before_the_kubelet_gives_up():
    async def scenario():
        sim = Simulation(1, specs.spec(1, 1))
        sim.start()
        await sim.until(scenarios.ready, scenarios.PATIENCE)
        await asyncio.sleep(scenarios.QUIET)
        kube(sim).request_serving_certificate("w1", frozenset({"w1", specs.address(2)}))
        await sim.until(lambda _: not kube(sim).serving_requests, 900)
        return sim

    told(scenario)


@pytest.mark.parametrize("role", ["control-plane", "worker"])
def test_a_host_that_joins_a_cluster_of_an_earlier_release_gets_nothing_that_its_cluster_lacks(role):
    async def scenario():
        sim = await restore(OLD)
        hosts = [h.model_dump(mode="json", by_alias=True, exclude_unset=True) for h in sim.desired.spec.hosts]
        sim.submit(sim.desired.spec.model_validate(sim.desired.spec.dump() | {"hosts": [*hosts, specs.host("new", 9, role)]}))
        sim.start()
        await sim.until(scenarios.ready, scenarios.PATIENCE)
        new = sim.model.machine("new")
        assert mode(new, KUBELET_CONFIG) == 0o644
        assert mode(new, AUDIT_POLICY) is None
        return sim

    told(scenario)
