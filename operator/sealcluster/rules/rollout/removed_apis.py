"""Find the APIs that clients still request and that the upgrade to the spec's version removes. A person has to approve their loss."""

from collections.abc import Iterator
from dataclasses import replace

from sealcluster.core.cluster_facts import DeprecatedApi
from sealcluster.core.digest import digest
from sealcluster.core.images.resolved import version_numbers
from sealcluster.core.requests import is_approved
from sealcluster.core.state import StateRecord
from sealcluster.core.view import ClusterView

_NO_METRICS = "unknown APIs"
_TOKEN_LENGTH = 4
_MOST_TOKENS = 12
"""So many fit into `status.rollout.digest`."""


def hosts_to_ask(view: ClusterView) -> list[str]:
    """Return the hosts whose API servers are asked for deprecated APIs in use.

    There are none unless the spec asks for a later minor version than the cluster runs.
    """
    if not view.initialized or _final_minor(view) <= version_numbers(view.running_version)[:2]:
        return []
    return [host.name for host in view.joined_control_plane]


def must_ask_api_servers(view: ClusterView) -> bool:
    """Return True until each API server that runs has told the deprecated APIs in use, or a person does without that.

    Each forgets its requests when it restarts, so they are asked before the first update.
    """
    if hosts_to_ask(view) and not view.cluster.deprecated_apis:
        return True
    return bool(without_metrics(view)) and not _is_accepted(view, _token(view, _NO_METRICS))


def without_metrics(view: ClusterView) -> list[str]:
    """Return the hosts whose API server is ready and has not told its requests. The update of any other may be its repair."""
    silent = {name for name, answer in view.cluster.deprecated_apis.items() if answer is None}
    return [name for name in hosts_to_ask(view) if name in silent and name in view.cluster.ready_control_plane]


def removed_apis(view: ClusterView) -> list[DeprecatedApi]:
    """Return the requested APIs that the rest of the upgrade removes."""
    asked = hosts_to_ask(view)
    if not asked:
        return []
    requested = {api for name in asked for api in view.cluster.deprecated_apis.get(name) or ()}
    requested.update(DeprecatedApi(minor, *name.split(" ")) for name, minor in view.state.removed_apis.items())
    running = version_numbers(view.running_version)[:2]
    return sorted(api for api in requested if running < (1, api.removed_in) <= _final_minor(view))


def with_apis_recorded(view: ClusterView, state: StateRecord) -> StateRecord:
    """Return the record with these APIs. An upgrade may wait for longer than API servers and operators remember them."""
    return replace(state, removed_apis={f"{api.api_version} {api.resource}": api.removed_in for api in removed_apis(view)})


def are_removals_approved(view: ClusterView) -> bool:
    """Return True if a person has approved the loss of each of these APIs. Later edits of the spec do not withdraw that."""
    return all(_is_accepted(view, token) for token in _api_tokens(view))


def approval_tokens(view: ClusterView) -> list[str]:
    """Return the parts of the rollout's digest that approve the loss of these APIs, and an upgrade without the metrics."""
    return _api_tokens(view) + ([_token(view, _NO_METRICS)] if without_metrics(view) else [])


def describe_removals(view: ClusterView) -> Iterator[str]:
    """Yield a sentence for each of these APIs."""
    for api in removed_apis(view):
        yield f"Kubernetes v1.{api.removed_in} removes {api.resource} of {api.api_version}, which a client has requested"


def _api_tokens(view: ClusterView) -> list[str]:
    """Return a token for each API, so that an approval lasts while the upgrade passes one removal after another."""
    names = [f"{api.api_version} {api.resource}" for api in removed_apis(view)]
    return [_token(view, name) for name in names] if len(names) <= _MOST_TOKENS else [_token(view, *names)]


def _token(view: ClusterView, *names: str) -> str:
    return digest(str(_final_minor(view)), *names)[:_TOKEN_LENGTH]


def _is_accepted(view: ClusterView, token: str) -> bool:
    return is_approved(view.state, view.annotations, token)


def _final_minor(view: ClusterView) -> tuple[int, ...]:
    """Return the major and minor number of the version at the end of the whole upgrade."""
    return version_numbers(view.destination or view.version)[:2]
