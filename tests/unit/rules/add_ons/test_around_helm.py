"""Where the change of a chart differs from plain Helm."""

from dataclasses import replace

from sealcluster.core.objects import ObjectId
from sealcluster.rules.add_ons.around_helm import (
    corrections,
    corrections_before_helm,
    endangered_by_helm,
    lookup_options,
    recreated_objects,
    repair_from_records,
    with_versions_in_use,
)
from tables import table
from unit.rules.add_ons.surveys import (
    APP,
    CRD,
    DATABASE,
    JOB,
    NEW_SECRET,
    PVC,
    SECRET,
    SHOP,
    by_id,
    change,
    chart,
    crd,
    finalized,
    hook,
    ids,
    names,
    of_release,
    owned,
    release,
    revision,
    survey,
    with_metadata,
)

SERVER, UNCHECKED = "--dry-run=server", "--disable-openapi-validation"


@table(
    "helm, is_installed, adds_apis, options",
    {
        "Helm 3 installs": (3, False, False, [SERVER, "--api-versions=x"]),
        "Helm 3 upgrades": (3, True, False, [SERVER, "--is-upgrade", UNCHECKED, "--validate"]),
        "Helm 3 adds an API": (3, True, True, [SERVER, "--is-upgrade", "--api-versions=x"]),
        "Helm 4 installs": (4, False, False, [SERVER, UNCHECKED, "--take-ownership"]),
        "Helm 4 adds an API": (4, True, True, None),
    },
)
def test_how_a_chart_is_rendered_with_lookup(helm, is_installed, adds_apis, options):
    assert lookup_options(helm, ["--api-versions=x"], is_installed=is_installed, adds_apis=adds_apis) == options


@table(
    "before, after, claims, more, shielded",
    {
        "it stays": ([APP], [APP], [], {}, []),
        "the rendering is not exact": ([APP], [APP], [], {"is_exact": False}, ["app"]),
        "Helm may delete a Deployment": ([APP], [], [], {}, []),
        "a PVC is dropped": ([PVC], [], [PVC], {}, ["data"]),
        "the owner of a PVC is dropped": ([DATABASE], [], [owned(PVC, DATABASE)], {}, ["db"]),
        "the owner of a PVC seems to stay": ([APP], [APP], [owned(PVC, APP)], {}, ["app"]),
        "an annotation might restart that owner": ([DATABASE], [DATABASE], [owned(PVC, DATABASE)], {}, []),
        "a finalizer needs its controller": ([APP, finalized(DATABASE)], [], [], {}, ["app", "db"]),
    },
)
def test_what_helm_is_kept_from_deleting(before, after, claims, more, shielded):
    present = [of_release(each) for each in before]
    found = change(chart=chart(*after), history=[revision(*before)], finds=present, dependents=claims, **more)
    assert sorted(names(endangered_by_helm(found, SHOP, by_id(*present), claims))) == shielded


@table(
    "situation, is_from_records",
    {
        "Helm would change the password": ({}, True),
        "Helm would change only another kind": ({"chart": chart(SECRET, APP | {"data": {"random": "2"}})}, False),
        "a hook would change it": (
            {"chart": chart(APP, hooks=[hook(NEW_SECRET)]), "history": [revision(APP, hooks=(hook(SECRET),))]},
            True,
        ),
        "the release is gone": ({"history": []}, False),
        "an upgrade has failed": ({"history": [revision(SECRET, APP), revision(status="failed")]}, False),
        "the release is somebody else's": ({"history": [revision(SECRET, APP, entry="")]}, False),
        "a rollback by hand has dropped an object": ({"had": [APP, JOB]}, False),
    },
)
def test_a_repair_generates_no_new_password(situation, is_from_records):
    found = survey(**{"chart": chart(NEW_SECRET, APP), "history": [revision(SECRET, APP)], "had": [APP], **situation})
    expected = found
    if is_from_records:
        [deployed] = found.releases[SHOP].revisions
        expected = replace(found, charts={SHOP: chart(*deployed.manifests.values(), hooks=deployed.hooks)}, is_from_records=True)
    assert repair_from_records(found) == expected


def test_such_a_repair_creates_what_is_missing_in_order_and_repeats_no_job():
    found = change(chart=chart(DATABASE, APP, CRD, JOB, SECRET), finds=[of_release(SECRET)])
    label = {"app.kubernetes.io/managed-by": "Helm"}
    assert recreated_objects(found) == [with_metadata(of_release(each), labels=label) for each in (CRD, APP, DATABASE)]


