"""Preflight refuses what the built-in image's scripts or kubeadm would refuse later, and nothing that the spec turns off."""

import re
from importlib import resources

from sealcluster.core.facts import ContainerLimits, Owner, ServiceAdditions
from sealcluster.core.images.builtin import RECIPE
from sealcluster.rules.preflight.built_in import FREE_PORTS, VALUES
from sealcluster.rules.preflight.checks import preflight
from tables import table
from unit.core.views import CLUSTER_ID
from unit.rules.installed import BLANK, CLAIMED, NEW_CLUSTER, NO_IMAGES, kubernetes, view_of

BUILT_IN = {"images": (kubernetes(labels={RECIPE: "6"}),)}
CONTAINERD = {"w1": {"units": {"containerd": "active"}}}
SWAP = {"w1": {"swap_mib": 512}}
CONTAINER = {"w1": {"container": ContainerLimits()}}
DROP_IN = {"w1": {"additions": ServiceAdditions(broken_drop_ins=("/etc/systemd/system/containerd.service.d/override.conf",))}}
HAS_CLAIM = {"entry": {}, "owner": Owner(CLUSTER_ID, "w1")}
NO_PROXY = {"spec": {"kubeadm": {"init": {"skipPhases": ["addon/kube-proxy"]}}}}


def scripts(name):
    """The text of this script in each revision that has it."""
    revisions = resources.files("sealcluster.images.builtin").joinpath("recipes/kubernetes").iterdir()
    found = [file.read_text() for revision in revisions if (file := revision / "scripts" / name).is_file()]
    assert found
    return found


def findings(*situations):
    failed = (check for check in preflight(view_of(NEW_CLUSTER, *situations)) if not check.ok)
    return [f"{check.host} {check.id}{'' if check.blocks else '?'}".strip() for check in failed]


def env(**values):
    return {"spec": {"env": values}}


def flags(values, by=("init", "join")):
    return {"spec": {"kubeadm": {document: {"nodeRegistration": {"kubeletExtraArgs": values}} for document in by}}}


def own_flags(values):
    return {"w1": {"additions": ServiceAdditions("/etc/default/kubelet", values)}}


def ignoring(*names, by=("init", "join")):
    return {"spec": {"kubeadm": {document: {"nodeRegistration": {"ignorePreflightErrors": list(names)}} for document in by}}}


def test_the_ports_are_those_of_the_check_script():
    for text in scripts("check.sh"):
        assert tuple(map(int, re.search(r"for port in ([0-9 ]+);", text)[1].split())) == FREE_PORTS


def test_the_variables_are_those_of_the_check_script():
    for text in scripts("common.sh"):
        names, values = re.search(r"for name in ([\w ]+); do\n.*=~ \^\((.*?)\)", text).groups()
        accepted = dict.fromkeys(names.split(), values) | dict(re.findall(r"\$\{(\w+):-\w+\} =~ \^\((.*?)\)", text))
        assert {name: tuple(words.split("|")) for name, words in accepted.items()} == VALUES


