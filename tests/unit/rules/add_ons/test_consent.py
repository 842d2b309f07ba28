"""What the preview of an add-on's change says, and which changes wait for a person."""

from dataclasses import replace

from sealcluster.api import TakeOver
from sealcluster.api.conditions import Reason
from sealcluster.core.add_ons.add_on import Inventory
from sealcluster.core.digest import digest_items
from sealcluster.core.objects import ObjectId
from sealcluster.rules.add_ons.change import Change, Takeover
from sealcluster.rules.add_ons.consent import DEFAULT_CLASS, describe, former_installations, refusals
from sealcluster.rules.add_ons.deletion import Deletion
from sealcluster.rules.add_ons.survey import Owner
from tables import table
from unit.rules.add_ons.surveys import APP, JOB, NAMESPACE, POD, PVC, SECRET, SHOP, annotated, hook, ids, manifest, revision, survey
from unit.rules.installed import KUBERNETES, application, view_of

BLOG = Owner(entry="blog")
AN_OBJECT = Takeover("Deployment web/app", Owner(), TakeOver.OBJECTS, ObjectId.of(APP), ("spec.replicas",))
A_NAMESPACE = Takeover("Namespace web", Owner(), TakeOver.ALL, ObjectId.of(NAMESPACE))
A_RELEASE = Takeover("the Helm release web/shop", Owner(release=SHOP), TakeOver.OBJECTS, resets=("size",))
STILL_MANAGED = Takeover("Secret web/login", BLOG, None, ObjectId.of(SECRET))
WITH_DELETE_HOOK = {"survey": survey(history=[revision(hooks=(hook(JOB, "pre-delete"),))])}
UNINSTALLS = "uninstalls the Helm release web/shop"


def view_and_change(entry=None, acknowledgement="", **fields):
    annotations = {"sealcluster.io/acknowledge-data": acknowledgement}
    view = view_of({"images": (KUBERNETES, application()), "entries": {"shop": entry or {}}, "annotations": annotations})
    return view, Change(view.spec.images[1], **{"survey": survey(), **fields})


def refused(situation, storage_classes=()):
    return [(error.message, error.remedy) for error in refusals(*view_and_change(**situation), storage_classes)]


@table(
    "situation, lines",
    {
        "nothing changes": ({}, []),
        "another tool has it": ({"tracked": ids(APP, SECRET)}, ["changes nothing, because another tool tracks Deployment web/app"]),
        "one new object": ({"created": ids(APP)}, ["creates 1 object"]),
        "two new objects": ({"created": ids(APP, PVC)}, ["creates 2 objects"]),
        "a takeover": ({"takeovers": [STILL_MANAGED]}, ["takes ownership of Secret web/login of the add-on blog"]),
        "a reset": ({"takeovers": [A_RELEASE]}, ["takes ownership of the Helm release web/shop of somebody else, and resets size"]),
        "a shared namespace": ({"left": {ObjectId.of(NAMESPACE): BLOG}}, ["leaves Namespace web as it is: it belongs to the add-on blog"]),
        "an undecided hook": (WITH_DELETE_HOOK, [UNINSTALLS, "has the delete hook Job web/job"]),
        "a skipped hook": (WITH_DELETE_HOOK | {"entry": {"deleteHooks": "Skip"}}, [UNINSTALLS, "skips the delete hook Job web/job"]),
        "a dependent": ({"deletion": Deletion((APP,), (JOB,))}, ["deletes Deployment web/app", "deletes Job web/job with its owner"]),
        "pods are only counted": (
            {"deletion": Deletion((), (POD,))},
            ["deletes 1 object with their workloads and Services: pods, revisions and endpoints"],
        ),
        "a PVC stays": ({"kept": ids(PVC)}, ["keeps PersistentVolumeClaim web/data"]),
        "a loss": ({"losses": {"data": "a PVC goes"}}, ["loses data: a PVC goes"]),
    },
)
def test_the_preview(situation, lines):
    assert list(describe(*view_and_change(**situation))) == lines


SET = "undo the edit, or see with `sealcluster plan` what a takeover resets, and set spec.images[1].takeOver to"
OF_OTHERS = "Deployment web/app of somebody else"


@table(
    "takeovers, entry, needed, remedy",
    {
        "an object": ([AN_OBJECT], {}, OF_OTHERS, f"{SET} Objects"),
        "an object, with Objects": ([AN_OBJECT], {"takeOver": "Objects"}, None, None),
        "a namespace too": ([AN_OBJECT, A_NAMESPACE], {}, f"{OF_OTHERS}, Namespace web of somebody else", f"{SET} All"),
        "both, with Objects": ([AN_OBJECT, A_NAMESPACE], {"takeOver": "Objects"}, "Namespace web of somebody else", f"{SET} All"),
        "both, with All": ([AN_OBJECT, A_NAMESPACE], {"takeOver": "All"}, None, None),
        "a release": ([A_RELEASE], {}, "the Helm release web/shop of somebody else; a takeover resets the values size", f"{SET} Objects"),
        "what no takeOver allows is named alone": (
            [AN_OBJECT, STILL_MANAGED],
            {},
            "Secret web/login of the add-on blog",
            "an object has one owner: leave it out of shop, or take it away from the add-on blog first",
        ),
        "a removal": (
            [AN_OBJECT],
            {"mode": "Remove"},
            OF_OTHERS,
            "to leave it, delete the entry; to remove it all the same, set spec.images[1].takeOver to Objects",
        ),
    },
)
def test_a_takeover_needs_consent(takeovers, entry, needed, remedy):
    expected = [(f"the add-on shop needs what is not its own: {needed}", remedy)] if needed else []
    assert refused({"takeovers": takeovers, "entry": entry}) == expected


