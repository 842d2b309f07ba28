"""What forbids the conversion of an adopted cluster, and how its hosts are prepared."""

from dataclasses import replace
from functools import partial

from sealcluster.api.conditions import Reason
from sealcluster.core.facts import Disk, ManagedFile
from sealcluster.core.hosts.inspection import HostInspection, Runtime
from sealcluster.core.images.builtin import RECIPE
from sealcluster.core.images.needs import COMMANDS
from sealcluster.rules.adoption.conversion import (
    hosts_to_compare,
    needs_preparation,
    obstacles,
    prepare_job,
    prepared,
    ready_for_conversion,
    reason_not_to_prepare,
    replacement_problems,
    without_rewritten_parts,
)
from sealcluster.rules.names import digest_of
from sealcluster.rules.network.hosts_file import hosts_block, hosts_entries
from sealcluster.rules.network.load_balancer import HAPROXY_MANIFEST, balancer_files
from tables import in_words, table
from unit.core import views
from unit.rules.adoption.inspections import STORED, cluster
from unit.rules.installed import (
    BLANK,
    FAILED,
    FOREIGN,
    FULL_REGISTRY,
    IN_MAINTENANCE,
    KUBERNETES,
    REMOVED,
    UNREACHABLE,
    UPDATING,
    application,
    ask,
    combined,
    container_images,
    kubernetes,
    view_of,
)

IMAGE = kubernetes(
    labels={RECIPE: "5", COMMANDS: "iptables"},
    env={"criData": "/var/lib/containerd", "criSnapshotter": "auto"},
    registry=container_images("pause:3", "etcd:3", "haproxy:3"),
)
ADOPTED = {
    "images": (IMAGE,),
    "m1": FOREIGN,
    "w1": FOREIGN,
    "state": {"adopted": True},
    "spec": cluster().settings(),
}
EXTERNAL = {"spec": {"endpoint": {"loadBalancer": "External"}}}
NO_POD_NETWORK = {"stored": {"networking": STORED["networking"] | {"podSubnet": ""}}}
PORT_IN_USE = {"m1": {"listening": frozenset({5000})}}
REGISTRY_ON_WORKER = {"w1": {"spec": {"roles": ["worker", "registry"]}}}
REGISTRY_FILES = {"registry_files": ("/usr/bin/registry",)}


@table(
    "inspected, situation, failed",
    {
        "all fits": ({}, {}, []),
        "the image is not built in": ({}, {"images": (KUBERNETES,)}, ["images"]),
        "nobody knows the pod network": (NO_POD_NETWORK, {"spec": {"network": {"podSubnet": "100.64.0.0/10"}}}, ["networks"]),
        "only the spec knows it": (NO_POD_NETWORK, {}, []),
        "a kubelet would lose a setting": ({"kubelet_config": "maxPods: 250"}, {}, ["conversion"]),
        "its entry has that setting": ({"kubelet_config": "maxPods: 250"}, {"m1": {"spec": {"kubelet": {"maxPods": 250}}}}, []),
        "containerd has another directory": ({"runtime": Runtime(root="/data")}, {}, ["runtime"]),
        "the spec names it": ({"runtime": Runtime(root="/data")}, {"spec": {"env": {"criData": "/data"}}}, []),
        "another snapshotter": ({"runtime": Runtime(snapshotter="zfs")}, {}, ["runtime"]),
        "a command is missing": ({"facts": {"tools_missing": frozenset({"iptables"})}}, {}, ["commands"]),
        "a path is read-only": ({"facts": {"read_only": {"/usr/bin"}}}, {}, ["paths"]),
        "a path has noexec": ({"facts": {"noexec": ("/usr/bin",)}}, {}, ["paths"]),
        "2 GiB are free": ({"facts": {"disks": {"/var/lib": Disk(9000, 2048)}}}, {}, []),
        "less is free": ({"facts": {"disks": {"/var/lib": Disk(9000, 2047)}}}, {}, ["disk"]),
        "the registry stays where sealos has it": ({"serves_registry": True}, PORT_IN_USE, []),
        "it would move": ({"serves_registry": True}, REGISTRY_ON_WORKER, ["registry"]),
        "something else has its port": ({}, PORT_IN_USE, ["registry"]),
        "that is our own registry": ({}, combined(PORT_IN_USE, {"m1": {"ran": {"registry": "d"}}}), []),
        "it would replace files": (REGISTRY_FILES, {}, ["registry"]),
        "our own attempt has left them": (REGISTRY_FILES | {"facts": {"journal": views.journal("registry", state="failed")}}, {}, []),
        "its host does not answer": ({}, combined(REGISTRY_ON_WORKER, {"w1": UNREACHABLE}), []),
    },
)
def test_what_forbids_the_conversion(inspected, situation, failed):
    assert [check.id for check in obstacles(view_of(ADOPTED, situation), cluster(**inspected)) if check.blocks] == failed


CONVERTED = {"entry": {"foreign": False}}


@table(
    "host, compared",
    {
        "it waits for its turn": ({}, ["m1", "w1"]),
        "it does not answer": (UNREACHABLE, ["m1"]),
        "its update has begun": (UPDATING | {"runs": ()}, ["m1"]),
        "it has the image's binaries": ({"runs": (IMAGE,)}, ["m1"]),
        "it is ours": (CONVERTED, ["m1"]),
    },
)
def test_which_hosts_are_compared(host, compared):
    assert [each.name for each in hosts_to_compare(view_of(ADOPTED, {"w1": host}))] == compared


UPGRADED = {"ran": {"kubeadm-upgrade": FAILED}}


