"""The changes of an add-on that would delete data, as docs/design/add-on-changes.md lists them."""

from tables import table
from unit.rules.add_ons.surveys import (
    APP,
    DATABASE,
    JOB,
    NEW_SECRET,
    PVC,
    SECRET,
    SHOP,
    annotated,
    change,
    chart,
    finalized,
    hook,
    manifest,
    of_entry,
    owned,
    pvc,
    release,
    revision,
    stateful_set,
)


def dropping(found, *dependents, wants=()):
    return {"had": [found], "finds": [of_entry(found)], "dependents": dependents, "wants": wants}


def upgrade_with_hook(found, *dependents):
    return {"chart": chart(hooks=[hook(found)]), "history": [revision()], "finds": [found], "dependents": dependents}


def removal_with_hook(found, decision):
    history = [revision(hooks=(hook(found, "pre-delete"),))]
    return {"entry": {"deleteHooks": decision}, "history": history, "finds": [found], "dependents": [owned(PVC, JOB)]}


@table(
    "finds, when_scaled, loses",
    {
        "whenScaled is Delete": ([stateful_set(replicas=2)], "Delete", True),
        "whenScaled is Retain": ([stateful_set(replicas=2, when_scaled="Retain")], "Retain", False),
        "the StatefulSet is new": ([], "Delete", False),
    },
)
def test_a_stateful_set_gets_fewer_pods(finds, when_scaled, loses):
    wants = [stateful_set(replicas=1, when_scaled=when_scaled)]
    loss = {"data-db-1": "PersistentVolumeClaim web/data-db-1 is deleted because StatefulSet web/db gets fewer pods"}
    assert change(wants=wants, finds=finds, dependents=[pvc("data-db-0"), pvc("data-db-1")]).losses == (loss if loses else {})


@table(
    "situation, loses",
    {
        "the hook is a PVC": (upgrade_with_hook(PVC), True),
        "that PVC does not exist": (upgrade_with_hook(PVC) | {"finds": []}, False),
        "Helm does not replace it": (upgrade_with_hook(annotated(PVC, "helm.sh/hook-delete-policy", "hook-failed")), False),
        "the hook owns a PVC": (upgrade_with_hook(JOB, owned(PVC, JOB)), True),
        "the hook owns none": (upgrade_with_hook(JOB, PVC), False),
        "the certain loss is named, not the possible one": (upgrade_with_hook(finalized(DATABASE), owned(PVC, DATABASE)), True),
        "a delete hook runs": (removal_with_hook(JOB, "Run"), True),
        "a delete hook is skipped": (removal_with_hook(JOB, "Skip"), False),
        "a delete hook that is a PVC is left in place": (removal_with_hook(PVC, "Run"), False),
    },
)
def test_a_hook_is_created_again(situation, loses):
    loss = {"data": "PersistentVolumeClaim web/data is deleted when a hook of the chart is created again"}
    assert change(**situation).losses == (loss if loses else {})


@table(
    "generated, present, events, claim, loses",
    {
        "another password beside a PVC": (NEW_SECRET, SECRET, "pre-install,post-install", PVC, True),
        "the same password": (SECRET, SECRET, "pre-install", PVC, False),
        "the same as stringData": (manifest("Secret", "login", stringData={"password": "old"}), SECRET, "pre-install", PVC, False),
        "the present Secret is empty": (NEW_SECRET, manifest("Secret", "login"), "pre-install", PVC, False),
        "no PVC in its namespace": (NEW_SECRET, SECRET, "pre-install", pvc("far", "other"), False),
        "every upgrade changes it anyway": (NEW_SECRET, SECRET, "pre-install,pre-upgrade", PVC, False),
        "it is no Secret": (NEW_SECRET | {"kind": "ConfigMap"}, SECRET | {"kind": "ConfigMap"}, "pre-install", PVC, False),
    },
)
def test_a_repeated_installation_generates_a_secret(generated, present, events, claim, loses):
    found = change(chart=chart(hooks=[hook(generated, events)]), finds=[present], dependents=[claim])
    assert list(found.losses) == (["login"] if loses else [])


@table(
    "situation, loses",
    {
        "with a finalizer": (dropping(finalized(DATABASE), PVC), True),
        "without one": (dropping(DATABASE, PVC), False),
        "together with its owner": (dropping(APP, owned(finalized(DATABASE), APP), PVC), True),
        "as a hook": (upgrade_with_hook(finalized(DATABASE), PVC), True),
    },
)
def test_a_custom_resource_is_deleted(situation, loses):
    loss = {"data": "PersistentVolumeClaim web/data may be deleted by the finalizer db.example/cleanup of Database web/db"}
    assert change(**situation).losses == (loss if loses else {})


@table(
    "deleted, is_unseen, loses",
    {
        "something in its namespace is deleted": (APP, True, True),
        "something without a namespace is deleted": (manifest("StorageClass", "fast", ""), True, True),
        "nothing that could own it is deleted": (manifest("Deployment", "app", "other"), True, False),
        "the API answers again": (APP, False, False),
    },
)
def test_the_api_of_an_owner_does_not_answer(deleted, is_unseen, loses):
    situation = dropping(deleted, DATABASE | {"unseen": is_unseen}, owned(PVC, DATABASE), owned(SECRET, DATABASE))
    loss = {"data": "PersistentVolumeClaim web/data may be deleted with Database web/db, whose API does not answer"}
    assert change(**situation).losses == (loss if loses else {})


RENAMED = [manifest("Database", "new")]


@table(
    "situation, lost",
    {
        "a PVC is renamed": (dropping(PVC, wants=[pvc("new")]), ["data"]),
        "a PVC is only dropped": (dropping(PVC, wants=[APP]), []),
        "a Secret moves": (dropping(SECRET, wants=[manifest("Secret", "login", "other")]), ["login"]),
        "a Secret is renamed": (dropping(SECRET, wants=[manifest("Secret", "new")]), []),
        "a StatefulSet moves": (dropping(stateful_set(), wants=[manifest("StatefulSet", "db", "other")]), ["db"]),
        "a Deployment moves": (dropping(APP, wants=[manifest("Deployment", "app", "other")]), []),
        "a custom resource moves": (dropping(DATABASE, wants=[manifest("Database", "db", "other")]), ["db"]),
        "a custom resource is renamed": (dropping(DATABASE, wants=RENAMED), []),
        "the owner of a PVC is renamed": (dropping(DATABASE, owned(PVC, DATABASE), wants=RENAMED), ["db"]),
        "a StatefulSet with PVCs is renamed": (dropping(stateful_set(), pvc("data-db-0"), wants=[stateful_set("new")]), ["db"]),
        "its owner is renamed": (
            dropping(DATABASE, owned(manifest("StatefulSet", "pg"), DATABASE), pvc("data-pg-0"), wants=RENAMED),
            ["db"],
        ),
    },
)
def test_an_object_gets_another_name_or_namespace(situation, lost):
    assert list(change(**situation).losses) == lost


@table(
    "former, new, loses",
    {
        "the new one starts empty": ([revision(status="superseded"), revision()], [], True),
        "the new one is installed already": ([revision()], [revision()], False),
        "the former one was never installed": ([revision(status="failed")], [], False),
    },
)
def test_a_release_gets_another_namespace(former, new, loses):
    found = change(chart=chart(), releases={("old", "shop"): release(*former), SHOP: release(*new)})
    text = "the Helm release old/shop is uninstalled with its Secrets, and the Helm release web/shop starts with empty volumes"
    assert found.losses == ({"revision-2": text} if loses else {})