LOSS = {"data": "a PVC goes"}
DIGEST = digest_items(LOSS.items())[:8]
AGREED = {"acknowledgement": f"add-on/shop@{DIGEST}"}
BEGUN = {"survey": survey(inventory={"acknowledged": frozenset(LOSS)})}


@table(
    "situation, waits",
    {
        "nobody has agreed": ({}, True),
        "it is acknowledged": (AGREED, False),
        "among other acknowledgements": ({"acknowledgement": f"w1, add-on/shop@{DIGEST}"}, False),
        "for another add-on": ({"acknowledgement": f"add-on/blog@{DIGEST}"}, True),
        "the PVC was created anew since": (AGREED | {"losses": {"other-uid": "a PVC goes"}}, True),
        "the acknowledged change has begun": (BEGUN, False),
        "it would now lose more": (BEGUN | AGREED | {"losses": LOSS | {"logs": "another goes"}}, True),
        "another tool tracks the add-on": ({"tracked": ids(APP)}, False),
    },
)
def test_a_loss_needs_its_own_acknowledgement(situation, waits):
    errors = refusals(*view_and_change(**{"losses": LOSS, **situation}), ())
    assert [error.reason for error in errors] == ([Reason.ADD_ON_NEEDS_CONSENT] if waits else [])


def test_the_refusal_of_a_loss_has_the_command_that_accepts_it():
    command = (
        f"kubectl annotate sealcluster c -n ns --overwrite --field-manager=sealcluster sealcluster.io/acknowledge-data=add-on/shop@{DIGEST}"
    )
    message = "changing the add-on shop would cost data: a PVC goes"
    assert refused({"losses": LOSS}) == [(message, f"undo the edit, or save the data and go on: {command}")]


@table("decision, waits", {"undecided": (None, True), "they run": ("Run", False), "they are skipped": ("Skip", False)})
def test_delete_hooks_need_a_decision(decision, waits):
    message = "the add-on shop has delete hooks, which may tidy up or destroy volumes: Job web/job"
    remedy = "read what they do with `helm get hooks`, then set spec.images[1].deleteHooks to Run or Skip"
    assert refused(WITH_DELETE_HOOK | {"entry": {"deleteHooks": decision}}) == ([(message, remedy)] if waits else [])


def storage_class(name, default="true"):
    return annotated(manifest("StorageClass", name, ""), DEFAULT_CLASS, default)


OLD, NEW = storage_class("old"), storage_class("new")


@table(
    "present, wants, deleted, is_refused",
    {
        "the first default": ([storage_class("old", "false")], [NEW], [], False),
        "a second default": ([OLD], [NEW], [], True),
        "a class becomes the second default": ([OLD, storage_class("new", "false")], [NEW], [], True),
        "the change deletes the first": ([OLD], [NEW], [OLD], False),
        "the change demotes the first": ([OLD], [NEW, storage_class("old", "false")], [], False),
        "another kind has the name of the first": ([OLD], [NEW, manifest("Secret", "old")], [], True),
        "the cluster has had both": ([OLD, NEW], [NEW], [], False),
    },
)
def test_a_cluster_gets_no_second_default_storage_class(present, wants, deleted, is_refused):
    messages = [message for message, _ in refused({"survey": survey(wants=wants), "deletion": Deletion(deleted)}, present)]
    assert messages == (["with shop, the cluster would have several default storage classes: new, old"] if is_refused else [])


SAME_IMAGE = Inventory("d", source="registry.example/shop")


@table(
    "others, situation, former",
    {
        "the entry was renamed": ({"store": SAME_IMAGE}, {}, ["store"]),
        "the other entry is still there": ({"kubernetes": SAME_IMAGE}, {}, []),
        "it was another image": ({"store": replace(SAME_IMAGE, source="registry.example/store")}, {}, []),
        "it was never complete": ({"store": replace(SAME_IMAGE, digest="")}, {}, []),
        "the new entry takes its objects": ({"store": SAME_IMAGE}, {"takeovers": [AN_OBJECT]}, []),
        "the new entry is being removed": ({"store": SAME_IMAGE}, {"entry": {"mode": "Remove"}}, []),
    },
)
def test_a_second_installation_is_named(others, situation, former):
    assert list(former_installations(*view_and_change(survey=survey(others=others), **situation))) == former
