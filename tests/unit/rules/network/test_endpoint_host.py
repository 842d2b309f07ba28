"""Which of the user's own names for the API clients are told."""

from sealcluster.core.cluster_facts import HostAnswer
from sealcluster.rules.network.endpoint_host import host_warnings, published_host
from sealcluster.status.report import make_report
from tables import table
from unit.core.situations import Says, api, cluster, spec, state

OURS, FOREIGN, SILENT, UNRESOLVED, LOCAL = HostAnswer
NOT, STAYS = "is not published", "stays published"


def view_of(wanted, former, **answers):
    return cluster(spec(endpoint={"host": wanted}), state(published_host=former), api(host_answers=answers))


@table(
    "wanted, former, answers, expected, warned",
    {
        "there is none": (None, "", {}, "", []),
        "it was not asked yet": ("a", "", {}, "", []),
        "it answers": ("a", "", {"a": OURS}, "a", []),
        "it has never answered": ("a", "", {"a": SILENT}, "", [Says(NOT, "no API server")]),
        "it resolves only where the clients are": ("a", "", {"a": UNRESOLVED}, "", [Says(NOT, "does not resolve")]),
        "it is the operator's machine": ("a", "", {"a": LOCAL}, "", [Says(NOT, "link-local")]),
        "it is another cluster": ("a", "", {"a": FOREIGN}, "", [Says(NOT, "not this cluster's")]),
        "it is down": ("a", "a", {"a": SILENT}, "a", [Says(STAYS)]),
        "its DNS is down": ("a", "a", {"a": UNRESOLVED}, "a", [Says(STAYS)]),
        "the operator has just started": ("a", "a", {}, "a", []),
        "a stranger has got it": ("a", "a", {"a": FOREIGN}, "", [Says(NOT)]),
        "its successor answers": ("b", "a", {"a": OURS, "b": OURS}, "b", []),
        "its successor is a stranger": ("b", "a", {"a": OURS, "b": FOREIGN}, "a", [Says("host b", NOT)]),
        "a stranger has got it, and its successor is silent": ("b", "a", {"a": FOREIGN, "b": SILENT}, "", [Says("host b", NOT)]),
        "it was removed": (None, "a", {"a": OURS}, "", []),
    },
)
def test_what_is_published(wanted, former, answers, expected, warned):
    view = view_of(wanted, former, **answers)
    assert (published_host(view), list(host_warnings(view))) == (expected, warned)


@table(
    "former, answers, expected",
    {
        "it is published, and answers": ("a", {"a": OURS}, "https://a:6443"),
        "only the records name it": ("a", {"a": SILENT}, None),
        "the records name another cluster": ("b", {"a": SILENT, "b": FOREIGN}, "https://10.0.0.1:6443"),
        "it is not on record yet, as in a pause": ("", {"a": OURS}, "https://10.0.0.1:6443"),
    },
)
def test_argo_cd_gets_a_name_only_while_it_answers(former, answers, expected):
    assert make_report(view_of("a", former, **answers), {}, {}, {}, {}).verified_endpoint == expected
