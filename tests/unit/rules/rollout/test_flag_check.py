"""Which flags and feature gates the next Kubernetes is asked about, and what its refusal says."""

from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.core.rollout.flag_check import Setting
from sealcluster.core.state.kubeadm import InitRecord
from sealcluster.core.state.rollout import FlagCheck, RanRecord
from sealcluster.rules.rollout.flag_check import (
    check_digest,
    lacks_stored_settings,
    questions,
    refused_flags,
    result,
    stored_settings,
    summary,
    unchecked_flags,
)
from tables import table
from unit.rules.installed import (
    FAILED,
    FOREIGN,
    IN_MAINTENANCE,
    KUBERNETES,
    OUTDATED,
    UNREACHABLE,
    UPDATING,
    at,
    combined,
    kubernetes,
    view_of,
)

UPGRADE = {"images": (kubernetes("v1.35.1"),), "m1": OUTDATED, "w1": OUTDATED}


@table(
    "situation, is_due",
    {
        "another minor version": ({}, True),
        "a patch": ({"images": (kubernetes("v1.34.5"),)}, False),
        "that minor version is on record": ({"state": {"version": "v1.35.0"}}, False),
        "the cluster does not exist yet": ({"state": {"init": InitRecord()}}, False),
        "a control plane has taken it": ({"m2": at("v1.35.0")}, False),
        "an update has begun": ({"m1": UPDATING}, False),
        "an update has broken a host": ({"m2": {"ran": {"settings": FAILED}}}, False),
        "a host is not converted yet": ({"m2": FOREIGN}, False),
        "no control-plane host answers": ({"m1": UNREACHABLE}, False),
        "only one in maintenance does": ({"m1": IN_MAINTENANCE, "m2": UNREACHABLE, "m3": UNREACHABLE}, False),
        "they were read": ({"cluster": {"stored_settings": ()}}, False),
    },
)
def test_when_the_stored_settings_are_read(situation, is_due):
    assert lacks_stored_settings(view_of(UPGRADE, situation)) is is_due


def wanted(documents):
    return {"spec": {"kubeadm": documents}}


def running(documents):
    return {"state": {"ran": RanRecord({"kubeadm": documents})}}


def api_server(flags):
    return {"cluster": {"apiServer": {"extraArgs": flags}}}


def kubelet_flag(document, name="old"):
    return {document: {"nodeRegistration": {"kubeletExtraArgs": [{"name": name, "value": "1"}]}}}


def stored(program, name, value, field):
    return {"cluster": {"stored_settings": (Setting(program, name, value, field.endswith("Gates"), f"spec.kubeadm.{field}"),)}}


FLAG = api_server({"old": "1"})
STORED_FLAG = stored("kube-apiserver", "old", "1", "cluster.apiServer.extraArgs")
ETCD = {"cluster": {"etcd": {"local": {"extraArgs": {"old": "1"}}}}}
HAS_FLAGS = {"w1": {"kubelet_flags": "--old=1 --container-runtime=1 --cgroup-root=1"}, "w2": UNREACHABLE}
FIRST_HOST = {"m1": {"ran": {"kubeadm-init": "d"}}}
GATES_OF_ALL = {"kubelet": {"featureGates": {"A": True, "B": True}}}
OWN_GATE = {"w1": {"spec": {"kubelet": {"featureGates": {"B": False}}}}}


def written(question):
    return " ".join([question[0].program, *(f"{'' if each.is_gate else '--'}{each.name}={each.value}" for each in question)])


@table(
    "situation, asked",
    {
        "only the defaults": ({}, []),
        "a flag of the spec": (wanted(FLAG), ["kube-apiserver --old=1"]),
        "no upgrade is ahead": (wanted(FLAG) | {"images": (KUBERNETES,)}, []),
        "the same edit removes it": (running(FLAG), ["kube-apiserver --old=1"]),
        "the plan for such an edit": ({"state": {"accepted": {"kubeadm": FLAG}}}, ["kube-apiserver --old=1"]),
        "only the ConfigMap has it": (STORED_FLAG, ["kube-apiserver --old=1"]),
        "the ConfigMap adds nothing": (STORED_FLAG | running(api_server({"old": "1", "v": "2"})), ["kube-apiserver --old=1 --v=2"]),
        "gates in a flag": (wanted(api_server({"feature-gates": "A=true, B=false,"})), ["kube-apiserver A=true B=false"]),
        "a flag of etcd": (wanted(ETCD), ["etcd --old=1"]),
        "etcd keeps its version": (
            wanted(combined(ETCD, FLAG, {"cluster": {"etcd": {"local": {"imageTag": "3"}}}})),
            ["kube-apiserver --old=1"],
        ),
        "a flag for hosts that join": (wanted(kubelet_flag("join")), ["kubelet --old=1"]),
        "a flag of init that no host follows": (wanted(kubelet_flag("init")), []),
        "the first host gets it": (wanted(kubelet_flag("init")) | FIRST_HOST, ["kubelet --old=1"]),
        "a kubelet has it": (running(kubelet_flag("init")) | HAS_FLAGS, ["kubelet --old=1"]),
        "the upgrade drops it": (wanted(kubelet_flag("init", "container-runtime")) | HAS_FLAGS | FIRST_HOST, []),
        "gates of a host": (wanted(GATES_OF_ALL | ETCD) | OWN_GATE, ["kubelet A=true B=true", "etcd --old=1", "kubelet A=true B=false"]),
        "a host has written nonsense": (
            {"w1": {"kubelet_patch": '{"featureGates": {"A": true, "a b": true, "C": null}}'}},
            ["kubelet A=true"],
        ),
    },
)
def test_what_is_asked(situation, asked):
    assert list(map(written, questions(view_of(UPGRADE, situation)))) == asked


