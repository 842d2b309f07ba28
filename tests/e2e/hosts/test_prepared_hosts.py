"""With the shipped examples, one of two workers gets a data disk and crun, which it installs through a proxy. The tests build on each other."""

import contextlib
import functools
import json
import re
import threading
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import urlsplit

import pytest
import yaml

from labkit import containerd_edits
from labkit.built_in import HELLO, mirror_of
from labkit.cluster import Cluster
from labkit.firmware import firmware
from labkit.host_scripts import attach_disk, empty_disk, example
from labkit.machines import numbered
from labkit.product import journal, touched
from sealab import debian, faults
from sealab.machines.systems import UBUNTU
from sealab.mirror import FLANNEL
from sealab.versions import KUBERNETES, PREVIOUS

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1800)]

POOL = {"example.com/pool": "compute"}
PLAIN, CHOSEN, REPLACEMENT = "m2", "m3", "m4"
DRIVER = {"name": "driver", "hostSelector": POOL, "script": "[ -e /usr/bin/kubelet ] || touch /run/sealcluster-reboot"}


class Proxy(SimpleHTTPRequestHandler):
    """Answers requests for any site from one folder, and forwards nothing."""

    def translate_path(self, path):
        return super().translate_path(urlsplit(path).path)


@pytest.fixture(scope="module")
def here(module_site):
    """Four machines with apt that get packages only through a proxy. Each worker has an empty disk."""
    site = module_site(*numbered(4, system=UBUNTU), images=["hello:v1"])
    handler = functools.partial(Proxy, directory=debian.crun_repository())
    with contextlib.ExitStack() as stack:
        proxy = stack.enter_context(ThreadingHTTPServer((site.lab.bridge_address, 0), handler))
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        stack.callback(proxy.shutdown)
        site.proxy = f"http://{site.lab.bridge_address}:{proxy.server_port}"
        site.mirror = stack.enter_context(mirror_of(KUBERNETES, PREVIOUS)).url
        site.disks = {name: stack.enter_context(empty_disk(site.folder / name, 3072)) for name in (PLAIN, CHOSEN, REPLACEMENT)}
        for name, device in site.disks.items():
            machine = site.lab.machines[name]
            attach_disk(machine, device, "/var/lib/containerd")
            machine.exec("rm -f /etc/apt/sources.list.d/* && echo 'deb [trusted=yes] http://packages.invalid ./' >/etc/apt/sources.list")
        site.booted = stack.enter_context(firmware(site.lab, faults))
        yield site


def command(here, *words, version=PREVIOUS, workers=(PLAIN, CHOSEN), pool=(CHOSEN, REPLACEMENT), edit="echo edited", check=True):
    """Runs a command with the example, and returns its output. `edit` is appended to the script for the runtime."""
    (proxy, disk, runtime), config_map = example()
    proxy["env"]["PROXY"], disk["env"]["DEVICE"] = here.proxy, "/dev/data-disk"
    config_map["data"]["runtime.sh"] += edit
    document = here.document(["m1"], workers, images=["hello:v1"], hostScripts=[proxy, DRIVER, disk, runtime])
    document["spec"]["images"][:0] = [{"name": "kubernetes", "ref": f"kubernetes:{version}"}, {"name": "flannel", "ref": FLANNEL}]
    for row in document["spec"]["hosts"]:
        row["labels"] = POOL if row["name"] in pool else {}
    file = here.folder / "cluster.yaml"
    file.write_text(yaml.safe_dump_all(json.loads(json.dumps([document, config_map]))))
    done = here.cli(*words, "-f", str(file), "--mirror", here.mirror, *here.flags(), timeout=900, check=check)
    return done.stdout + done.stderr


def output(here, name, text):
    return here.lab.machines[name].exec(text, check=False).stdout.decode().strip()


def drained(text):
    return [re.search(r"\bm\d\b", line)[0] for line in text.splitlines() if "drain for the update" in line]


