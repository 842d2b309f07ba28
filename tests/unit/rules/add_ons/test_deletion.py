"""What Kubernetes deletes together with an object, and which PVCs that concerns."""

from sealcluster.rules.add_ons.deletion import (
    Stage,
    claims_at_risk,
    claims_lost_by_scaling,
    claims_of,
    controller_finalizers,
    deletes_claims_when_scaled,
    has_lasting_data,
    plan_deletion,
)
from tables import table
from unit.rules.add_ons.surveys import (
    APP,
    CRD,
    DATABASE,
    JOB,
    NAMESPACE,
    POD,
    PVC,
    SECRET,
    finalized,
    manifest,
    names,
    owned,
    pvc,
    stateful_set,
    with_metadata,
)


@table(
    "found, stage",
    {
        "a custom resource goes while its controller runs": (DATABASE, Stage.CUSTOM),
        "a webhook goes before its pods": (manifest("ValidatingWebhookConfiguration", "check"), Stage.SERVED_BY_PODS),
        "an APIService goes before its pods": (manifest("APIService", "metrics"), Stage.SERVED_BY_PODS),
        "a Deployment": (APP, Stage.WORKLOAD),
        "a Job": (JOB, Stage.WORKLOAD),
        "a Secret stays until the pods have ended": (SECRET, Stage.OTHER),
    },
)
def test_the_order_of_a_deletion(found, stage):
    assert Stage.of(found) is stage


@table(
    "dependents, collected, spared, orphaning, orphaned",
    {
        "it owns nothing": ([PVC, owned(POD, APP)], [], [], [], []),
        "its Secret goes with it": ([owned(SECRET, DATABASE)], ["login"], [], [], []),
        "dependents go after their owners": ([owned(POD, APP), owned(APP, DATABASE)], ["app", "pod"], [], [], []),
        "another owner stays": ([owned(SECRET, DATABASE, APP)], [], [], [], []),
        "both owners go": ([owned(SECRET, DATABASE, APP), owned(APP, DATABASE)], ["app", "login"], [], [], []),
        "owners form a circle": ([owned(APP, DATABASE), owned(DATABASE, APP)], ["app"], [], [], []),
        "its PVC stays": ([owned(PVC, DATABASE)], [], ["data"], ["db"], []),
        "a dependent is to stay": ([owned(JOB, DATABASE)], [], ["job"], ["db"], []),
        "a Secret beside the PVC": ([owned(PVC, DATABASE), owned(SECRET, DATABASE)], ["login"], ["data"], ["db"], ["login"]),
        "a dependent has the PVC": ([owned(APP, DATABASE), owned(PVC, APP)], ["app"], ["data"], ["db", "app"], ["app"]),
        "an ephemeral volume goes with its pod": ([owned(POD, DATABASE), owned(PVC, POD)], ["pod", "data"], [], [], []),
    },
)
def test_what_goes_with_a_database(dependents, collected, spared, orphaning, orphaned):
    plan = plan_deletion([DATABASE], dependents, must_stay=lambda found: found["kind"] == "Job")
    parts = plan.roots, plan.collected, plan.spared, plan.owners_of_spared, plan.orphaned
    assert list(map(names, parts)) == [["db"], collected, spared, orphaning, orphaned]


@table(
    "found, lasts",
    {
        "a PVC": (PVC, True),
        "a PV": (manifest("PersistentVolume", "disk", ""), True),
        "a CRD": (CRD, True),
        "a namespace, whoever owns it": (owned(NAMESPACE, POD), True),
        "the PVC of an ephemeral volume": (owned(PVC, POD), False),
        "a PVC of a pod and a database": (owned(PVC, POD, DATABASE), True),
        "a Secret": (SECRET, False),
    },
)
def test_what_is_never_deleted(found, lasts):
    assert has_lasting_data(found) is lasts


RETAINING = stateful_set(when_scaled="Retain")


@table(
    "wanted, present, deletes",
    {
        "both retain": (RETAINING, RETAINING, False),
        "the edit sets Delete": (stateful_set(), RETAINING, True),
        "the edit takes Delete away": (RETAINING, stateful_set(), True),
        "another kind has such a field": (stateful_set() | {"kind": "Database"}, RETAINING, False),
    },
)
def test_whether_scaling_deletes_pvcs(wanted, present, deletes):
    assert deletes_claims_when_scaled(wanted, present) is deletes


THREE = stateful_set(replicas=3)


def written_by(**field_by_manager):
    managed = [{"manager": manager, "fieldsV1": {"f:spec": {f"f:{name}": {}}}} for manager, name in field_by_manager.items()]
    return with_metadata(THREE, managedFields=managed)


@table(
    "wanted, present, recorded, lost",
    {
        "as many pods": ({"replicas": 3}, THREE, [], []),
        "one pod fewer": ({"replicas": 2}, THREE, [], [2]),
        "the default of one pod becomes none": ({"replicas": 0}, stateful_set(), [], [0]),
        "the ordinals begin later": ({"replicas": 3, "ordinals": {"start": 1}}, THREE, [], [0]),
        "no manifest has ever had the number": ({}, THREE, [stateful_set()], []),
        "Helm removes the number": ({}, THREE, [stateful_set(), THREE], [1, 2]),
        "our manifest drops the number": ({}, written_by(sealcluster="replicas", helm="template"), [], [1, 2]),
        "an autoscaler has set the number": ({}, written_by(autoscaler="replicas", sealcluster="template"), [], []),
    },
)
def test_the_pvcs_that_scaling_deletes(wanted, present, recorded, lost):
    claims = [pvc(f"data-db-{ordinal}") for ordinal in range(4)]
    assert claims_lost_by_scaling(stateful_set(**wanted), present, recorded, claims) == [claims[ordinal] for ordinal in lost]


@table(
    "found, claim, ordinals",
    {
        "from its template": (THREE, pvc("data-db-12"), [12]),
        "from another template": (THREE, pvc("logs-db-0"), []),
        "its templates are unknown": (manifest("StatefulSet", "db"), pvc("logs-db-0"), [0]),
        "it has no template": (manifest("StatefulSet", "db", spec={}), pvc("data-db-0"), []),
        "in another namespace": (THREE, pvc("data-db-0", "other"), []),
        "it is no StatefulSet": (DATABASE, pvc("data-db-0"), []),
    },
)
def test_the_pvcs_of_a_stateful_set(found, claim, ordinals):
    assert list(claims_of(found, [claim])) == [(ordinal, claim) for ordinal in ordinals]


@table(
    "found, finalizers",
    {
        "none": (DATABASE, []),
        "of its controller": (finalized(DATABASE), ["db.example/cleanup"]),
        "of the garbage collector": (finalized(DATABASE, "foregroundDeletion"), []),
        "on a kind of Kubernetes": (finalized(APP), []),
    },
)
def test_the_finalizers_whose_effect_is_unknown(found, finalizers):
    assert controller_finalizers(found) == finalizers


@table(
    "found, at_risk",
    {
        "in a namespace": (finalized(DATABASE), ["data"]),
        "without a namespace": (finalized(manifest("Database", "db", "")), ["data", "far"]),
        "of Argo CD": (finalized(DATABASE, "resources-finalizer.argocd.argoproj.io"), ["data", "far"]),
        "of Flux, beside another": (with_metadata(DATABASE, finalizers=["other", "finalizers.fluxcd.io"]), ["data", "far"]),
    },
)
def test_the_pvcs_that_a_finalizer_may_delete(found, at_risk):
    assert names(claims_at_risk(found, [PVC, pvc("far", "other"), owned(pvc("scratch"), POD), NAMESPACE])) == at_risk
