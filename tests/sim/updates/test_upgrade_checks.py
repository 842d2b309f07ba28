"""Before an upgrade: flags and feature gates that the next programs refuse stop it, and so do removed APIs that are in use."""

import asyncio

import pytest

from labkit.age import other_warnings
from sealcluster.api import APPROVE_ANNOTATION
from sealcluster.core.cluster_facts import DeprecatedApi
from sealcluster.core.facts import Disk
from sealcluster.engine.monitors.upgrade import ASK_AGAIN_SECONDS
from sealcluster.rules.rollout.approval import plan_digest
from sim.simulate import cluster, job_runs, simulate
from sim.updates.common import Watch, images, push, versions
from simulator.model.programs import CRASHING_FLAG, DROPPED_FLAG, DROPPED_GATES

OLD, NEW, FAR = "v1.34.4", "v1.35.2", "v1.36.1"
GATE, OTHER_GATE = DROPPED_GATES
SOUND = {"cluster": {"apiServer": {"extraArgs": {"goaway-chance": "0.001"}}}, "kubelet": {"featureGates": {"KeptGate": True}}}
DROPPED = {
    "cluster": {"apiServer": {"extraArgs": {DROPPED_FLAG: "1", "feature-gates": f"{GATE}=true,KeptGate=true,{OTHER_GATE}=false"}}},
    "kubelet": {"featureGates": {GATE: True}},
    "kubeProxy": {"featureGates": {GATE: True}},
}
PREPARATIONS = {"prepare-update", "ask-programs", "registry-tree", "registry-parts", "registry-copy", "etcd-snapshot-update", "keep-images"}
FLOW_SCHEMAS = DeprecatedApi(35, "flowcontrol.apiserver.k8s.io/v1beta3", "flowschemas")


def spec(version, kubeadm=None, hosts=("m1", "w1"), **more):
    return cluster(*hosts, images=images(version), kubeadm=kubeadm or {}, **more)


async def refusal(sim, wanted):
    """Submit the spec, and return the problem that stops it."""
    sim.submit(wanted)
    report = await sim.until(lambda r: r.blocked and r.view.generation == sim.desired.generation)
    (problem,) = report.problems
    assert problem.reason == "UpgradeNotSupported"
    return problem


@pytest.mark.parametrize("version", [NEW, pytest.param(FAR, marks=pytest.mark.thorough)])
def test_what_the_next_version_refuses_is_named_at_once_and_touches_no_host(version):
    async def scenario(sim):
        await sim.settled()
        sim.work()
        watch = Watch(sim)
        problem = await refusal(sim, spec(version, DROPPED))
        assert f"kube-apiserver does not know the flag --{DROPPED_FLAG} (spec.kubeadm.cluster.apiServer.extraArgs)" in problem.message
        for program, gate in (("kube-apiserver", GATE), ("kube-apiserver", OTHER_GATE), ("kubelet", GATE), ("kube-proxy", GATE)):
            assert f"{program} does not know the feature gate {gate}" in problem.message
        assert "KeptGate" not in problem.message
        assert f"set spec.images back to {OLD}" in problem.remedy

        problem = await refusal(sim, spec(version, SOUND))
        assert GATE in problem.message, "kubeadm would upgrade with the stored settings, whatever the spec says"
        await asyncio.sleep(600)
        watch.stop()
        assert watch.order == []
        assert {step for steps in sim.work().values() for step in steps} <= PREPARATIONS

        await sim.apply(spec(OLD, SOUND))
        await sim.apply(spec(version, SOUND))
        assert set(versions(sim).values()) == {frozenset({version})}
        assert sim.work()["m1"].count("ask-programs") == 1

    simulate(spec(OLD, DROPPED), scenario)


def test_a_flag_that_comes_with_the_upgrade_can_be_corrected_in_place_and_is_checked_before_the_approval():
    async def scenario(sim):
        await sim.settled()
        problem = await refusal(sim, spec(NEW, {"kubelet": DROPPED["kubelet"]}, rollout={"approval": "Manual"}))
        assert problem.remedy == f"correct {GATE} in spec.kubeadm, or remove it"
        await sim.apply(spec(NEW, SOUND))

    simulate(spec(OLD), scenario)


def test_a_stored_gate_counts_although_no_record_has_it():
    async def scenario(sim):
        await sim.settled()
        sim.submit(spec(OLD, {"kubelet": DROPPED["kubelet"]}))
        await job_runs(sim, "m1", "settings")
        problem = await refusal(sim, spec(NEW))
        assert f"kubelet does not know the feature gate {GATE}" in problem.message
        await sim.apply(spec(OLD))
        await sim.apply(spec(NEW))

    simulate(spec(OLD), scenario)


