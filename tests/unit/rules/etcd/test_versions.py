"""etcd goes from 3.5 to 3.6 only if every member runs 3.5.26 or later."""

from sealcluster.api.conditions import Reason
from sealcluster.core.journal_steps import ETCD_PATCH_JOB
from sealcluster.core.paths import ETCD_MANIFEST
from sealcluster.core.plan import Problem
from sealcluster.rules.etcd.versions import image_of_new_member, missing_patches, needed_patch, waiting_for_member_patch
from tables import in_words, table
from unit.core.situations import (
    CONTROL_PLANE,
    NOT_CREATED,
    OLDER,
    VERSION,
    Says,
    cluster,
    entry,
    etcd,
    etcd_stopped,
    having,
    host_spec,
    image,
    job,
    more_facts,
    not_joined,
    on,
    spec,
    state,
    unreachable,
    wanted,
)


def runs_etcd(names, tag, repository="registry.k8s.io/etcd"):
    return more_facts(names, pod_images={ETCD_MANIFEST: f"{repository}:{tag}"})


def brings(*tags, version=VERSION):
    return wanted(image(version, tags=["pause:3.10.0", *(f"etcd:{tag}" for tag in tags)]))


UPGRADE = [state(version=OLDER), runs_etcd(CONTROL_PLANE, "3.5.25-0"), brings("3.5.26-0", "3.6.5-0")]
PINNED = spec(kubeadm={"cluster": {"apiVersion": "kubeadm.k8s.io/v1beta4", "etcd": {"local": {"imageTag": "3.5.25-0"}}}})


@table(
    "situation, patch, awaited",
    {
        "all run an early patch": ([], "3.5.26-0", None),
        "the image has several late ones": (brings("3.5.26-0", "3.5.27-0", "3.6.5-0"), "3.5.27-0", None),
        "the image has none": (brings("3.5.25-0", "3.6.5-0"), None, "m1"),
        "the member pulls from another repository": (runs_etcd("m1", "3.5.25-0", "example/own"), None, "m1"),
        "it says that it runs the late patch": (etcd("m1", version=(3, 5, 26)), None, "m2"),
        "the job for that has not ended": ([runs_etcd("m1", "3.5.26-0"), job("m1", ETCD_PATCH_JOB)], "3.5.26-0", None),
        "all run the late patch": (runs_etcd(CONTROL_PLANE, "3.5.26-0"), None, None),
        "one has gone ahead": (runs_etcd("m2", "3.6.5-0"), None, None),
        "the others do not answer": ([unreachable("m2"), etcd_stopped("m3")], "3.5.26-0", None),
        "etcd keeps its minor version": (brings("3.5.26-0"), None, None),
        "the spec pins etcd": (PINNED, None, None),
        "Kubernetes keeps its version": (state(version=VERSION), None, None),
        "the host is a worker": (entry("m1", roles=("worker",)), None, None),
    },
)
def test_every_member_takes_a_late_patch_first(situation, patch, awaited):
    view, m1 = on("m1", UPGRADE, situation)
    assert needed_patch(view, m1) == patch
    assert in_words(waiting_for_member_patch(view, m1)) == (awaited and f"etcd on {awaited} to run 3.5.26 or newer")


@table(
    "situation, needed",
    {
        "the image has the patch": ([], None),
        "it lacks the patch": (brings("3.6.5-0"), "3.5.26"),
        "no member needs it": ([brings("3.6.5-0"), runs_etcd(CONTROL_PLANE, "3.5.26-0")], None),
        "a later stage lacks its patch": (having(later_stages={"amd64": (image("v1.37.0", tags=["etcd:3.7.0-0"]),)}), "3.6.11"),
    },
)
def test_an_upgrade_without_that_patch_is_refused(situation, needed):
    problem = Problem(
        Reason.UPGRADE_NOT_SUPPORTED, Says(f"every member at {needed}"), "", "rollout", Says(f"etcd:{needed}-0"), cluster=True
    )
    assert list(missing_patches(cluster(UPGRADE, situation), "rollout")) == ([problem] if needed else [])


@table(
    "situation, gets_it",
    {
        "a new cluster": (NOT_CREATED, True),
        "a cluster that began without it": ([], False),
        "one member runs it": (runs_etcd("m1", "3.5.26-0"), True),
        "the next upgrade keeps etcd's minor version": ([NOT_CREATED, brings("3.5.26-0", version="v1.32.1")], False),
        "the image has only an early patch": ([NOT_CREATED, brings("3.5.25-0", version=OLDER)], False),
        "the image has the next minor version": ([NOT_CREATED, brings("3.6.5-0", version=OLDER)], False),
        "the spec pins etcd": ([NOT_CREATED, PINNED], False),
        "the host is a worker": ([NOT_CREATED, host_spec("m3", roles=["worker"]), entry("m3", roles=("worker",))], False),
    },
)
def test_a_new_member_begins_with_the_late_patch(situation, gets_it):
    found = image_of_new_member(*on("m3", UPGRADE, not_joined("m3"), brings("3.5.21-0", "3.5.26-0", version=OLDER), situation))
    assert found == ("registry.k8s.io/etcd:3.5.26-0" if gets_it else "")
