"""Running clusters are updated in place: one host after another, control plane first, and never while anything is unhealthy."""

import asyncio
import itertools
import re
from dataclasses import replace

import pytest

from sealcluster.api import SealClusterStatus
from sealcluster.api.conditions import ConditionType as C
from sealcluster.api.status import ConditionStatus, HostState
from sealcluster.engine import Engine
from sealcluster.status.builder import make_status
from sealcluster.status.conditions import moment
from sim.simulate import cluster, job_runs, simulate
from sim.updates.common import HOSTS, MINUTE, Watch, images, push, versions
from simulator.model.catalog import patch, rootfs
from simulator.model.control_plane import kubelet_version
from simulator.model.images import CNI
from simulator.model.machine import MANIFESTS
from simulator.model.workload import ModelWorkload


def test_an_upgrade_visits_one_host_after_another_and_the_api_always_answers():
    async def scenario(sim):
        push(sim, "v1.35.2")
        await sim.settled()
        watch = Watch(sim)
        texts = set()
        sim.each.append(lambda r: texts.add(str(r.step)))
        report = await sim.apply(cluster(*HOSTS, images=images("v1.35.2")))
        watch.stop()
        assert {"updating hosts 0/5", "updating hosts 2/5, about 4 min left", "updating hosts 4/5, about 1 min left"} <= texts
        assert versions(sim) == dict.fromkeys(HOSTS, frozenset({"v1.35.2"}))
        assert watch.order == list(HOSTS)
        assert (watch.most, watch.silent) == (1, 0)
        assert not any(node.unschedulable for node in sim.kube.nodes.values())
        assert report.view.state.version == report.view.running_version == "v1.35.2"
        assert [sim.machine(name).snapshots[0].version for name in ("m1", "m2", "m3")] == ["v1.34.4"] * 3
        await sim.assert_new_operator_is_idle()

    simulate(cluster(*HOSTS, images=images()), scenario)


def test_one_edit_over_several_minors_drains_each_host_once():
    hosts = ("m1", "m2", "m3", "w1")

    async def scenario(sim):
        push(sim, "v1.35.9", "v1.35.10", "v1.35.11-rc.1", "v1.36.1", "v1.37.3")
        await sim.settled()
        drains, seen = [], set()

        def observe(report):
            drains.extend(a.host for a in report.running.values() if a.type.name == "drain" and a.host not in drains[-1:])
            seen.add(report.view.running_version)

        sim.each.append(observe)
        watch = Watch(sim)
        await sim.apply(cluster(*hosts, images=images("v1.37.3")))
        watch.stop()
        assert versions(sim) == dict.fromkeys(hosts, frozenset({"v1.37.3"}))
        assert drains == list(hosts)
        assert (watch.most, watch.silent) == (1, 0)
        assert seen == {"v1.34.4", "v1.35.10", "v1.36.1", "v1.37.3"}
        assert not sim.last.view.state.upgrade_path
        await sim.assert_new_operator_is_idle()

    simulate(cluster(*hosts, images=images()), scenario)


def test_changed_configs_and_variables_reach_the_hosts_one_after_another_and_the_scripts_install_them():
    def conf(sim, name):
        machine = sim.machine(name)
        path = next(path for path in machine.managed if path.endswith("etc/model.conf"))
        steps = list(machine.journal)
        assert steps.index("init") > steps.index("rootfs"), f"{name}: the files changed, and no script installed them"
        return machine.files.text(path)

    async def scenario(sim):
        await sim.settled()
        before = conf(sim, "m1")
        watch = Watch(sim)
        sim.work()
        await sim.apply(cluster(*HOSTS, images=images(), env={"ONLY_FOR_APPLICATIONS": "1"}))
        assert watch.order == [], "no file and no script of the hosts knows this variable"
        await sim.apply(
            cluster(*HOSTS, images=images(), configs=[{"path": "etc/model.conf.tmpl", "strategy": "override", "data": "tag={{ .tag }}"}])
        )
        assert (watch.order, watch.most, watch.silent) == (list(HOSTS), 1, 0)
        configs = [{"path": "etc/model.conf.tmpl", "strategy": "override", "data": "tag={{ .tag }}"}]
        await sim.apply(cluster(*HOSTS, images=images(), configs=configs, env={"tag": "new"}))
        assert [conf(sim, name) for name in HOSTS] == ["tag=new"] * 5
        await sim.apply(cluster(*HOSTS, images=images()))
        assert [conf(sim, name) for name in HOSTS] == [before] * 5
        watch.stop()
        assert (watch.most, watch.silent) == (1, 0)
        await sim.assert_new_operator_is_idle()

    simulate(cluster(*HOSTS, images=images()), scenario)


