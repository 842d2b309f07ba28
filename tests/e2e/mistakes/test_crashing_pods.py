"""A static pod that crashes is named with its own words, and the repair arrives: a corrected flag, or an image with the same tags.

The tests share one machine. Each also runs alone.
"""

import time

import pytest

from labkit.broken_images import with_broken
from labkit.product import IMAGES, LAB_KUBEADM
from labkit.sickness import FIVE_MINUTES, assert_named

pytestmark = [pytest.mark.lab, pytest.mark.timeout(2400)]

GOOD, NETWORK = IMAGES[:2]
WRONG_FLAG = {**LAB_KUBEADM, "cluster": {"apiServer": {"extraArgs": [{"name": "no-such-flag", "value": "1"}]}}}


@pytest.fixture(scope="module")
def here(module_managed):
    return module_managed(1, images=(GOOD, NETWORK))


def apply(here, kubernetes=GOOD, kubeadm=LAB_KUBEADM):
    document = here.site.document(["m1"], images=(GOOD, NETWORK), kubeadm=kubeadm)
    document["spec"]["images"][0]["ref"] = here.site.registry.ref(kubernetes)
    here.apply(document)


def broken(here, program, folder):
    image = with_broken(program, folder)
    here.site.registry.add(image)
    return image.ref


def failure(here, words):
    """Waits for a failure with these words. kubeadm must have been ended before its own timeout."""

    def look():
        last = here.get().get("status", {}).get("lastFailure", {})
        return last if words in last.get("message", "") else None

    found = here.told(f"a failure with {words!r}", look, 900)
    assert "kube-apiserver keeps crashing" in found["message"]
    assert "last lines of the container kube-apiserver" in found["output"]
    assert "error execution phase" not in found["output"]
    return found


def seconds_since_start(here, container, applied):
    """Seconds since the runtime first created this container after an apply. Its first crash comes later still."""
    log = here.site.lab.machines["m1"].exec(f"journalctl -u containerd -o short-unix --since @{applied:.0f}").stdout.decode()
    first = next(line for line in log.splitlines() if "CreateContainer" in line and container in line)
    seconds = time.time() - float(first.split()[0])
    print(f"{container} was named {seconds:.1f} s after its first start")  # noqa: T201 - a measurement, shown with -s
    return seconds


def runs(here, container):
    return bool(here.site.lab.machines["m1"].exec(f"crictl ps -q --name '^{container}$'", check=False).stdout)


def test_a_creation_with_a_broken_image_then_with_a_wrong_flag(here, tmp_path, limit):
    applied = time.time()
    apply(here, broken(here, "kube-apiserver", tmp_path))
    assert failure(here, "exec format error")["reason"] == "KubeadmInitFailed"
    limit(seconds_since_start(here, "kube-apiserver", applied), 30, "naming the crash")
    apply(here, kubeadm=WRONG_FLAG)
    failure(here, "unknown flag: --no-such-flag")  # only the repaired API server can say that
    apply(here)
    here.ready(seconds=900)
    assert "CheckScriptFailed" not in {event["reason"] for event in here.events()}


def test_a_wrong_flag_in_a_running_cluster_is_rolled_back(here, limit):
    apply(here)
    here.ready(seconds=900)
    since = here.get()["status"].get("lastFailure")
    applied = time.time()
    apply(here, kubeadm=WRONG_FLAG)
    here.told("another failure", lambda: here.get()["status"].get("lastFailure") not in (None, since), 900)
    failure(here, "unknown flag: --no-such-flag")
    limit(seconds_since_start(here, "kube-apiserver", applied), 30, "naming the crash")
    apply(here)
    here.ready(seconds=900)
    assert b"no-such-flag" not in here.site.lab.machines["m1"].exec("cat /etc/kubernetes/manifests/kube-apiserver.yaml").stdout


def test_an_update_replaces_running_containers_whose_tag_names_another_image(here, tmp_path):
    apply(here)
    here.ready(seconds=900)
    assert runs(here, "kube-proxy")
    apply(here, broken(here, "kube-proxy", tmp_path))
    here.told("the broken kube-proxy to take the place of the good one", lambda: not runs(here, "kube-proxy"), 900)
    assert_named(here, "kube-proxy.* keeps crashing .*exec format error", FIVE_MINUTES)
    assert not runs(here, "kube-proxy")
    apply(here)
    here.ready(seconds=900)
    here.told("the repaired kube-proxy to run", lambda: runs(here, "kube-proxy"), 300)
