"""Volumes of applications in a cluster's API."""

from __future__ import annotations

from simulator.model.objects import ObjectApi

LOCAL_PATH = "/opt/local-path-provisioner"


def add_local_volume(api: ObjectApi, host: str, claim: str, *, pod: str = "", path: str = "") -> None:
    """Create a claim in the namespace `default`, a volume on this host as local-path makes it, and with `pod` a pod that uses them."""
    on_host = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [host]}]}
    volume = {
        "claimRef": {"namespace": "default", "name": claim},
        "hostPath": {"path": path or f"{LOCAL_PATH}/{claim}"},
        "nodeAffinity": {"required": {"nodeSelectorTerms": [on_host]}},
    }
    bound = {"apiVersion": "v1", "status": {"phase": "Bound"}}
    api.apply({**bound, "kind": "PersistentVolume", "metadata": {"name": f"pv-{claim}"}, "spec": volume})
    api.apply({**bound, "kind": "PersistentVolumeClaim", "metadata": {"name": claim}, "spec": {"volumeName": f"pv-{claim}"}})
    if pod:
        spec = {"nodeName": host, "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": claim}}]}
        api.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": pod}, "spec": spec, "status": {"phase": "Running"}})