def test_a_worker_that_is_drained_when_the_spec_changes_works_until_its_turn():
    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster(*HOSTS, images=images("v1.35.2")))
        await job_runs(sim, "w1", "rootfs-parts")
        watch = Watch(sim)
        await sim.apply(cluster(*HOSTS, images=images("v1.36.1")))
        watch.stop()
        assert versions(sim) == dict.fromkeys(HOSTS, frozenset({"v1.36.1"}))
        assert watch.most == 1

    simulate(cluster(*HOSTS, images=images()), scenario)


def test_a_worker_whose_update_was_taken_back_before_it_changed_anything_waits_for_its_turn_the_next_time():
    changed = cluster("m1", "w1", images=images(), configs=[{"path": "etc/model.conf.tmpl", "strategy": "append", "data": "x=1"}])

    async def scenario(sim):
        await sim.settled()
        sim.submit(changed)
        await job_runs(sim, "w1", "update")
        await sim.apply(cluster("m1", "w1", images=images()))
        watch = Watch(sim)
        await sim.apply(changed)
        watch.stop()
        assert (watch.order, watch.most) == (["m1", "w1"], 1)

    simulate(cluster("m1", "w1", images=images()), scenario)


def test_a_plan_shows_the_way_and_records_nothing():
    async def scenario(sim):
        push(sim, "v1.36.1")
        await sim.settled()
        operator = sim.operators[-1]
        await operator.kill()
        before = len(sim.management.history)
        sim.submit(cluster("m1", "w1", images=images("v1.36.1")))
        operator.effects.dead = False  # the plan uses its ports
        report = await Engine(sim.desired, operator.engine._ports, holder="reader", listener=lambda _: None).plan()
        steps = {a.host: (a.title, a.why) for a in report.plans["rollout"].actions}
        assert steps == {
            "m1": ("upgrade the control plane to v1.35.2", "it runs Kubernetes v1.34.4, next v1.35.2, then v1.36.1"),
            "w1": ("begin the update without a drain: its pods stay and may restart", "it runs Kubernetes v1.34.4, next v1.36.1"),
        }
        assert len(sim.management.history) == before

    simulate(cluster("m1", "w1", images=images()), scenario)


def test_archives_of_the_versions_in_between_are_listed_in_the_spec():
    async def scenario(sim):
        refs = {version: f"oci-archive:{version}.tar" for version in ("v1.35.9", "v1.36.1")}
        for version, ref in refs.items():
            sim.images.add(rootfs(ref, version=version))
        await sim.settled()
        cni, image = {"name": "cni", "ref": CNI}, {"name": "kubernetes", "ref": refs["v1.36.1"]}
        sim.submit(cluster("m1", "w1", images=[image, cni]))
        report = await sim.until(lambda r: any(p.reason == "UpgradeNotSupported" for p in r.problems))
        assert "intermediateRefs" in next(p.remedy for p in report.problems if p.reason == "UpgradeNotSupported")
        await sim.apply(cluster("m1", "w1", images=[{**image, "intermediateRefs": [refs["v1.35.9"]]}, cni]))
        assert versions(sim) == dict.fromkeys(("m1", "w1"), frozenset({"v1.36.1"}))

    simulate(cluster("m1", "w1", images=images()), scenario)


