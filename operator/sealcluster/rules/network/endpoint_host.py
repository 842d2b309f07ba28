"""Decides whether clients are told the user's own name for the API, `spec.endpoint.host`."""

from collections.abc import Iterator

from sealcluster.core.cluster_facts import HostAnswer
from sealcluster.core.view import ClusterView

_FAULTS = {
    HostAnswer.FOREIGN: "answers with a certificate that is not this cluster's: let it pass TCP on to the control-plane hosts, and to no others",
    HostAnswer.SILENT: "leads SealCluster to no API server: check the load balancer, and the way to it",
    HostAnswer.UNRESOLVED: "does not resolve where SealCluster runs: add it to that DNS, or set it as the server in your copy of the kubeconfig",
    HostAnswer.LOCAL: "is a local or link-local address, to which the operator does not connect: choose another one",
}


def published_host(view: ClusterView) -> str:
    """Return the name that clients are to use, or an empty string if there is none.

    A name is published once it has answered with the cluster's CA. It stays so while it is down, and until its successor answers, so
    that an outage or a typo moves no client. Only a stranger's answer, or the removal of the field, withdraws it.
    """
    wanted, former, answers = view.spec.endpoint.host, view.state.published_host, view.cluster.host_answers
    if not wanted:
        return ""
    if answers.get(wanted) is HostAnswer.OURS:
        return wanted
    return "" if answers.get(former) is HostAnswer.FOREIGN else former


def host_warnings(view: ClusterView) -> Iterator[str]:
    """Yield a warning if the name does not lead to the cluster. That is no fault of the cluster, whose clients may see another network."""
    wanted = view.spec.endpoint.host or ""
    answer = view.cluster.host_answers.get(wanted)
    if answer in _FAULTS:
        state = "stays published, but" if published_host(view) == wanted else "is not published, because it"
        yield f"spec.endpoint.host {wanted} {state} {_FAULTS[answer]}"
