"""A pod of a sick host is evicted only if another Node would take it."""

from types import SimpleNamespace

import pytest

from sealcluster.core.facts import ClusterFacts, NodeFacts
from sealcluster.core.host_view import HostView
from sealcluster.rules.repair_drain import public_images, reasons_to_stay

TAINT = ("gpu", "yes", "NoSchedule")


def pod(**spec):
    metadata = {"uid": "1", "namespace": "shop", "name": "web", "ownerReferences": [{"controller": True}]}
    return {"metadata": metadata, "spec": {"containers": [{"image": "web:1"}], **spec}}


def mounting(kind, **mount):
    volume = {"name": "data", "hostPath": {"path": "/srv/data", "type": kind}}
    return pod(volumes=[volume], containers=[{"image": "web:1", "volumeMounts": [{"name": "data", **mount}]}])


def in_zone(zone):
    terms = [{"matchExpressions": [{"key": "zone", "operator": "In", "values": [zone]}]}]
    return pod(affinity={"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": terms}}})


@pytest.mark.parametrize(
    ("candidate", "other", "moves"),
    [
        (pod(), {}, True),
        (pod(), {"unschedulable": True}, False),
        (pod(), {"taints": (TAINT,)}, False),
        (pod(), {"taints": (("gpu", "", "PreferNoSchedule"),)}, True),
        (pod(tolerations=[{"operator": "Exists"}]), {"taints": (TAINT,)}, True),
        (pod(tolerations=[{"key": "gpu", "value": "yes"}]), {"taints": (TAINT,)}, True),
        (pod(tolerations=[{"key": "gpu", "value": "no"}]), {"taints": (TAINT,)}, False),
        (pod(tolerations=[{"operator": "Exists", "effect": "NoExecute"}]), {"taints": (TAINT,)}, False),
        (in_zone("a"), {"labels": {"zone": "a"}}, True),
        (in_zone("b"), {"labels": {"zone": "a"}}, False),
        (pod(volumes=[{"emptyDir": {}}]), {}, False),
        (mounting(""), {}, False),
        (mounting("DirectoryOrCreate"), {}, False),
        (mounting("Directory", readOnly=True), {}, True),
        (mounting("Socket"), {}, True),
        (pod(containers=[{"image": "--help"}]), {}, False),
    ],
)
def test_a_pod_moves_only_to_a_node_that_fits_and_without_a_loss(candidate, other, moves):
    assert can_move(candidate, other) == moves


@pytest.mark.parametrize(("source", "moves"), [("hostPath", False), ("nfs", True)])
def test_a_volume_on_the_host_keeps_its_pod_there_even_without_a_node_affinity(source, moves):
    volume = {"metadata": {"name": "one"}, "spec": {source: {"path": "/srv"}, "claimRef": {"namespace": "shop", "name": "data"}}}
    assert can_move(pod(volumes=[{"persistentVolumeClaim": {"claimName": "data"}}]), {}, [volume]) == moves


@pytest.mark.parametrize(("failing", "moves"), [(("w2",), False), (("w1",), True), ((), True)])
def test_a_pod_of_coredns_stays_while_one_on_another_host_crashes(failing, moves):
    dns = pod()
    dns["metadata"] |= {"namespace": "kube-system", "labels": {"k8s-app": "kube-dns"}}
    assert can_move(dns, {}, failing_dns=failing) == moves
    assert can_move(pod(), {}, failing_dns=failing)


def can_move(candidate, other, volumes=(), failing_dns=()):
    nodes = {"w1": NodeFacts("w1", "1", ready=True), "w2": NodeFacts("w2", "2", ready=True, **other)}
    drain = SimpleNamespace(force=False, delete_empty_dir_data=False)
    view = SimpleNamespace(
        cluster=ClusterFacts(nodes=nodes),
        network=SimpleNamespace(with_failing_dns=failing_dns),
        desired=[HostView(name) for name in nodes],
        node=lambda host: nodes[host.name],
        spec=SimpleNamespace(rollout=SimpleNamespace(drain=drain)),
    )
    return not reasons_to_stay(view, view.desired[0], [candidate], volumes)


def test_images_behind_a_pull_secret_are_not_pulled():
    private = pod(containers=[{"image": "private:1"}], imagePullSecrets=[{"name": "key"}])
    assert public_images([private, pod(initContainers=[{"image": "init:1"}])]) == ("init:1", "web:1")