def test_a_way_of_four_minors_updates_every_kubelet_on_the_way_with_one_approval():
    async def scenario(sim):
        push(sim, "v1.35.9", "v1.36.1", "v1.37.3", "v1.38.0")
        await sim.settled()
        drains = []
        sim.each.append(
            lambda r: drains.extend(
                (a.host, r.view.version)
                for a in r.running.values()
                if a.type.name == "drain" and not any(a.host == host and r.view.version == version for host, version in drains)
            )
        )
        manual = {"images": images("v1.38.0"), "rollout": {"approval": "Manual"}}
        sim.submit(cluster("m1", "m2", "m3", "w1", **manual))
        report = await sim.until(lambda r: r.conditions[C.RECONCILING].reason == "AwaitingApproval")
        approval = dict(re.findall(r"(sealcluster\.io/approve)=(\w+)", report.conditions[C.READY].message))
        sim.submit(cluster("m1", "m2", "m3", "w1", **manual), annotations=approval)
        await sim.until(lambda r: r.view.version == "v1.37.3" and "w1" in r.view.updates.updating)
        assert sim.last.view.state.version == "v1.37.3"
        await sim.operators[-1].kill()  # the next one must not forget that w1 has to pass v1.37
        sim.start()
        await sim.apply(cluster("m1", "m2", "m3", "w1", "w2", **manual), annotations=approval)
        hosts = ["m1", "m2", "m3", "w1"]
        assert drains[:4] == [(name, "v1.37.3") for name in hosts]
        assert versions(sim) == dict.fromkeys((*hosts, "w2"), frozenset({"v1.38.0"}))
        assert len(drains) <= 9

    simulate(cluster("m1", "m2", "m3", "w1", images=images()), scenario)


def test_a_lone_host_has_nothing_in_its_store_but_the_copy_of_its_images():
    async def scenario(sim):
        machine = sim.machine("m1")
        push(sim, "v1.35.2")
        await sim.settled()
        assert machine.store and all(map(machine.keeps, machine.store))
        await sim.apply(cluster("m1", images=images("v1.35.2")))
        assert all(map(machine.keeps, machine.store))

    simulate(cluster("m1"), scenario)


def test_the_status_names_the_running_version_until_the_control_plane_has_the_new_one():
    async def scenario(sim):
        push(sim, "v1.35.2")
        await sim.settled()
        sim.submit(cluster("m1", "m2", "m3", "w1", images=images("v1.35.2")))
        report = await sim.until(lambda r: "m2" in r.view.updates.updating)
        status = make_status(report, SealClusterStatus(), moment(report.view.now))
        assert status.version == "v1.34.4"
        assert {h.name: h.state for h in status.hosts}["m2"] is HostState.UPDATING
        assert report.conditions[C.AVAILABLE].status is ConditionStatus.TRUE
        assert report.conditions[C.READY].status is ConditionStatus.FALSE
        assert not report.blocked
        await sim.settled()

    simulate(cluster("m1", "m2", "m3", "w1", images=images()), scenario)


@pytest.mark.parametrize("scripts", [{}, {"init": "init.sh"}], ids=["without an init script", "with an init script"])
def test_a_patch_added_to_a_running_cluster_is_installed_one_host_at_a_time(scripts):
    async def scenario(sim):
        files = {"bin/kubelet": b"kubelet v1.34.4-patched"}
        sim.images.add(patch("registry.example/patch:1", "patch", files=files, scripts=scripts))
        await sim.settled()
        watch = Watch(sim)
        await sim.apply(cluster(*HOSTS, images=images("v1.34.4", {"name": "patch", "ref": "registry.example/patch:1"})))
        watch.stop()
        assert {name: kubelet_version(sim.machine(name)) for name in HOSTS} == dict.fromkeys(HOSTS, "v1.34.4-patched")
        assert (watch.order, watch.most) == (list(HOSTS), 1)

    simulate(cluster(*HOSTS, images=images()), scenario)


