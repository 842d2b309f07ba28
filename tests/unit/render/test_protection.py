"""The defaults with which new clusters protect their hosts."""

import pytest

from sealcluster.render.kubeadm.documents import init_documents
from sealcluster.render.kubeadm.inputs import ClusterInputs, KubeadmDocuments, NodeInputs
from sealcluster.render.kubeadm.protection import reservation

ALL = {"kubeReserved", "shutdownGracePeriod", "shutdownGracePeriodCriticalPods"}


def kubelet(**inputs):
    return init_documents(ClusterInputs("v1.34.4", (), **inputs), NodeInputs("m1", "10.0.0.1"))[2]


@pytest.mark.parametrize(
    ("memory_mib", "cpus", "reserved"),
    [(900, 1, ("100m", "512Mi")), (7900, 8, ("140m", "768Mi")), (7940, 8, ("140m", "768Mi")), (1 << 20, 128, ("400m", "1472Mi"))],
)
def test_the_reservation_grows_with_the_host_within_limits(memory_mib, cpus, reserved):
    assert tuple(reservation(memory_mib, cpus).values()) == reserved


def test_only_new_clusters_reserve_memory_and_delay_a_shutdown():
    assert kubelet(protects_hosts=True).keys() - kubelet().keys() == ALL


@pytest.mark.parametrize("layer", ["user_documents", "image_documents"])
@pytest.mark.parametrize(
    ("documents", "left"),
    [
        ({"kubelet": {"systemReserved": {"memory": "1Gi"}}}, ALL - {"kubeReserved"}),
        ({"kubelet": {"reservedMemory": []}}, ALL - {"kubeReserved"}),
        ({"join": {"nodeRegistration": {"kubeletExtraArgs": [{"name": "system-reserved", "value": "cpu=1"}]}}}, ALL - {"kubeReserved"}),
        ({"kubelet": {"shutdownGracePeriod": "0s"}}, {"kubeReserved", "shutdownGracePeriod"}),
        ({"kubelet": {"shutdownGracePeriodByPodPriority": []}}, {"kubeReserved"}),
        ({"kubelet": {"featureGates": {"GracefulNodeShutdown": False}}}, {"kubeReserved"}),
        ({"kubelet": {"featureGates": {"AllBeta": False}}}, {"kubeReserved"}),
    ],
)
def test_nothing_is_added_to_what_somebody_has_chosen(layer, documents, left):
    assert kubelet(protects_hosts=True, **{layer: KubeadmDocuments(**documents)}).keys() & ALL == left