@table(
    "flags, kept",
    {
        "a flag of the user": ([{"name": "old", "value": "1"}], ["old"]),
        "one of our defaults": ([{"name": "shutdown-delay-duration", "value": "1s"}], []),
        "a name that cannot be printed": ([{"name": "a\nb", "value": "1"}], []),
        "an item that is no flag": (["old"], []),
    },
)
def test_what_is_read_from_the_config_maps(flags, kept):
    assert [each.name for each in stored_settings(view_of(UPGRADE), api_server(flags))] == kept


def answered(situation, refusing="", **more):
    view = view_of(UPGRADE, situation)
    asked = questions(view)
    refused = {each.key: "does not know" for question in asked for each in question if each.name == refusing}
    return replace(view, state=replace(view.state, flag_check=FlagCheck(check_digest(view, asked), refused, **more)))


CORRECT = "correct old in spec.kubeadm, or remove it"
GO_BACK = "hosts are upgraded with the settings that they have, so set spec.images back to v1.34.4 and remove what is named; upgrade when the cluster is Ready"
ON_HOSTS = "remove cgroup-root from /var/lib/kubelet/kubeadm-flags.env on the hosts that have it"
NFTABLES = "NFTablesProxyMode"
TUNING = {"cluster": {"etcd": {"local": {"extraArgs": {"heartbeat-interval": "150"}}}}}


@table(
    "situation, name, remedy",
    {
        "all are accepted": (wanted(FLAG), "", None),
        "a new flag beside a good one": (wanted(api_server({"old": "1", "v": "2"})), "old", CORRECT),
        "a flag in use": (running(FLAG) | wanted(FLAG), "old", GO_BACK),
        "a stored flag": (STORED_FLAG, "old", GO_BACK),
        "a fixed flag of etcd": (running(ETCD), "old", "set spec.images back to v1.34.4, because the settings of etcd cannot be changed"),
        "one that may change": (running(TUNING), "heartbeat-interval", GO_BACK),
        "a flag of a kubelet": (running(kubelet_flag("join")) | HAS_FLAGS, "old", GO_BACK),
        "one that hosts keep": (running(kubelet_flag("join", "cgroup-root")) | HAS_FLAGS, "cgroup-root", ON_HOSTS),
        "new hosts would get it too": (
            running(kubelet_flag("join", "cgroup-root")) | wanted(kubelet_flag("join", "cgroup-root")) | HAS_FLAGS,
            "cgroup-root",
            f"{ON_HOSTS}; correct cgroup-root in spec.kubeadm, or remove it",
        ),
        "a new gate of a host": (OWN_GATE, "B", "correct B in spec.hosts[].kubelet, or remove it"),
        "our own gate for nftables": (
            stored("kube-proxy", NFTABLES, "true", "kubeProxy.featureGates"),
            NFTABLES,
            f"remove {NFTABLES} from featureGates in the ConfigMap kube-system/kube-proxy; nftables no longer needs it",
        ),
        "the user has set that gate": (running({"kubeProxy": {"featureGates": {NFTABLES: True}}}), NFTABLES, GO_BACK),
    },
)
def test_the_remedy_for_a_refusal(situation, name, remedy):
    problems = [(each.reason, each.cluster, each.remedy) for each in refused_flags(answered(situation, name), "rollout")]
    assert problems == ([(Reason.UPGRADE_NOT_SUPPORTED, True, remedy)] if remedy else [])


@table(
    "edit, answer",
    {
        "another value": (wanted(api_server({"old": "2"})), None),
        "another image": (wanted(FLAG) | {"images": (kubernetes("v1.35.2"),)}, None),
        "the flag is removed": ({}, FlagCheck()),
    },
)
def test_an_edit_voids_the_answers(edit, answer):
    view = view_of(UPGRADE, edit, {"state": {"flag_check": answered(wanted(FLAG), "old", unanswered={"etcd": "crash"}).state.flag_check}})
    assert (result(view), list(refused_flags(view, "rollout")), list(unchecked_flags(view))) == (answer, [], [])


def test_any_other_error_is_a_warning():
    view = answered(wanted(ETCD), unanswered={"etcd": "crash"})
    assert list(unchecked_flags(view)) == ["the flags and feature gates of etcd could not be checked against v1.35.1: crash"]


def test_the_plan_names_what_is_checked():
    assert summary(view_of(UPGRADE, wanted(FLAG | GATES_OF_ALL))) == "the cluster has A, B, --old"