def assert_prepared(here, name):
    """The host has its disk, and crun itself knows the container of a pod with the RuntimeClass. Returns that pod's pause image."""
    assert output(here, name, "findmnt -n -o SOURCE /var/lib/containerd") == here.disks[name]
    cluster = Cluster(here.kubeconfig())
    runtime = {"apiVersion": "node.k8s.io/v1", "kind": "RuntimeClass", "metadata": {"name": "crun"}, "handler": "crun"}
    spec = {"runtimeClassName": "crun", "nodeSelector": {"kubernetes.io/hostname": name}, "containers": [{"name": "a", "image": HELLO}]}
    for each in (runtime, {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "crun"}, "spec": spec}):
        cluster.kubectl("apply", "-f", "-", stdin=json.dumps(each))
    try:
        cluster.kubectl("wait", "--for=condition=Ready", "--timeout=60s", "pod/crun", timeout=70, check=False)
        status = cluster.get("pod", "crun")["status"]
        assert status["phase"] == "Running", cluster.kubectl("describe", "pod", "crun")
        container = status["containerStatuses"][0]["containerID"].removeprefix("containerd://")
        assert json.loads(output(here, name, f"crun --root /run/containerd/runc/k8s.io state {container}"))["status"] == "running"
        assert output(here, name, "ls /var/lib/containerd/io.containerd.runtime.v2.task/k8s.io").count(container) == 1
        return json.loads(output(here, name, "ctr -n k8s.io containers info $(crictl pods -q --state ready --name crun)"))["Image"]
    finally:
        cluster.kubectl("delete", "pod", "crun", "--grace-period=1")


def test_the_plan_shows_the_scripts_and_runs_none(here):
    plan = command(here, "plan", edit="", check=False)
    assert [plan.count(f"run the host script {name}") for name in ("proxy", "data-disk", "runtime")] == [3, 1, 1]
    assert touched(here.lab.machines[CHOSEN]) == output(here, CHOSEN, "wipefs /dev/data-disk") == ""


def test_one_worker_gets_a_disk_and_a_runtime_from_the_spec(here):
    assert drained(command(here, "apply", edit="")) == []
    assert here.booted == [CHOSEN]
    assert_prepared(here, CHOSEN)
    assert output(here, PLAIN, "wipefs /dev/data-disk; command -v crun") == ""
    assert f"HTTPS_PROXY={here.proxy}" in output(here, PLAIN, "cat /proc/$(systemctl show -p MainPID --value containerd)/environ")


def test_an_edit_that_would_break_containerd_is_named_and_does_not_restart_it(here):
    process = output(here, CHOSEN, "systemctl show -p MainPID containerd")
    said = command(here, "apply", "--timeout", "40s", edit="echo '[' >>/etc/containerd/conf.d/50-crun.toml", check=False)
    assert f"host-script:runtime on {CHOSEN}" in said and "/etc/containerd/conf.d/50-crun.toml: with this file" in said
    assert output(here, CHOSEN, "systemctl show -p MainPID containerd") == process
    command(here, "apply", edit="")


def test_an_edit_drains_only_that_worker(here):
    before = {name: len(journal(machine)) for name, machine in here.lab.machines.items()}
    assert drained(command(here, "apply")) == [CHOSEN]
    entries = [(name, *entry) for name, machine in here.lab.machines.items() for entry in journal(machine)[before[name] :]]
    assert [(name, step) for name, state, step in entries if state == "started" and "script" in step] == [(CHOSEN, "host-script:runtime")]


def test_both_outlast_an_upgrade_that_changes_the_pause_image(here):
    former = assert_prepared(here, CHOSEN)
    containerd_edits.add_gpu_runtime(here.lab.machines[PLAIN])
    assert "host script" not in command(here, "apply", version=KUBERNETES)
    new = assert_prepared(here, CHOSEN)
    assert "/pause:" in new and new != former
    containerd_edits.assert_gpu_runtime_has_stayed(here.lab.machines[PLAIN], new)


def test_a_replacement_gets_both(here):
    command(here, "apply", "--yes", version=KUBERNETES, workers=(PLAIN, REPLACEMENT))
    assert Cluster(here.kubeconfig()).ready_nodes() == {"m1", PLAIN, REPLACEMENT}
    assert_prepared(here, REPLACEMENT)


def apply_to_both(here):
    return command(here, "apply", version=KUBERNETES, workers=(PLAIN, REPLACEMENT), pool=(PLAIN, REPLACEMENT))


def test_a_worker_that_gets_the_label_later_reboots_for_its_disk(here):
    said = apply_to_both(here)
    assert (drained(said), here.booted) == ([PLAIN], [CHOSEN, REPLACEMENT, PLAIN])
    assert_prepared(here, PLAIN)


def test_the_registry_is_reached_again_after_spegels_edit(here):
    containerd_edits.assert_repaired_after_spegel(here.lab.machines[REPLACEMENT], HELLO, lambda: apply_to_both(here))


def test_an_emptied_configuration_of_containerd_is_restored(here):
    containerd_edits.assert_repaired_after_empty_config(here.lab.machines[REPLACEMENT], lambda: apply_to_both(here))
