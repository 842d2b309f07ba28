"""No host is drained for an update or a reboot from which containerd would not return."""

from functools import partial

from sealcluster.core import paths
from sealcluster.core.images.image_content import ContainerdFacts, ContentFacts, DriftedFile, ReplacedFile
from sealcluster.core.ops import TryContainerd
from sealcluster.rules.repair.image_drift import CUT_OFF
from sealcluster.rules.rollout.containerd import containerd_obstacles, reason_not_to_reboot, trial_job
from tables import in_words, table
from unit.rules.installed import FOREIGN, OUTDATED, UNCONFIGURED, UNREACHABLE, ask, at, kubernetes, view_of

BASE = {"images": (kubernetes(templates={"etc/config.toml.tmpl": 'root = "/data"'}),)}
SCRIPT = {"spec": {"hostScripts": [{"name": "gpu", "script": "true"}]}}


def containerd(**facts):
    return {"content": ContentFacts(containerd=ContainerdFacts(**facts))}


def lost(path, **more):
    return {"content": ContentFacts(files=(DriftedFile(path, "containerd", missing=True, **more),))}


def replaced(package=""):
    return {"content": ContentFacts(replaced=(ReplacedFile("/usr/bin/kubelet", package),)), "units": {"kubelet": "active"}}


FAULTY = containerd(complaint="gpu.toml turns CRI off", remedy="correct it", unread=True)
MOVES = "w1 cannot be updated: criData would change from /old to /data, so containerd would lose its pods and images"
UPGRADES = OUTDATED | at("v1.34.3")
WAY = "certs.d/_default/hosts.toml"


@table(
    "host, message",
    {
        "the directory stays": (OUTDATED | containerd(root_in_use="/data"), None),
        "criData changes": (OUTDATED | containerd(root_in_use="/old"), MOVES),
        "containerd is stopped meanwhile": (OUTDATED | containerd(root_of_image="/old"), MOVES),
        "a file of the host has chosen it": (OUTDATED | containerd(root_in_use="/old", root_of_image="/data"), None),
        "the directory is unknown": (OUTDATED, None),
        "a conversion has its own checks": (FOREIGN | containerd(root_in_use="/old"), None),
        "the host does not answer": (UNREACHABLE, None),
        "an upgrade could not pull": (UPGRADES | lost(WAY), f"w1 cannot be upgraded: {WAY} {CUT_OFF}"),
        "that file will be restored": (UPGRADES | lost(WAY, source="/copy"), None),
        "another file is lost": (UPGRADES | lost("/usr/bin/crictl"), None),
        "the update needs no kubeadm": (OUTDATED | lost(WAY), None),
        "a reboot would bring a faulty file": (FAULTY, "w1 is not rebooted: gpu.toml turns CRI off"),
        "containerd runs with it already": (containerd(complaint="gpu.toml has another pause image"), None),
        "an edit may correct it": (FAULTY | UNCONFIGURED, None),
        "a reboot would start another kubelet": (replaced(), "w1 is not updated or rebooted: somebody has replaced /usr/bin/kubelet"),
        "the update overwrites that": (OUTDATED | replaced(), None),
        "a package would return": (
            OUTDATED | replaced("kubelet"),
            "w1 is not updated or rebooted: the package kubelet has replaced /usr/bin/kubelet",
        ),
    },
)
def test_what_stops_the_rollout_before_the_drain(host, message):
    problems = ask(partial(containerd_obstacles, phase="rollout"), "w1", BASE, {"w1": host})
    assert [problem.message for problem in problems] == ([message] if message else [])


def test_a_host_script_may_be_what_removes_a_package():
    assert list(ask(partial(containerd_obstacles, phase="rollout"), "w1", BASE, {"w1": replaced("kubelet")}, SCRIPT)) == []


@table(
    "host, wait",
    {
        "it has left a faulty file": (FAULTY, "a configuration with which containerd works (gpu.toml turns CRI off; correct it)"),
        "it has left none": ({}, None),
        "the host is down already": (UNREACHABLE, None),
    },
)
def test_the_reboot_after_a_task(host, wait):
    assert in_words(reason_not_to_reboot(view_of({"w1": host}).hosts["w1"])) == wait


OWN_FILES = containerd(customised=True)
BUILT_IN = {"content": ContentFacts(listed=True)}
CONFIG = {"spec": {"configs": [{"path": "etc/config.toml.tmpl", "strategy": "override", "data": 'root = "/data"'}]}}
BESIDE = TryContainerd(f"{paths.rootfs('c')}.new", ("bin-v1.34.4",), b'root = "/data"')


@table(
    "host, situation, trial",
    {
        "the host has files of its own": (OUTDATED | OWN_FILES, {}, BESIDE),
        "it has the binaries already": (
            OWN_FILES | {"ran": {"init": "former"}},
            {},
            TryContainerd(paths.rootfs("c"), (), b'root = "/data"'),
        ),
        "it has only the image's files": (OUTDATED | BUILT_IN, {}, None),
        "the spec changes them": (OUTDATED | BUILT_IN, CONFIG, BESIDE),
        "the image is not built in": (OUTDATED, CONFIG, None),
        "a host script may correct them": (OUTDATED | OWN_FILES, SCRIPT, None),
        "it gets no other image": (OWN_FILES, {}, None),
        "it is to be converted": (FOREIGN | OWN_FILES, {}, None),
    },
)
def test_when_the_next_containerd_is_asked(host, situation, trial):
    found = ask(trial_job, "w1", BASE, {"w1": host}, situation)
    assert (found and found.op) == trial


def test_a_config_cannot_move_the_data_either():
    images = {"images": (kubernetes(templates={"etc/config.toml.tmpl": 'root = "/old"'}),)}
    problems = ask(partial(containerd_obstacles, phase="rollout"), "w1", images, CONFIG, {"w1": OUTDATED | containerd(root_in_use="/old")})
    assert [problem.message for problem in problems] == [MOVES]
