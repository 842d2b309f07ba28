"""Fields of the spec in the kubeadm configuration."""

import yaml

from sealcluster.core.images import ImageInfo
from sealcluster.render.kubeadm.documents import render_init, render_join
from sealcluster.render.kubeadm.inputs import Discovery
from sealcluster.rules.kubeadm_inputs import cluster_inputs, node_inputs
from unit.core import views


def cluster(**more):
    image = ImageInfo("registry.example/x:v1", "kubernetes", "sha256:1", "amd64", "rootfs", version="v1.34.4")
    return views.view(views.spec(2, **more), images={"amd64": (image,)})


def by_kind(text):
    return {document["kind"]: document for document in yaml.safe_load_all(text)}


def test_api_servers_use_the_port_of_the_endpoint():
    """Joining hosts, load balancers and the kubeconfig use this port."""
    view = cluster(endpoint={"port": 7443})
    inputs = cluster_inputs(view)
    init = by_kind(render_init(inputs, node_inputs(view, view.hosts["m1"])))
    assert init["InitConfiguration"]["localAPIEndpoint"]["bindPort"] == 7443
    assert init["ClusterConfiguration"]["controlPlaneEndpoint"] == "apiserver.cluster.local:7443"
    discovery = Discovery("10.0.0.1:7443", "ca", "abcdef.0123456789abcdef")
    join = by_kind(render_join(inputs, node_inputs(view, view.hosts["m2"]), discovery, control_plane=True))
    assert join["JoinConfiguration"]["controlPlane"]["localAPIEndpoint"]["bindPort"] == 7443
