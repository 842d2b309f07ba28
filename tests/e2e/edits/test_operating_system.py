"""A task for the operating system, with a reboot: one drain per host. The same for a changed file of an image. Then a host is set aside, switched off and
taken back."""

import pytest
import yaml

from labkit.cluster import Cluster
from labkit.firmware import firmware
from labkit.product import wait_for

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1800)]

TASK = """#!/bin/bash
set -e
echo "$(kubectl get node "$(hostname)" -o 'jsonpath={.spec.unschedulable}' 2>/dev/null || echo unknown)" >>/var/log/updates
touch /run/reboot-required
"""
QUIET = {"path": "etc/config.toml.tmpl", "strategy": "append", "data": '[debug]\n  level = "warn"\n'}


def test_a_task_with_a_reboot_drains_each_host_once(site, fault):
    here = site(2)
    machines = here.lab.machines
    changed = False

    def document(aside=False, **rollout):
        made = here.document(["m1"], ["m2"], rollout=rollout, configs=[QUIET] if changed else [])
        for row in made["spec"]["hosts"]:
            row["taints"] = []  # both nodes can take the other one's pods
        if aside:
            made["spec"]["hosts"][1]["maintenance"] = True
        return made

    here.apply(document())
    cluster = Cluster(here.kubeconfig())
    config_map = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "os"}, "data": {"update.sh": TASK}}
    work = document(task={"configMapKeyRef": {"name": "os", "key": "update.sh"}}, reboot="IfRequired")
    file = here.folder / "cluster.yaml"
    file.write_text(yaml.safe_dump_all([work, config_map]))
    with firmware(here.lab, fault) as booted:
        done = here.cli("apply", "-f", str(file), *here.flags(), timeout=900)
        assert booted == ["m1", "m2"]
        assert (done.stdout + done.stderr).count("drain for the update") == 2
        again = here.cli("apply", "-f", str(file), *here.flags())
        assert "drain" not in again.stdout + again.stderr
        work["spec"]["configs"] = [QUIET]
        file.write_text(yaml.safe_dump_all([work, config_map]))
        done = here.cli("apply", "-f", str(file), *here.flags(), timeout=900)
        assert (done.stdout + done.stderr).count("drain for the update") == 2
        assert booted == ["m1", "m2"]
    for machine in machines.values():
        machine.exec("grep -q 'level = \"warn\"' /etc/containerd/config.toml && systemctl is-active containerd")
    ran = {name: machine.exec("cat /var/log/updates").stdout.split() for name, machine in machines.items()}
    assert ran == {"m1": [b"true"], "m2": [b"unknown"]}, "once on each, and m1 was cordoned"
    assert cluster.ready_nodes() == {"m1", "m2"}
    assert not any(node["spec"].get("unschedulable") for node in cluster.get("nodes")["items"])

    changed = True
    here.apply(document(aside=True))
    assert {n["metadata"]["name"]: bool(n["spec"].get("unschedulable")) for n in cluster.get("nodes")["items"]} == {"m1": False, "m2": True}
    left = [p for p in cluster.get("pods", "-A")["items"] if p["spec"].get("nodeName") == "m2"]
    assert {owner["kind"] for p in left for owner in p["metadata"]["ownerReferences"]} <= {"DaemonSet", "Node"}
    fault.power_off(here.lab, machines["m2"])
    wait_for("the node to be lost", lambda: cluster.ready_nodes() == {"m1"}, 120)
    status = here.cli("status", "ha", *here.flags()[2:4]).stdout
    assert "Maintenance" in status
    here.apply(document(aside=True))
    fault.power_on(here.lab, machines["m2"])
    here.apply(document())
    assert cluster.ready_nodes() == {"m1", "m2"}
    assert not any(node["spec"].get("unschedulable") for node in cluster.get("nodes")["items"])
