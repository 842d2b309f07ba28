"""The service that holds the control plane's own address: whether a host runs it, and the job that installs it."""

from __future__ import annotations

from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.ops import HoldAddress, Job
from sealcluster.core.paths import ADDRESS_FILES, ADDRESS_UNIT
from sealcluster.core.view import ClusterView

ADDRESS_JOB = "control-plane-address"


def address_job(view: ClusterView) -> Job:
    """Installs this release's service, or removes it if the spec has no address."""
    endpoint = view.spec.endpoint
    op = HoldAddress(str(endpoint.address), int(endpoint.port), unused=not is_ours(view)) if endpoint.address else HoldAddress()
    return Job(ADDRESS_JOB, _identity(view), op, timeout=60)


def _identity(view: ClusterView) -> str:
    return digest(view.spec.endpoint.address or "", view.spec.endpoint.port)


def is_ours(view: ClusterView) -> bool:
    """True if a host of this cluster may have the address already."""
    return any(h.done(ADDRESS_JOB, _identity(view)) for h in view.joined_control_plane)


def service_runs(view: ClusterView, host: HostView) -> bool:
    """True if the service runs on the host as we installed it."""
    facts = host.facts
    if facts is None or not facts.done(ADDRESS_JOB, _identity(view)) or facts.units.get(ADDRESS_UNIT) != "active":
        return False
    return all(path in facts.files and facts.files[path].actual == facts.files[path].recorded for path in ADDRESS_FILES)
