"""Decide which repair a sick host gets next. Pure."""

from sealcluster.core.host_view import HostView
from sealcluster.core.view import ClusterView


def may_interrupt(view: ClusterView, host: HostView) -> bool:
    """Return True if the spec or a person allows the repairs that interrupt this host."""
    return host.treatment.asked or (view.spec.host_repair is not None and bool(view.spec.host_repair.rebuild))