@table(
    "situations, expected",
    {
        "a fit host": ([BUILT_IN], []),
        "a worker uses the scheduler's port": ([BUILT_IN, {"w1": {"listening": {10259}}}], ["w1 ports"]),
        "another containerd": ([BUILT_IN, CONTAINERD], ["w1 runtime"]),
        "before the image is loaded": ([NO_IMAGES, {"entries": {"kubernetes": {"ref": "kubernetes:v1.34.4"}}}, CONTAINERD], ["w1 runtime"]),
        "another image may use it": ([CONTAINERD], []),
        "our own containerd": ([BUILT_IN, CONTAINERD, {"w1": {**CLAIMED, "entry": {}, "owner": view_of().hosts["w1"].facts.owner}}], []),
        "an unknown value": ([BUILT_IN, {"w1": {"spec": {"env": {"disableSwap": "no"}}}}], ["w1 variables"]),
        "another image may know it": ([env(disableSwap="no")], []),
        "swap that the image turns off": ([BUILT_IN, SWAP], ["w1 swap?"]),
        "swap that is kept": ([BUILT_IN, SWAP, env(disableSwap="false")], ["w1 swap"]),
        "swap of a container": ([BUILT_IN, SWAP, CONTAINER], ["w1 swap"]),
        "swap of a shared kernel": ([BUILT_IN, SWAP, env(sharedKernel="true")], ["w1 swap"]),
        "a container turns it off": ([BUILT_IN, SWAP, CONTAINER, env(disableSwap="true")], ["w1 swap?"]),
        "the kubelet accepts it": ([BUILT_IN, SWAP, CONTAINER, {"spec": {"kubeadm": {"kubelet": {"failSwapOn": False}}}}], []),
        "a flag tells it so": ([BUILT_IN, SWAP, CONTAINER, flags({"fail-swap-on": "false"})], []),
        "only the first host gets that flag": ([BUILT_IN, SWAP, CONTAINER, flags({"fail-swap-on": "false"}, by=["init"])], ["w1 swap"]),
        "the host has that flag": ([BUILT_IN, SWAP, CONTAINER, own_flags({"fail-swap-on": "false"})], []),
        "a flag overrides the field": (
            [BUILT_IN, SWAP, CONTAINER, {"spec": {"kubeadm": {"kubelet": {"failSwapOn": False}}}}, flags({"fail-swap-on": "true"})],
            ["w1 swap"],
        ),
        "the host's flag overrides the spec's": (
            [BUILT_IN, SWAP, CONTAINER, flags({"fail-swap-on": "false"}), own_flags({"fail-swap-on": ""})],
            ["w1 swap"],
        ),
        "a flag of the host that the kubelet has lost": ([BUILT_IN, own_flags({"network-plugin": ""})], ["w1 leftover-flags"]),
        "it still has that flag": ([BUILT_IN, own_flags({"pod-infra-container-image": ""})], []),
        "until this version": (
            [{"images": (kubernetes("v1.35.0", labels={RECIPE: "6"}),)}, own_flags({"pod-infra-container-image": ""})],
            ["w1 leftover-flags"],
        ),
        "the version is unknown": (
            [NO_IMAGES, {"entries": {"kubernetes": {"ref": "kubernetes:v1.34.4"}}}, own_flags({"network-plugin": ""})],
            ["w1 leftover-flags?"],
        ),
        "another image may not read that file": ([own_flags({"network-plugin": ""})], ["w1 leftover-flags?"]),
        "a flag names another runtime": (
            [BUILT_IN, own_flags({"container-runtime-endpoint": "unix:///run/crio/crio.sock"})],
            ["w1 leftover-flags"],
        ),
        "it names containerd": ([BUILT_IN, own_flags({"container-runtime-endpoint": "unix:///run/containerd/containerd.sock"})], []),
        "a drop-in starts a program that is gone": ([BUILT_IN, DROP_IN], ["w1 leftover-drop-ins"]),
        "another image may bring that program": ([DROP_IN], ["w1 leftover-drop-ins?"]),
        "also once the installation has begun": ([BUILT_IN, {"w1": HAS_CLAIM}, own_flags({"network-plugin": ""})], ["w1 leftover-flags"]),
        "another image may turn it off": ([SWAP, CONTAINER], ["w1 swap?"]),
    },
)
def test_what_the_image_would_refuse_is_refused_first(situations, expected):
    assert findings(*situations) == expected


SMALL = {"m1": {"cpus": 1}}
PEERS = {"m2": BLANK, "m3": BLANK}
NFTABLES = {"spec": {"network": {"proxyMode": "nftables"}}}


@table(
    "situations, expected",
    {
        "kubeadm ignores the CPUs": ([SMALL, ignoring("numcpu", by=["init"])], ["m1 cpu?"]),
        "it ignores something else": ([SMALL, ignoring("Mem")], ["m1 cpu"]),
        "it ignores the memory": ([{"m1": {"memory_mib": 1000}}, ignoring("Mem")], ["m1 memory?"]),
        "it ignores them only in a join": ([SMALL, ignoring("NumCPU", by=["join"])], ["m1 cpu"]),
        "the host may have to join": ([SMALL, PEERS, ignoring("NumCPU", by=["init"])], ["m1 cpu"]),
        "that is ignored too": ([SMALL, PEERS, ignoring("NumCPU")], ["m1 cpu?"]),
        "it skips its preflight": ([SMALL, {"spec": {"kubeadm": {"init": {"skipPhases": ["preflight"]}}}}], ["m1 cpu?"]),
        "a worker's command is ignored only by init": (
            [{"w1": {"tools_missing": frozenset({"losetup"})}}, ignoring("FileExisting-losetup", by=["init"])],
            ["w1 kubeadm-tools"],
        ),
        "it would refuse to ignore all": ([ignoring("all", by=["join"])], ["w1 kubeadm-ignores"]),
        "kube-proxy's port without kube-proxy": ([NO_PROXY, {"w1": {"listening": {10256}}}], []),
        "IPVS without kube-proxy": ([NO_PROXY, {"spec": {"network": {"proxyMode": "ipvs"}}}], []),
        "no name server without CoreDNS": (
            [{"w1": {"pod_nameservers": ()}, "spec": {"kubeadm": {"cluster": {"dns": {"disabled": True}}}}}],
            [],
        ),
        "the oldest kernel for nftables": ([NFTABLES, {"w1": {"kernel": "5.13.0"}}], []),
        "an older one": ([NFTABLES, {"w1": {"kernel": "5.12.9"}}], ["w1 kernel"]),
    },
)
def test_preflight_demands_what_kubeadm_and_its_add_ons_do(situations, expected):
    assert findings(*situations) == expected