@table(
    "situation, dropped",
    {
        "kubeadm has not run": ({}, {}),
        "it has run on a control-plane host": ({"m2": UPGRADED}, {"documents": {}}),
        "it has run on this host": ({"w1": UPGRADED}, {"kubelet_config": ""}),
    },
)
def test_what_kubeadm_has_rewritten_is_not_compared(situation, dropped):
    found = HostInspection(views.facts(), documents={"cluster": "a: 1"}, kubelet_config="b: 1")
    assert ask(partial(without_rewritten_parts, inspection=found), "w1", ADOPTED, situation) == replace(found, **dropped)


PREPARED = {"ran": {"prepare-conversion": lambda view, host: prepare_job(view, host, ()).digest}}
PAUSE = "registry.k8s.io/pause:3"


@table(
    "name, situation, images, keeps_manifests",
    {
        "a control-plane host": ("m1", {}, (PAUSE,), True),
        "it is prepared already": ("m1", {"m1": PREPARED}, (PAUSE,), False),
        "kubeadm has rewritten them": ("m1", {"m1": UPGRADED}, (PAUSE,), False),
        "an application has such an image": ("m1", {"images": (IMAGE, application(registry=container_images("pause:9")))}, (PAUSE,), True),
        "a worker": ("w1", {}, (PAUSE, "sealos.hub:5000/haproxy:3"), False),
        "its load balancer is external": ("w1", EXTERNAL, (PAUSE,), False),
    },
)
def test_what_a_preparation_pulls_and_keeps(name, situation, images, keeps_manifests):
    op = ask(partial(prepare_job, kubelet_flags=()), name, ADOPTED, situation).op
    assert (op.images, op.keep_manifests) == (images, keeps_manifests)


def with_its_files(name, situation):
    """The adopted cluster after this host has got its load balancer and its entries in /etc/hosts."""
    balanced = {"manifests": frozenset({HAPROXY_MANIFEST}), "answers": frozenset({("127.0.0.1", 6443)})}
    files = {file.path: ManagedFile("", digest_of(file)) for file in ask(balancer_files, "w1", ADOPTED)}
    base = combined(ADOPTED, {"m1": FULL_REGISTRY, "w1": balanced | {"files": files}}, {name: PREPARED}, situation)
    return combined(base, {name: {"hosts_block": hosts_block(ask(hosts_entries, name, base))}})


LACKS_NAME = {"missing_certificates": ("apiserver",)}


@table(
    "situation, wait",
    {
        "all is ready": ({}, None),
        "the registry is empty": ({"m1": {"ran": {"registry-tree": None}}}, "the registry to hold the images"),
        "a certificate lacks the new name": ({"m2": FOREIGN | LACKS_NAME}, "the certificates of m2"),
        "nobody can tell": ({"m2": FOREIGN | UNREACHABLE}, "the certificates of m2"),
        "that is a new host": ({"m2": BLANK | LACKS_NAME}, None),
        "the names lead elsewhere": ({"w1": {"hosts_overridden": True}}, "its entries in /etc/hosts"),
    },
)
def test_what_a_preparation_waits_for(situation, wait):
    assert in_words(ask(reason_not_to_prepare, "w1", with_its_files("w1", situation))) == wait


UNPREPARED = {"ran": {"prepare-conversion": None}}
SILENT = {"w1": {"answers": frozenset()}}


@table(
    "name, situation, is_ready",
    {
        "a prepared worker": ("w1", {}, True),
        "a prepared control-plane host": ("m1", {}, True),
        "it is not prepared": ("w1", {"w1": UNPREPARED}, False),
        "its load balancer does not answer": ("w1", SILENT, False),
        "it lacks a server": ("w1", {"m2": FOREIGN}, False),
        "it is external": ("w1", SILENT | EXTERNAL, True),
        "the names lead elsewhere": ("w1", {"w1": {"hosts_overridden": True}}, False),
        "it is in maintenance": ("w1", {"w1": UNPREPARED | IN_MAINTENANCE}, True),
        "it is ours": ("w1", combined(SILENT, {"w1": CONVERTED}), True),
        "its own update has begun": ("w1", combined(SILENT, {"w1": UPDATING}), True),
    },
)
def test_no_update_begins_while_a_host_would_notice(name, situation, is_ready):
    assert ask(ready_for_conversion, name, with_its_files(name, situation)) is is_ready


@table(
    "host, is_due, can_pull",
    {
        "it is not prepared": ({}, True, False),
        "it is prepared": (PREPARED, False, True),
        "it was prepared for other images": ({"ran": {"prepare-conversion": "other"}}, True, True),
        "its update has begun since": (combined({"ran": {"prepare-conversion": "other"}}, UPDATING), False, True),
        "it is ours": (CONVERTED, False, True),
    },
)
def test_when_a_host_is_prepared(host, is_due, can_pull):
    view = view_of(ADOPTED, {"w1": host})
    assert (needs_preparation(view, view.hosts["w1"]), prepared(view.hosts["w1"])) == (is_due, can_pull)


BEGUN, CORDONED = {"entry": {"leaving": True}}, {"node": {"cordoned": True}}


@table(
    "leaving, successor, is_refused",
    {
        "a new machine is to replace it": ({}, BLANK, True),
        "it only leaves": ({}, None, False),
        "another tool has joined the successor": ({}, BLANK | {"node": {}}, False),
        "its removal is only on record": (BEGUN, BLANK, True),
        "it is only cordoned": (CORDONED, BLANK, True),
        "its drain has begun": (BEGUN | CORDONED, BLANK, False),
    },
)
def test_no_control_plane_host_is_replaced_in_the_same_edit(leaving, successor, is_refused):
    problems = replacement_problems(view_of(ADOPTED, {"m2": combined(FOREIGN, REMOVED, leaving), "m3": successor}), "adopt")
    assert [(each.reason, each.cluster) for each in problems] == ([(Reason.ADOPTION_REFUSED, True)] if is_refused else [])
