"""What Cilium demands."""

from sealcluster.api.demands.base import Addition, ClusterSettings, Conflict, Demands, Values


class Cilium(Demands):
    """Either Cilium or kube-proxy must implement Services."""

    def conflict(self, values: Values, cluster: ClusterSettings) -> Conflict | None:
        """Refuse a cluster without kube-proxy, unless Cilium replaces it."""
        if cluster.has_kube_proxy() or values["replaceKubeProxy"]:
            return None
        return Conflict(
            "spec.kubeadm leaves kube-proxy out, so no Service would answer", "set the value replaceKubeProxy of cilium to true"
        )

    def kubeadm_settings(self, addition: Addition) -> Values:
        """Leave kube-proxy out of a new cluster in which Cilium replaces it."""
        replaces_kube_proxy = addition.values.get("replaceKubeProxy") is True
        if addition.is_new_cluster and replaces_kube_proxy:
            return {"init": {"skipPhases": list(dict.fromkeys([*addition.skipped_phases, "addon/kube-proxy"]))}}
        return {}