def test_a_host_that_does_not_come_back_stops_the_rollout_until_it_is_repaired():
    async def scenario(sim):
        push(sim, "v1.35.2")
        await sim.settled()
        sim.submit(cluster("m1", "w1", "w2", "w3", images=images("v1.35.2")))
        await sim.until(lambda r: "w1" in r.view.updates.updating)
        sim.machine("w1").files.full = True
        report = await sim.until(lambda r: any(p.host == "w1" and p.reason == "DiskFull" for p in r.problems))
        await asyncio.sleep(30 * MINUTE)
        assert {kubelet_version(sim.machine(n)) for n in ("w2", "w3")} == {"v1.34.4"}
        assert not any(sim.kube.nodes[n].unschedulable for n in ("w2", "w3"))
        assert report.conditions[C.AVAILABLE].status is ConditionStatus.TRUE
        sim.machine("w1").files.full = False
        await sim.settled()
        assert set(versions(sim).values()) == {frozenset({"v1.35.2"})}

    simulate(cluster("m1", "w1", "w2", "w3", images=images()), scenario)


def test_a_control_plane_host_that_is_drained_waits_while_etcd_needs_it():
    hosts = ("m1", "m2", "m3", "w1")

    async def scenario(sim):
        await sim.settled()
        sim.submit(cluster(*hosts, images=images("v1.35.2")))
        await sim.until(lambda r: "m1" in r.view.updates.updating)
        sim.model.power_off(sim.machine("m3"))
        for _ in range(600):
            await asyncio.sleep(1)
            assert sim.kube.etcd.quorum()
        assert next(str(a.waiting_for) for a in sim.last.plans["rollout"].actions if a.host == "m1") == "etcd on m3 to be healthy"
        sim.model.power_on(sim.machine("m3"))
        await sim.settled()

    simulate(cluster(*hosts, images=images()), scenario)


def test_the_next_update_begins_as_soon_as_etcd_has_restarted_with_the_new_kubelet(monkeypatch):
    times = []

    async def set_unschedulable(self, name, value):
        """The host is observed next, and its etcd does not answer then."""
        await original(self, name, value)
        model = self._model
        times.append((name, value, model.now()))
        if not value:
            model.pods.restart(model.network.named[name], "etcd.yaml", model.now())

    original = ModelWorkload.set_unschedulable
    monkeypatch.setattr(ModelWorkload, "set_unschedulable", set_unschedulable)

    async def scenario(sim):
        push(sim, "v1.35.2")
        await sim.settled()
        await sim.apply(cluster("m1", "m2", "m3", "w1", images=images("v1.35.2")))
        pauses = [after[2] - before[2] for before, after in itertools.pairwise(times) if after[1] and not before[1]]
        assert len(pauses) == 2
        assert max(pauses) < 20, "an observation of every host is due only after 50 seconds"

    simulate(cluster("m1", "m2", "m3", "w1", images=images()), scenario)


def test_the_api_server_does_not_restart_once_the_cluster_is_ready():
    async def scenario(sim):
        push(sim, "v1.35.2")
        await sim.settled()
        await sim.apply(cluster("m1", images=images("v1.35.2")))
        watch = Watch(sim)
        await asyncio.sleep(MINUTE)
        watch.stop()
        assert watch.silent == 0

    for seed in range(5):
        simulate(cluster("m1", images=images()), scenario, seed)


