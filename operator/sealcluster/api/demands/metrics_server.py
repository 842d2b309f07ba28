"""What metrics-server demands."""

from sealcluster.api.demands.base import ClusterSettings, Conflict, Demands, Values


class MetricsServer(Demands):
    """It must be able to verify the kubelets, or be told not to."""

    def conflict(self, values: Values, cluster: ClusterSettings) -> Conflict | None:
        """Refuse to verify kubelets that sign their own certificates."""
        if not values["verifyKubelets"] or cluster.signs_kubelet_certificates():
            return None
        return Conflict(
            "the kubelets of this cluster sign their own certificates, so metrics-server cannot verify them",
            "to read their metrics all the same, set its value verifyKubelets to false",
        )
