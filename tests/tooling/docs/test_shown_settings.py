"""The manual's examples of settings arrive in what kubeadm reads, and its gate judges a Deployment."""

import pytest
import yaml

from labkit.docs import section_blocks
from sealcluster.api import Rollout
from sealcluster.core.disruption.health_gates import first_unhealthy
from sealcluster.render.kubeadm.documents import render_init, render_join
from sealcluster.render.kubeadm.inputs import NEWEST_MINOR, KubeadmDocuments, NodeInputs
from unit.render.kubeadm_cases import DISCOVERY, cluster

NODE = NodeInputs("m1", "10.0.0.11")


def shown(page, heading):
    (block,) = section_blocks(page, heading, "yaml")
    return yaml.safe_load(block)["spec"]


def rendered(heading):
    """Returns kubeadm's documents for the first host and for a worker, by kind."""
    inputs = cluster(NEWEST_MINOR, user_documents=KubeadmDocuments(**shown("kubelet.md", heading)["kubeadm"]))
    texts = (render_init(inputs, NODE), render_join(inputs, NODE, DISCOVERY, control_plane=False))
    return {document["kind"]: document for text in texts for document in yaml.safe_load_all(text)}


def test_the_feature_gate_reaches_the_api_server_and_the_kubelet():
    documents = rendered("Feature gates")
    assert {"name": "feature-gates", "value": "PodLogsQuerySplitStreams=true"} in documents["ClusterConfiguration"]["apiServer"][
        "extraArgs"
    ]
    assert documents["KubeletConfiguration"]["featureGates"]["PodLogsQuerySplitStreams"] is True


@pytest.mark.parametrize("kind", ["InitConfiguration", "JoinConfiguration"])
def test_every_kubelet_gets_the_flag_for_a_cloud_controller_beside_its_address(kind):
    flags = rendered("Kubelet flags and a cloud controller manager")[kind]["nodeRegistration"]["kubeletExtraArgs"]
    assert {flag["name"]: flag["value"] for flag in flags}.items() >= {("cloud-provider", "external"), ("node-ip", NODE.address)}


@pytest.mark.parametrize(("status", "is_open"), [({"readyReplicas": 3}, True), ({"readyReplicas": 2}, False), ({}, False)])
def test_the_gate_for_an_application_opens_only_when_all_replicas_are_ready(status, is_open):
    (gate,) = Rollout.model_validate(shown("upgrades.md", "Wait for an application that you name")["rollout"]).gates
    found = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "shop"}, "spec": {"replicas": 3}, "status": status}
    assert (first_unhealthy(gate, [found]) == "") is is_open
