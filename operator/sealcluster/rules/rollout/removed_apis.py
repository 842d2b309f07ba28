"""Which APIs that clients still request are gone after the upgrade that the spec asks for. Pure."""

from __future__ import annotations

from collections.abc import Iterator

from sealcluster.core.images import version_numbers
from sealcluster.core.view import ClusterView


def hosts_to_ask(view: ClusterView) -> list[str]:
    """Return the control-plane hosts while the spec asks for a later minor version than the cluster has; otherwise none."""
    is_upgrade = view.initialized and version_numbers(view.destination or view.version)[:2] > version_numbers(view.running_version)[:2]
    return [host.name for host in view.joined_control_plane] if is_upgrade else []


def not_asked_yet(view: ClusterView) -> bool:
    """Return True until the API servers were asked. Each forgets its requests when it restarts, so that comes before the first update."""
    return bool(hosts_to_ask(view)) and not view.cluster.deprecated_apis


def removed_apis(view: ClusterView) -> Iterator[str]:
    """Yield a warning for each requested API that a version on the way removes, and one for the API servers that did not tell."""
    answers = {name: view.cluster.deprecated_apis[name] for name in hosts_to_ask(view) if name in view.cluster.deprecated_apis}
    requested = {api for apis in answers.values() for api in apis or ()}
    for api in sorted(requested):
        if (1, api.removed_in) <= version_numbers(view.destination or view.version)[:2]:
            yield (
                f"Kubernetes v1.{api.removed_in} removes {api.resource} of {api.api_version}, which a client has requested: "
                "update that client; the audit log marks its requests with k8s.io/removed-release"
            )
    if silent := [name for name, apis in answers.items() if apis is None]:
        yield f"requests for APIs that the upgrade removes may have gone unnoticed: no metrics from the API server on {', '.join(silent)}"
