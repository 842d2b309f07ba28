"""Clients on workers do not notice an upgrade, nor a control-plane host that hangs."""

import json
import time
from dataclasses import replace

import pytest

from labkit.machines import install_conntrack
from labkit.product import wait_for
from labkit.worker_clients import NodeWatch, Writer, application_client
from sealab.critical_path import steps
from sealab.machines import MachineSpec
from sealab.machines.systems import UBUNTU
from sealab.versions import KUBERNETES, NEWER, OLDER, PREVIOUS

pytestmark = [pytest.mark.lab, pytest.mark.alone, pytest.mark.timeout(3600)]

CONTROL_PLANE, WORKERS = ["m1", "m2", "m3"], ["m4", "m5"]
OTHERS = ("lab-cni:v1", "hello:v1")
FOUR_MINORS = (*OLDER, PREVIOUS) if OLDER else (PREVIOUS, KUBERNETES, *NEWER[:2])
FROZEN = 120
"""Seconds: three times what a lease of a Node lasts."""


def images(version):
    return (f"kubernetes:{version}", *OTHERS)


def created(managed, versions, control_plane=CONTROL_PLANE, workers=WORKERS):
    # Their copies of the registry have the container images of all versions.
    specs = [*(MachineSpec(name, disk_gib=12) for name in control_plane), *map(MachineSpec, workers)]
    begins_old = versions[0] in OLDER
    if begins_old:  # such a kubeadm needs systemd-resolved on all hosts or on none, and conntrack
        specs = [replace(spec, system=UBUNTU) for spec in specs]
    here = managed(*specs, images=(*(f"kubernetes:{v}" for v in versions), *OTHERS))
    if begins_old:
        for machine in here.site.lab.machines.values():
            install_conntrack(machine)
    here.apply(here.site.document(control_plane, workers, images=images(versions[0])))
    here.ready()
    cluster = here.cluster()
    # With an old kubeadm, a control-plane host turns to its own API server only after its join, which restarts its kube-proxy.
    turn_late = control_plane[1:] if begins_old else ()
    proxies = cluster.get("pods", "-A", "-l", "k8s-app=kube-proxy")["items"]
    restarts = {pod["spec"]["nodeName"]: pod["status"]["containerStatuses"][0]["restartCount"] for pod in proxies}
    for name in turn_late:
        count = restarts.pop(name)
        assert count <= 2, f"kube-proxy keeps restarting on {name}"
    assert set(restarts.values()) == {0}, "they had their own load balancer from the start"
    return here, here.site.lab.machines, cluster


def show_steps(machines, epoch):
    for step in sorted((s for m in machines.values() for s in steps(m.name, m.rootfs, epoch)), key=lambda step: step.begin):
        print(f"{step.begin:6.1f} {step.end - step.begin:5.1f} s  {step.host} {step.name}")  # noqa: T201 - for people who read the output


def etcd_versions(here, cluster):
    status = json.loads(cluster.etcdctl(here.site, "m1", "endpoint", "status", "--cluster", "-w", "json"))
    return [member["Status"]["version"].rpartition(".")[0] for member in status]


def test_nobody_notices_an_upgrade_directly_after_the_creation_and_a_frozen_api_server_costs_only_its_own_node(managed, limit):
    versions = (PREVIOUS, KUBERNETES)
    here, machines, cluster = created(managed, versions)
    upgrade(here, machines, cluster, versions, limit)
    freeze_an_api_server(here, machines, cluster, limit)


def test_nobody_notices_an_upgrade_over_three_minors(managed, limit):
    here, machines, cluster = created(managed, FOUR_MINORS)
    upgrade(here, machines, cluster, FOUR_MINORS, limit)


def upgrade(here, machines, cluster, versions, limit):
    assert etcd_versions(here, cluster) == ["3.5"] * 3
    progress = []

    def ready():
        progress.append(here.get()["status"].get("progress", {}))
        return here.is_ready()

    with (
        NodeWatch(cluster, [machines[name].address for name in CONTROL_PLANE]) as nodes,
        application_client(cluster, machines["m5"]) as application,
        Writer(cluster, machines["m5"]) as writer,
    ):
        began = time.time()
        here.apply(here.site.document(CONTROL_PLANE, WORKERS, images=images(versions[-1])))
        here.told("the upgrade", ready, 1800)
        took = time.time() - began
    show_steps(machines, began)
    slow = [f"{seconds:.1f} s at {at - began:.0f}" for at, seconds in writer.waits if seconds > 1]
    print(f"{took:.0f} s; {len(writer.waits)} writes, slow: {slow}; {application.asked} requests, {application.retries} repeated")  # noqa: T201
    assert {n["status"]["nodeInfo"]["kubeletVersion"] for n in cluster.get("nodes")["items"]} == {versions[-1]}
    assert cluster.get("-n", "kube-system", "daemonset/kube-proxy")["spec"]["template"]["spec"]["containers"][0]["image"].endswith(
        versions[-1]
    )
    assert etcd_versions(here, cluster) == ["3.6" if KUBERNETES in versions else "3.5"] * 3
    taken = {step.name for m in machines.values() for step in steps(m.name, m.rootfs, began)}
    assert taken & {"etcd-patch", "kubeadm-upgrade"} == {"kubeadm-upgrade"}, "a new cluster needs no intermediate version of etcd"
    assert (nodes.unready, application.lost, writer.lost) == ({}, [], [])
    shown = [(p["done"], p["total"]) for p in progress if p.get("phase") == "rollout"]
    total = 5 + 3 * (len(versions) - 2)
    assert {(done, total) for done in range(total)} <= set(shown)
    limit(writer.longest(), 3, "the longest write")
    assert [f"curl's exit code {code} at {at - began:.0f} s" for at, code in application.repeated] == []


def freeze_an_api_server(here, machines, cluster, limit):
    with (
        NodeWatch(cluster, [machines["m2"].address]) as nodes,
        application_client(cluster, machines["m5"]) as application,
        Writer(cluster, machines["m4"]) as writer,
    ):
        process = machines["m1"].exec("grep -l -x kube-apiserver /proc/[0-9]*/comm | cut -d / -f 3").stdout.decode().strip()
        # kubelet would end the process after 80 seconds of failed probes.
        machines["m1"].exec(f"systemctl kill -s STOP kubelet && kill -STOP {process}")
        began = time.time()
        time.sleep(FROZEN)  # the length of the fault is what is tested
        machines["m1"].exec(f"kill -CONT {process} && systemctl kill -s CONT kubelet")
    print(f"longest write {writer.longest():.1f} s, after the first 15 s: {writer.longest(began + 15):.1f} s")  # noqa: T201
    assert (set(nodes.unready), application.lost, writer.lost) == ({"m1"}, [], [])
    limit(writer.longest(began + 15), 3, "the longest write once the load balancers have noticed")
    wait_for("all Nodes to be Ready", lambda: len(here.cluster().ready_nodes()) == 5, 120)


def test_a_lone_control_plane_is_away_briefly(managed, limit):
    here, machines, cluster = created(managed, (PREVIOUS, KUBERNETES), ["m1"], ["m2"])
    with Writer(cluster, machines["m2"]) as writer:
        began = time.time()
        here.apply(here.site.document(["m1"], ["m2"], images=images(KUBERNETES)))
        here.ready(seconds=900)
    show_steps(machines, began)
    away = [seconds for _, seconds in writer.waits if seconds > 1]
    print(f"away for {sum(away):.0f} s: {away}")  # noqa: T201
    assert writer.lost == []
    cluster.kubectl("create", "configmap", "at-once")
    limit(sum(away), 30, "the time without an API")