@pytest.mark.parametrize(("version", "words"), [("v1.33.9", "cannot go back"), ("v1.38.0", "no image of v1.37 in the repository")])
@pytest.mark.sampled
def test_an_impossible_version_is_refused_and_the_cluster_stays_as_it_is(version, words):
    async def scenario(sim):
        push(sim, version)
        await sim.settled()
        sim.work()
        sim.submit(cluster("m1", "w1", images=images(version)))
        report = await sim.until(lambda r: any(p.reason == "UpgradeNotSupported" for p in r.problems))
        assert words in next(p.message for p in report.problems if p.reason == "UpgradeNotSupported")
        assert sim.work() == {}
        assert report.conditions[C.AVAILABLE].status is ConditionStatus.TRUE
        await sim.apply(cluster("m1", "w1", images=images()))
        assert sim.work() == {}

    simulate(cluster("m1", "w1", images=images()), scenario)


def test_a_host_that_is_added_meanwhile_joins_with_the_new_version():
    async def scenario(sim):
        push(sim, "v1.35.2")
        await sim.settled()
        sim.submit(cluster("m1", "m2", "m3", "w1", images=images("v1.35.2")))
        await sim.until(lambda r: "m1" in r.view.updates.updating)
        await sim.apply(cluster("m1", "m2", "m3", "w1", "w2", images=images("v1.35.2")))
        assert versions(sim)["w2"] == {"v1.35.2"}

    simulate(cluster("m1", "m2", "m3", "w1", images=images()), scenario)


def test_one_edit_skips_a_minor_version_and_replaces_a_control_plane_host():
    """The host that leaves takes the versions too, until the new one has joined: the invariants compare all API servers."""

    async def scenario(sim):
        push(sim, "v1.35.2", "v1.36.1")
        await sim.settled()
        watch = Watch(sim)
        await sim.apply(cluster("m1", "m2", "m4", "w1", images=images("v1.36.1")))
        assert versions(sim) == dict.fromkeys(("m1", "m2", "m4", "w1"), frozenset({"v1.36.1"}))
        assert watch.silent == 0
        assert sim.clean("m3") == []

    simulate(cluster("m1", "m2", "m3", "w1", images=images()), scenario)


@pytest.mark.sampled
def test_one_edit_upgrades_and_replaces_the_only_control_plane_host():
    async def scenario(sim):
        push(sim, "v1.35.2")
        await sim.settled()
        await sim.apply(cluster("m2", "w1", images=images("v1.35.2")))
        assert versions(sim) == dict.fromkeys(("m2", "w1"), frozenset({"v1.35.2"}))

    simulate(cluster("m1", "w1", images=images()), scenario)


def test_no_host_is_drained_while_one_lacks_its_kubeadm_patches():
    kubeadm = {"join": {"patches": {"directory": "/etc/patches"}}}

    async def scenario(sim):
        push(sim, "v1.35.2")
        await sim.settled()
        watch = Watch(sim)
        sim.submit(cluster("m1", "w1", images=images("v1.35.2"), kubeadm=kubeadm))
        await asyncio.sleep(10 * MINUTE)
        assert [p.host for p in sim.last.problems if "/etc/patches" in p.message] == ["w1"], "m1 has never joined"
        assert watch.order == []
        sim.machine("w1").files.write("/etc/patches/kubeletconfiguration.yaml", b"maxPods: 77")
        await sim.until(lambda r: r.ready)
        assert watch.order == ["m1", "w1"]

    simulate(cluster("m1", "w1", images=images(), kubeadm=kubeadm), scenario)


def test_an_edited_static_pod_is_never_overwritten():
    async def scenario(sim):
        push(sim, "v1.35.2")
        await sim.settled()
        path = f"{MANIFESTS}/kube-apiserver.yaml"
        original = sim.machine("m1").files.read(path)
        sim.machine("m1").files.write(path, original + b"# --audit-log-maxage=30\n", 0o600)
        sim.submit(cluster("m1", "w1", images=images("v1.35.2")))
        report = await sim.until(lambda r: any("would overwrite" in p.message for p in r.problems))
        assert "kube-apiserver.yaml" in next(p.message for p in report.problems if "would overwrite" in p.message)
        await asyncio.sleep(20 * MINUTE)
        assert kubelet_version(sim.machine("m1")) == "v1.34.4"
        sim.machine("m1").files.write(path, original, 0o600)
        await sim.settled()

    simulate(cluster("m1", "w1", images=images()), scenario)


