"""The settings of one host's kubelet: its defaults, when they need a drain, and which cannot take effect."""

import json
from functools import partial

from sealcluster.rules.kubeadm.kubelet_settings import (
    ends_pods_in_order,
    fields_that_need_a_drain,
    kubelet_patches,
    kubelet_warnings,
    patched_node_inputs,
    states_to_delete,
)
from tables import table
from unit.rules.installed import NO_IMAGES, UNREACHABLE, ask, kubernetes, refusal_of, view_of

PROTECTED = {"state": {"protects_hosts": True}, "w1": {"memory_mib": 10240, "cpus": 8}}
SIZED, SMALLEST = {"cpu": "140m", "memory": "1024Mi"}, {"cpu": "100m", "memory": "512Mi"}
OLD_VERSION = {"images": (kubernetes("v1.29.9"),)}


def own(**settings):
    return {"w1": {"spec": {"kubelet": settings}}}


def shared(**settings):
    return {"spec": {"kubeadm": {"kubelet": settings}}}


def has(**settings):
    return {"w1": {"kubelet_capacity": json.dumps(settings)}}


@table(
    "situation, patch",
    {
        "a tenth of the memory, and 10m for each CPU": ({}, {"kubeReserved": SIZED}),
        "from v1.30 on": ({"images": (kubernetes("v1.30.0"),)}, {"kubeReserved": SIZED}),
        "before v1.30": (OLD_VERSION, None),
        "a cluster of an earlier release": ({"state": {"protects_hosts": False}}, None),
        "the cluster sets a reservation": (has(kubeReserved=SMALLEST) | shared(systemReserved={"cpu": "0"}), None),
        "the host sets one": (own(systemReserved={"cpu": "1"}), {"kubeReserved": None}),
        "the host has joined before v1.30": (has(kubeReserved=SMALLEST), {"kubeReserved": SMALLEST}),
        "it is drained anyway": (has(kubeReserved=SMALLEST) | shared(maxPods=50), {"kubeReserved": SIZED}),
        "it has shrunk": (has(kubeReserved={"cpu": "400m", "memory": "1472Mi"}), {"kubeReserved": SIZED}),
    },
)
def test_the_default_reservation(situation, patch):
    assert ask(kubelet_patches, "w1", PROTECTED, situation).defaults == (json.dumps(patch) if patch else "")


@table(
    "situation, etcd_image, has_patches",
    {
        "nothing to patch": ({}, "", False),
        "settings of the host": (own(maxPods=50), "", True),
        "another image of etcd": ({}, "etcd:3.5.26", True),
    },
)
def test_when_kubeadm_gets_our_patches(situation, etcd_image, has_patches):
    assert bool(ask(partial(patched_node_inputs, patches_etcd=bool(etcd_image)), "w1", situation).patches) is has_patches


@table(
    "situation, is_refused",
    {
        "a recent version": (own(maxPods=50), False),
        "before v1.30": (own(maxPods=50) | OLD_VERSION, True),
        "the spec's version is unknown": (own(maxPods=50) | NO_IMAGES | {"state": {"version": "v1.29.9"}}, False),
    },
)
def test_single_hosts_have_settings_from_v1_30_on(situation, is_refused):
    assert ("spec.hosts[w1].kubelet" in str(ask(partial(refusal_of, kubelet_patches), "w1", situation))) is is_refused


STATIC = shared(cpuManagerPolicy="static")


@table(
    "present, situation, fields, states",
    {
        "more pods": ("maxPods: 110", shared(maxPods=200), [], ()),
        "the host's own limit wins": ("maxPods: 110", shared(maxPods=200) | own(maxPods=50), ["maxPods"], ()),
        "another CPU manager": ("maxPods: 110", STATIC, ["cpuManagerPolicy"], ("cpu_manager_state",)),
        "it has no configuration": ("", STATIC, [], ()),
        "its file is cut off": ("{", STATIC, [], ()),
        "its file is no map": ("[1]", STATIC, [], ()),
    },
)
def test_what_a_change_takes(present, situation, fields, states):
    view = view_of({"w1": {"kubelet_capacity": present}}, situation)
    assert (fields_that_need_a_drain(view, view.hosts["w1"]), states_to_delete(view, view.hosts["w1"])) == (fields, states)


@table(
    "situation, in_order",
    {
        "a new cluster": (PROTECTED, True),
        "an earlier one": ({}, False),
        "it sets a period": (shared(shutdownGracePeriod="30s"), True),
        "the host turns that off": (shared(shutdownGracePeriod="30s") | own(shutdownGracePeriod="0s"), False),
    },
)
def test_whether_a_shutdown_ends_pods_in_order(situation, in_order):
    assert ask(ends_pods_in_order, "w1", situation) is in_order


SUBNET = {"node": {"pod_subnet": "100.64.1.0/24"}}


@table(
    "settings, host, warning",
    {
        "as many pods as addresses": ({"maxPods": 253}, SUBNET, None),
        "one more": ({"maxPods": 254}, SUBNET, "is 254, but the Node's subnet has addresses for only 253 pods"),
        "the Node has no subnet yet": ({"maxPods": 254}, {}, None),
        "a flag wins": (
            {"maxPods": 50},
            {"kubelet_flags": "--max-pods=9"},
            "has no effect: remove the flag --max-pods from /var/lib/kubelet/kubeadm-flags.env on w1",
        ),
        "another setting": ({"podsPerCore": 5}, SUBNET | {"kubelet_flags": "--max-pods=9"}, None),
        "the host does not answer": ({"maxPods": 50}, UNREACHABLE, None),
    },
)
def test_settings_without_their_full_effect(settings, host, warning):
    assert list(kubelet_warnings(view_of(own(**settings), {"w1": host}))) == (
        [f"spec.hosts[w1].kubelet.maxPods {warning}"] if warning else []
    )
