"""What each built-in add-on demands of its values and of the cluster, in one module for each.

These rules lie outside the recipes, so changing one changes the digest of no image.
"""

from sealcluster.api.built_in import OPERATOR
from sealcluster.api.demands.base import Demands
from sealcluster.api.demands.cilium import Cilium
from sealcluster.api.demands.local_path import LocalPath
from sealcluster.api.demands.metallb import MetalLB
from sealcluster.api.demands.metrics_server import MetricsServer
from sealcluster.api.demands.own_operator import OwnOperator
from sealcluster.api.demands.traefik import Traefik

DEMANDS: dict[str, type[Demands]] = {
    "cilium": Cilium,
    "local-path": LocalPath,
    "metallb": MetalLB,
    "metrics-server": MetricsServer,
    OPERATOR: OwnOperator,
    "traefik": Traefik,
}


def demands_of(name: str) -> Demands:
    """Return the demands of a built-in add-on. One without a module only needs values of the types of its defaults."""
    return DEMANDS.get(name, Demands)(name)