def test_hosts_on_which_the_new_kubelet_would_not_start_stop_the_rollout_before_it_begins():
    async def scenario(sim):
        await sim.settled()
        sim.machine("w1").hardware.cgroup = 1
        sim.submit(cluster("m1", "w1", images=images("v1.36.1")))
        report = await sim.until(lambda r: any("cgroup v1" in p.message for p in r.problems))
        assert "failCgroupV1" in next(p.remedy for p in report.problems if "cgroup v1" in p.message)
        await asyncio.sleep(20 * MINUTE)
        assert versions(sim) == dict.fromkeys(("m1", "w1"), frozenset({"v1.34.4"}))
        await sim.apply(cluster("m1", "w1", images=images("v1.36.1"), kubeadm={"kubelet": {"failCgroupV1": False}}))
        assert versions(sim) == dict.fromkeys(("m1", "w1"), frozenset({"v1.36.1"}))

    simulate(cluster("m1", "w1", images=images()), scenario)


def test_a_node_that_somebody_cordoned_stays_cordoned():
    async def scenario(sim):
        push(sim, "v1.35.2")
        await sim.settled()
        sim.kube.nodes["w1"].unschedulable = True
        sim.submit(cluster("m1", "w1", "w2", images=images("v1.35.2")))
        await sim.until(lambda report: report.blocked)
        assert sim.last.view.updates.outdated == {"w2"}, "the last worker that takes pods waits"
        await sim.apply(cluster("m1", "w1", "w2", images=images("v1.35.2"), rollout={"maxUnavailable": 2}))
        assert {n.name: n.unschedulable for n in sim.kube.nodes.values()} == {"m1": False, "w1": True, "w2": False}

    simulate(cluster("m1", "w1", "w2", images=images()), scenario)


def test_a_bad_image_can_be_replaced_in_the_middle():
    async def scenario(sim):
        push(sim, "v1.34.5", "v1.34.6")
        ref = "registry.example/kubernetes:v1.34.5"
        bad = sim.images.images[ref, "amd64"]
        sim.images.add(replace(bad, info=replace(bad.info, scripts={**bad.info.scripts, "init": "no-such-script.sh"})))
        await sim.settled()
        sim.submit(cluster("m1", "w1", "w2", images=images("v1.34.5")))
        await sim.until(lambda r: any(p.reason == "ScriptFailed" and p.host == "m1" for p in r.problems))
        await sim.apply(cluster("m1", "w1", "w2", images=images("v1.34.6")))
        assert versions(sim) == dict.fromkeys(("m1", "w1", "w2"), frozenset({"v1.34.6"}))

    simulate(cluster("m1", "w1", "w2", images=images()), scenario)


def test_a_worker_that_a_bad_image_broke_does_not_keep_the_repaired_image_away():
    async def scenario(sim):
        push(sim, "v1.34.5", "v1.34.6")
        ref = "registry.example/kubernetes:v1.34.5"
        bad = sim.images.images[ref, "amd64"]
        scripts = {**bad.info.scripts, "init": "init.sh && test -f /etc/kubernetes/admin.conf"}
        sim.images.add(replace(bad, info=replace(bad.info, scripts=scripts)))
        await sim.settled()
        sim.submit(cluster("m1", "w1", "w2", images=images("v1.34.5")))
        await sim.until(lambda r: any(p.reason == "ScriptFailed" and p.host == "w1" for p in r.problems))
        await sim.apply(cluster("m1", "w1", "w2", images=images("v1.34.6")))
        assert versions(sim) == dict.fromkeys(("m1", "w1", "w2"), frozenset({"v1.34.6"}))

    simulate(cluster("m1", "w1", "w2", images=images()), scenario)
