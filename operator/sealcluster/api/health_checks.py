"""The health checks that can be turned off."""

from sealcluster.api.base import ApiModel
from sealcluster.api.scalars import Flag


class HealthChecks(ApiModel):
    """Which health checks run through the cluster's API. A check that is off never changes Ready."""

    admission: Flag = True
    """Whether to create a pod as a dry run: in the namespace default once a minute, and before a drain also in those of the host's pods.
    Admission webhooks see these requests. With false, drains also begin while evicted pods could not return."""

    services: Flag = True
    """Whether to check that kube-proxy on each host follows changes of Services. For that, an operator changes a port of the Service
    kube-system/test-sealcluster once a minute. With false, it deletes that Service."""

    kubelets: Flag = True
    """Whether to check that the API servers reach each kubelet, as `kubectl logs` and `kubectl exec` need."""


ALL_CHECKS = HealthChecks()
