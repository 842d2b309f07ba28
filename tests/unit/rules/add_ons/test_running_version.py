"""Which objects of an add-on are brought back while its change waits, and from which manifests."""

from dataclasses import replace

from sealcluster.api import ClusterImage
from sealcluster.core.add_ons.add_on import ADD_ON, AddOnFacts, Inventory
from sealcluster.core.add_ons.helm import Release, Revision, release_of
from sealcluster.core.objects import ObjectId, annotation
from sealcluster.render.applied_objects import applied_manifests, applied_secret
from sealcluster.rules.add_ons.running_version import last_applied, lost_objects, must_keep_manifests
from simulator.add_ons import manifest
from tables import table
from unit.rules.installed import view_of

OWN, CHART, JOB = manifest("v1", "Service", "a", "own"), manifest("v1", "Service", "a", "chart"), manifest("batch/v1", "Job", "a", "job")
LISTED = Inventory("d", frozenset(map(ObjectId.of, (OWN, CHART, JOB))), keeps_manifests=True)
MANUAL = {"approval": "Manual"}


def revision(number, status, *manifests):
    return Revision(ObjectId("v1", "Secret", "a", "r"), "uid", number, status, manifests={ObjectId.of(each): each for each in manifests})


def observed(rollout=MANUAL, **facts):
    return view_of({"cluster": {"add_ons": {"shop": replace(AddOnFacts(None, "d", ("it",)), **facts)}}, "spec": {"rollout": rollout}})


@table(
    "entry, facts, is_repaired",
    {
        "it is managed": ({}, {}, True),
        "it was installed once": ({"mode": "InstallOnce"}, {}, False),
        "it is being removed": ({"mode": "Remove"}, {}, False),
        "commands take its place": ({"args": ["true"]}, {}, False),
        "Argo CD has it": ({}, {"tracked": "Argo CD"}, False),
        "it was changed since the observation": ({}, {"recorded_at": 1.0}, False),
    },
)
def test_which_add_ons_are_repaired(entry, facts, is_repaired):
    assert bool(lost_objects(observed(**facts), ClusterImage.model_validate({"name": "shop", "ref": "shop:v1", **entry}))) is is_repaired


@table(
    "rollout, facts, must",
    {
        "changes need an approval": (MANUAL, {}, True),
        "they need a window": ({"windows": [{"schedule": "0 0 * * *", "duration": "1h"}]}, {}, True),
        "they begin at once": ({}, {}, False),
        "it has them": (MANUAL, {"keeps_manifests": True}, False),
        "a change is under way": (MANUAL, {"digest": ""}, False),
    },
)
def test_when_the_manifests_of_an_earlier_release_are_stored(rollout, facts, must):
    assert must_keep_manifests(observed(rollout, **facts), "shop") is must


@table(
    "inventory, later, names",
    {
        "all but what runs once": (LISTED, (), "chart own"),
        "an earlier release has applied it since": (replace(LISTED, keeps_manifests=False), (), "chart"),
        "the inventory has dropped them": (replace(LISTED, objects=frozenset()), (), ""),
        "a failed revision has the object too": (LISTED, (revision(2, "failed", CHART),), "chart own"),
        "it drops the object": (LISTED, (revision(2, "failed"),), "own"),
    },
)
def test_what_an_add_on_runs_with(inventory, later, names):
    found = last_applied("shop", inventory, [OWN, JOB], {("a", "shop"): Release((revision(1, "deployed", CHART), *later))})
    assert sorted(key.name for key in found) == names.split()
    for key, each in found.items():
        assert (release_of(each), annotation(each, ADD_ON)) == ((("a", "shop"), "") if key.name == "chart" else (None, "shop"))


def test_the_secret_gives_its_manifests_back_unless_it_is_damaged():
    secret = applied_secret("shop", [OWN, JOB])
    assert applied_manifests(secret) == [OWN, JOB]
    assert applied_manifests({**secret, "data": {"manifests": "AAAA"}}) == []
    assert applied_secret("shop", []) is None
