"""Your own kubeadm, kubelet and kube-proxy configuration, merged over SealCluster's defaults (`spec.kubeadm`)."""

from collections.abc import Mapping
from typing import Annotated, Any

from pydantic import Field

from sealcluster.api.base import ApiModel

Document = Annotated[Mapping[str, Any], Field(json_schema_extra={"x-kubernetes-preserve-unknown-fields": True})]
"""Free-form Kubernetes document."""

ETCD_TUNING = ("quota-backend-bytes", "heartbeat-interval", "election-timeout", "listen-metrics-urls")
"""Flags of etcd that may change in a running cluster, because members work together while their values differ."""


def normalised(value: Any) -> Any:
    """Normalises a value as an API server does (1.0 becomes 1, nulls are dropped), so that `pivot` does not change the digest."""
    if isinstance(value, dict):
        return {key: normalised(child) for key, child in value.items() if child is not None}
    if isinstance(value, list):
        return [normalised(child) for child in value]
    return int(value) if isinstance(value, float) and value.is_integer() else value


class KubeadmDocuments(ApiModel):
    """Parts of the kubeadm configuration. Each document may set its own apiVersion; v1beta3 and v1beta4 are converted.

    Documents with tokens or keys are refused, because SealCluster creates the bootstrap tokens and certificate keys.
    """

    cluster: Document = Field(default={})
    """ClusterConfiguration of kubeadm. A change is applied to one control-plane host after another. Once the cluster is initialised,
    only these can be changed in etcd: serverCertSANs, peerCertSANs, and the flags quota-backend-bytes, heartbeat-interval, election-timeout
    and listen-metrics-urls."""

    init: Document = Field(default={})
    """InitConfiguration of kubeadm, for the first control-plane host. Once the cluster is initialised, only
    nodeRegistration.kubeletExtraArgs and patches can be changed, which restarts that host's kubelet."""

    join: Document = Field(default={})
    """JoinConfiguration of kubeadm, for all other hosts. A change of nodeRegistration.kubeletExtraArgs or patches restarts
    the kubelet on one host after another. New taints, and flags that a joined host cannot follow, are refused. The other fields only steer a join."""

    kubelet: Document = Field(default={})
    """KubeletConfiguration for all hosts. A change restarts the kubelet on one host after another. A host is drained first if
    the change leaves less room for its pods."""

    kube_proxy: Document = Field(default={})
    """KubeProxyConfiguration for all hosts. A change restarts kube-proxy on all hosts."""

    @property
    def patch_directories(self) -> tuple[str, ...]:
        """Values of patches.directory in init and join."""
        found = (document.get("patches") for document in (self.init, self.join))
        return tuple(str(patches["directory"]) for patches in found if isinstance(patches, Mapping) and patches.get("directory"))

    @property
    def api_server_flags(self) -> dict[str, str]:
        """The API server's extraArgs, from the map of v1beta3 or the list of v1beta4."""
        return _flags(self.cluster.get("apiServer"))

    @property
    def controller_manager_flags(self) -> dict[str, str]:
        """The controller manager's extraArgs."""
        return _flags(self.cluster.get("controllerManager"))

    def setting_against(self, add_on: str) -> str:
        """Returns the path of the setting with which kubeadm leaves out ``coredns`` or ``kube-proxy``; empty if it installs that add-on."""
        phases = self.init.get("skipPhases")
        if isinstance(phases, list | tuple) and ("addon" in phases or f"addon/{add_on}" in phases):
            return "init.skipPhases"
        name = "dns" if add_on == "coredns" else "proxy"
        section = self.cluster.get(name)
        return f"cluster.{name}.disabled" if isinstance(section, Mapping) and section.get("disabled") else ""

    @property
    def api_server_mounts(self) -> tuple[str, ...]:
        """The paths in the API server's container of its extraVolumes."""
        server = self.cluster.get("apiServer")
        volumes = server.get("extraVolumes") if isinstance(server, dict) else None
        if not isinstance(volumes, list):
            return ()
        return tuple(str(volume["mountPath"]) for volume in volumes if isinstance(volume, dict) and volume.get("mountPath"))

    @property
    def etcd_tuning(self) -> dict[str, str]:
        """Those of etcd's extraArgs that may change in a running cluster."""
        etcd = self.cluster.get("etcd")
        flags = _flags(etcd.get("local") if isinstance(etcd, dict) else None)
        return {name: value for name, value in flags.items() if name in ETCD_TUNING}


def _flags(component: object) -> dict[str, str]:
    flags = component.get("extraArgs") if isinstance(component, dict) else None
    if isinstance(flags, list):
        flags = {str(flag.get("name")): flag.get("value") for flag in flags if isinstance(flag, dict)}
    return {str(name): str(value) for name, value in flags.items() if value} if isinstance(flags, dict) else {}


def flags_of(flags: object) -> dict[str, str]:
    """Returns all flags of a component as its command line gets them, from the map of v1beta3 or the list of v1beta4."""
    if isinstance(flags, list):
        flags = {str(flag.get("name")): flag.get("value") for flag in flags if isinstance(flag, dict)}
    pairs = flags.items() if isinstance(flags, dict) else ()
    return {str(name): str(value).lower() if isinstance(value, bool) else str(value) for name, value in pairs if value is not None}
