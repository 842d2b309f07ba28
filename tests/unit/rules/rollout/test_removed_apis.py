"""Requested APIs that an upgrade removes: their warnings, and the approval that the upgrade waits for."""

from dataclasses import replace

from sealcluster.api import APPROVE_ANNOTATION
from sealcluster.core.cluster_facts import DeprecatedApi
from sealcluster.rules.rollout.approval import api_warnings, missing_approval, plan_digest, unapproved_removals
from sealcluster.rules.rollout.removed_apis import must_ask_api_servers, with_apis_recorded
from tables import table
from unit.core.situations import spec
from unit.rules.installed import kubernetes, view_of

UPGRADE = {"images": (kubernetes("v1.35.1"),), "m2": {}}
SILENT = {"cluster": {"deprecated_apis": {"m1": None}}}
MANUAL = spec(rollout={"approval": "Manual"})


def requested(removed_in, *resources):
    apis = frozenset(DeprecatedApi(removed_in, "a/v1beta1", resource) for resource in resources or ("things",))
    return {"cluster": {"deprecated_apis": {"m1": apis}}}


def approved(view, as_shown_in=None):
    return replace(view, annotations={APPROVE_ANNOTATION: plan_digest(as_shown_in or view)})


@table(
    "situation, must_ask",
    {
        "another minor version": ({}, True),
        "a patch": ({"images": (kubernetes("v1.34.5"),)}, False),
        "they have answered": (requested(35), False),
        "one has not": (SILENT, True),
        "it is down, and its update may be the repair": (
            {"cluster": SILENT["cluster"] | {"ready_control_plane": frozenset({"m2"})}},
            False,
        ),
    },
)
def test_when_the_api_servers_are_asked(situation, must_ask):
    assert must_ask_api_servers(view_of(UPGRADE, situation)) is must_ask


def test_a_person_can_do_without_the_metrics():
    view = view_of(UPGRADE, SILENT)
    assert plan_digest(view) in next(api_warnings(view))
    assert not must_ask_api_servers(approved(view))
    assert must_ask_api_servers(approved(view, view_of(UPGRADE)))


REMOVES = "removes things of a/v1beta1, which a client has requested"


@table(
    "situation, warnings",
    {
        "the next version removes it": (requested(35), [f"Kubernetes v1.35 {REMOVES}"]),
        "a later version does": (requested(36), []),
        "the running one has": (requested(34), []),
        "that one is on the way": (requested(36) | {"later_stages": {"amd64": (kubernetes("v1.37.1"),)}}, [f"Kubernetes v1.36 {REMOVES}"]),
        "only the record remembers it": ({"state": {"removed_apis": {"a/v1beta1 things": 35}}}, [f"Kubernetes v1.35 {REMOVES}"]),
        "no metrics": (SILENT, ["requests for APIs that the upgrade removes may have gone unnoticed"]),
    },
)
def test_the_warnings(situation, warnings):
    view = view_of(UPGRADE, situation)
    assert [text.partition(":")[0] for text in api_warnings(view)] == warnings
    assert (unapproved_removals(view, "rollout") is not None) is (REMOVES in "".join(warnings))


MANY = requested(35, *(f"kind{number}" for number in range(100)))


@table(
    "shown, later, waits",
    {
        "it was named": (requested(35), requested(35), False),
        "it was not": ({}, requested(35), True),
        "another one is requested since": (requested(35), requested(35, "things", "others"), True),
        "one of two is left": (requested(35, "things", "others"), requested(35), False),
        "a correction follows": (requested(35), requested(35) | {"images": (kubernetes("v1.35.2"),)}, False),
        "very many were named": (MANY, MANY, False),
    },
)
def test_an_approval_covers_the_apis_that_were_named_with_it(shown, later, waits):
    view = approved(view_of(UPGRADE, later), view_of(UPGRADE, shown))
    assert (unapproved_removals(view, "rollout") is not None) is waits
    assert len(plan_digest(view)) <= 80


def test_one_manual_approval_covers_the_update_and_the_apis_until_the_last_worker():
    before = MANUAL(view_of(UPGRADE, requested(35)))
    assert REMOVES in missing_approval(before, "rollout").message
    assert missing_approval(approved(MANUAL(view_of(UPGRADE)), before), "rollout") is None


def test_the_record_ends_with_the_upgrade():
    view = view_of(UPGRADE, requested(35))
    recorded = with_apis_recorded(view, view.state)
    assert recorded.removed_apis == {"a/v1beta1 things": 35}
    assert with_apis_recorded(replace(view_of({}), state=recorded), recorded).removed_apis == {}