def test_our_own_gate_for_nftables_has_a_remedy_that_lets_the_upgrade_go_on():
    last_with_gate, first_without = "v1.37.3", "v1.38.0"
    kind = "kind: KubeProxyConfiguration\n"

    async def scenario(sim):
        push(sim, last_with_gate, first_without)
        await sim.settled()
        stored = sim.kube.first_settings
        sim.kube.settings = stored.replace(kind, f"{kind}featureGates: {{NFTablesProxyMode: true}}\n")  # as since its creation with v1.30
        problem = await refusal(sim, spec(first_without))
        assert problem.remedy.startswith("remove NFTablesProxyMode from featureGates in the ConfigMap kube-system/kube-proxy")
        sim.kube.settings = ""
        await sim.until(lambda r: r.ready and r.view.state.version == first_without)

    simulate(spec(last_with_gate), scenario)


def test_a_flag_of_the_kubelet_stops_the_upgrade_until_it_has_left_the_spec_and_the_host():
    first = {"init": {"nodeRegistration": {"kubeletExtraArgs": {DROPPED_FLAG: "1"}}}}

    async def scenario(sim):
        await sim.settled()
        problem = await refusal(sim, spec(NEW, first))
        assert "remove what is named" in str(problem.remedy)
        await sim.apply(spec(OLD))
        assert DROPPED_FLAG not in sim.machine("m1").kubelet_flags
        await sim.apply(spec(NEW))

    simulate(spec(OLD, first), scenario)


def test_a_program_that_gives_no_verdict_is_a_warning():
    async def scenario(sim):
        await sim.settled()
        sim.submit(spec(NEW, {"cluster": {"scheduler": {"extraArgs": {CRASHING_FLAG: "1"}}}}))
        report = await sim.until(lambda r: bool(other_warnings(r.view)))
        assert other_warnings(report.view) == (
            f"the flags and feature gates of kube-scheduler could not be checked against {NEW}: panic: runtime error",
        )
        await sim.settled()

    simulate(spec(OLD), scenario)


@pytest.mark.parametrize("job", ["prepare-update", "ask-programs"])
def test_a_new_operator_goes_on_with_the_check(job):
    async def scenario(sim):
        await sim.settled()
        sim.submit(spec(NEW, DROPPED))
        await job_runs(sim, "m1", job)
        await sim.operators[-1].kill()
        sim.start()
        assert OTHER_GATE in (await refusal(sim, spec(NEW, DROPPED))).message

    simulate(spec(OLD, DROPPED), scenario)


def test_removed_apis_of_all_servers_are_named_and_approved_together():
    hosts = ("m1", "m2", "m3", "w1")
    later = DeprecatedApi(36, "storage.k8s.io/v1beta1", "volumeattributesclasses")
    much_later = DeprecatedApi(37, "networking.k8s.io/v1beta1", "ipaddresses")

    async def scenario(sim):
        await sim.settled()
        sim.kube.deprecated_requests = dict.fromkeys((("m2", FLOW_SCHEMAS), ("m2", much_later)), sim.model.now())
        sim.kube.without_metrics = {"m3"}
        await asyncio.sleep(120)
        assert other_warnings(sim.last.view) == (), "no upgrade lies ahead"

        sim.submit(spec(FAR, hosts=hosts, rollout={"approval": "Manual"}))
        used, silent = other_warnings((await sim.until(lambda r: bool(other_warnings(r.view)))).view)
        assert used.startswith("Kubernetes v1.35 removes flowschemas of flowcontrol.apiserver.k8s.io/v1beta3")
        assert "no metrics from the API server on m3; " in silent

        sim.kube.without_metrics = set()
        sim.kube.deprecated_requests["m1", later] = sim.model.now()
        await asyncio.sleep(ASK_AGAIN_SECONDS + 60)
        both = other_warnings(sim.last.view)
        assert [text.split()[3] for text in both] == ["flowschemas", "volumeattributesclasses"]

        sim.submit(spec(FAR, hosts=hosts), annotations={APPROVE_ANNOTATION: plan_digest(sim.last.view)})
        report = await sim.until(lambda r: r.view.state.version == NEW and r.view.cluster.reachable)
        assert other_warnings(report.view) == both[1:], "the API servers have restarted and forgotten"
        assert other_warnings((await sim.settled()).view) == ()

    simulate(spec(OLD, hosts=hosts), scenario)


def test_an_upgrade_in_stages_is_not_refused_for_the_space_that_it_has_taken():
    async def scenario(sim):
        await sim.settled()

        def leave_free(mib):
            for name in ("m1", "w1"):
                sim.machine(name).hardware.disks = dict.fromkeys(("/", "/var/lib"), Disk(40_000, mib))

        leave_free(6400)
        sim.each.append(lambda report: any(action.disruptive for action in report.running.values()) and leave_free(4500))
        push(sim, "v1.35.2", "v1.36.1", "v1.37.0", "v1.38.0")
        await sim.apply(cluster("m1", "w1", images=images("v1.38.0")))
        assert versions(sim) == {"m1": {"v1.38.0"}, "w1": {"v1.38.0"}}

    simulate(cluster("m1", "w1", images=images()), scenario)