@table(
    "objects, finds, added",
    {
        "the release has an object of the ending version": ([DATABASE], [crd("v1beta1", "v1")], ["v1"]),
        "it has none": ([APP], [crd("v1")], []),
        "the CRD is new": ([DATABASE], [], []),
    },
)
def test_a_version_is_served_until_helm_has_upgraded_its_objects(objects, finds, added):
    expected = crd("v2")
    expected["spec"]["versions"] += [{"name": name, "served": True, "storage": False} for name in added]
    assert with_versions_in_use(survey(chart=chart(), history=[revision(*objects)], finds=finds), crd("v2")) == expected


def adopting(found):
    return {"chart": chart(found | {"spec": {"size": 2}, "status": {"ready": True}}), "finds": [found | {"spec": {"size": 1}}]}


@table(
    "situation, patched",
    {
        "a custom resource": (adopting(DATABASE), [DATABASE]),
        "a CRD": (adopting(CRD), [CRD]),
        "Helm itself corrects a Deployment": (adopting(APP), []),
        "an upgrade runs its hooks first": (adopting(DATABASE) | {"history": [revision()]}, []),
        "the rendering is not exact": (adopting(DATABASE) | {"is_exact": False}, []),
        "Helm runs already": (adopting(DATABASE) | {"is_helm_running": True}, []),
        "a password may be random": ({"chart": chart(NEW_SECRET), "finds": [SECRET], "history": [revision(SECRET, status="failed")]}, []),
    },
)
def test_what_an_installation_corrects_when_it_adopts(situation, patched):
    assert corrections_before_helm(survey(**situation)) == {key: {"spec": {"size": 2}} for key in ids(*patched)}


@table(
    "deployed, failed, wanted, present, patch",
    {
        "it changed a field": ({"a": 1}, {"a": 2}, {"a": 1}, {"a": 2}, {"a": 1}),
        "it added a field": ({}, {"a": 2}, {}, {"a": 2}, {"a": None}),
        "it removed a field": ({"a": 1}, {}, {"a": 1}, {}, {"a": 1}),
        "its value is still wanted": ({"a": 1}, {"a": 2}, {"a": 2}, {"a": 2}, None),
        "Helm sees the change": ({"a": 1}, {"a": 1}, {"a": 2}, {"a": 1}, None),
        "somebody has written since": ({"a": 1}, {"a": 2}, {"a": 1}, {"a": 3}, None),
        "it never wrote its field": ({}, {"a": 2}, {}, {}, None),
        "it never wrote its empty value": ({"a": 1}, {"a": 0}, {"a": 1}, {"a": 1}, None),
        "the API dropped its empty value": ({"a": 1}, {"a": 0}, {"a": 1}, {}, {"a": 1}),
        "it added a map": ({}, {"m": {"a": 2}}, {}, {"m": {"a": 2}}, {"m": None}),
        "somebody has added to that map": ({}, {"m": {"a": 2}}, {}, {"m": {"a": 2, "b": 3}}, {"m": {"a": None}}),
        "that map is wanted with another key": ({}, {"m": {"a": 2}}, {"m": {"b": 3}}, {"m": {"a": 2}}, {"m": {"a": None}}),
        "the deployed revision has that map too": ({"m": {"a": 1}}, {"m": {"a": 2}}, {}, {"m": {"a": 2}}, {"m": {"a": None}}),
        "its list got defaults": ({}, {"l": [{"a": 2}]}, {}, {"l": [{"a": 2, "b": 3}]}, {"l": None}),
        "its list is longer now": ({}, {"l": [1]}, {}, {"l": [1, 2]}, None),
        "its list has another item now": ({}, {"l": [1, {"a": 1, "b": 1}]}, {}, {"l": [1, {"a": 1, "b": 2}]}, None),
        "its list is gone": ({}, {"l": [1]}, {}, {}, None),
    },
)
def test_what_a_failed_revision_has_written_is_taken_back(deployed, failed, wanted, present, patch):
    before = release(revision(DATABASE | deployed), revision(DATABASE | failed, status="failed"))
    assert corrections(before, by_id(DATABASE | wanted), by_id(DATABASE | present)) == ({ObjectId.of(DATABASE): patch} if patch else {})


def test_a_password_in_one_of_several_charts_keeps_helm_from_the_whole_repair():
    other = ("web", "other")
    releases = {SHOP: release(revision(SECRET)), other: release(revision(APP))}
    assert repair_from_records(survey(charts={SHOP: chart(NEW_SECRET), other: chart(APP)}, releases=releases)).is_from_records
