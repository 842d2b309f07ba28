"""Backups, rebuilds and third members use what the cluster runs, while its spec asks for something else."""

from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.core.plan import Hold, Problem
from sealcluster.core.state import StateRecord
from sealcluster.core.state.images import ImageRecord
from sealcluster.core.state.rollout import RanRecord
from sealcluster.rules.records.running_spec import (
    as_in_snapshot,
    can_leave_running_spec,
    caught_up,
    hold_for_wrong_version,
    needs_running_spec,
    spec_of_snapshot,
    with_running_application,
    with_running_spec_in_force,
    with_running_spec_saved,
)
from tables import table
from unit.core.situations import (
    APPLICATION,
    CONTROL_PLANE,
    DELETING,
    INSTALLED,
    NEWER,
    NO_IMAGES,
    NOT_CREATED,
    OLDER,
    REBUILDING,
    VERSION,
    Says,
    api,
    cluster,
    etcd,
    given_up,
    having,
    image,
    member_list,
    not_joined,
    outdated,
    record,
    runs_version,
    spec,
    state,
    unconfigured,
    unreachable,
    wanted,
)

FORMER = {"images": [{"name": "kubernetes", "ref": f"kubernetes:{OLDER}"}]}
RAN = RanRecord(FORMER, OLDER, {"kubernetes": ImageRecord(f"kubernetes:{OLDER}")})
UPGRADE_WAITS = [wanted(image()), state(version=OLDER, ran=RAN)]


@table(
    "situation, new, saved",
    {
        "the images change": ([], {"images": [], "env": {}}, RanRecord(FORMER | {"env": {}}, VERSION)),
        "only the hosts change": ([], FORMER | {"env": {}, "hosts": []}, RanRecord()),
        "the cluster does not exist yet": (NOT_CREATED, {}, RanRecord()),
        "they change a second time": (state(ran=replace(RAN, in_force=True)), {}, RAN),
    },
)
def test_what_is_saved_before_a_spec_is_accepted(situation, new, saved):
    assert with_running_spec_saved(cluster(state(accepted=FORMER | {"env": {}}), situation).state, new).ran == saved


@table(
    "situation, follows",
    {
        "the upgrade waits": ([], True),
        "one host is upgraded": (runs_version("m1", VERSION), False),
        "the image is not on record": (state(images={}), False),
        "no images are saved": (record("ran", spec={}), False),
    },
)
def test_the_running_spec_follows_an_application_until_the_upgrade_begins(situation, follows):
    images = spec(images=[{"name": each.name, "ref": each.ref} for each in (image(), APPLICATION)])
    shop = {"shop": ImageRecord(APPLICATION.ref)}
    view = cluster(UPGRADE_WAITS, images, state(images=shop), situation)
    with_shop = RanRecord({"images": [*FORMER["images"], view.spec.images[1].dump()]}, OLDER, RAN.images | shop)
    assert with_running_application(view.state, view, "shop").ran == (with_shop if follows else view.state.ran)


@table(
    "situation, has",
    {
        "only a worker is behind": (outdated("w1"), True),
        "a member has other images": (outdated("m2"), False),
        "it has other settings": (unconfigured("m2"), False),
        "it is unreachable": (unreachable("m2"), False),
        "a new one is unreachable": ([not_joined("m2"), unreachable("m2")], True),
        "none has joined": (not_joined(CONTROL_PLANE), False),
        "the version is not on record yet": (state(version=OLDER), False),
    },
)
def test_when_the_control_plane_has_caught_up(situation, has):
    assert caught_up(cluster(INSTALLED, situation)) is has


@table(
    "version, situation, ref",
    {
        "from before the upgrade": (OLDER, [], f"kubernetes:{OLDER}"),
        "from a version on the way": ("v1.32.1", [], "on-the-way"),
        "the same while the images are unknown": ("v1.32.1", NO_IMAGES, image().ref),
        "from the spec's version": (VERSION, [], image().ref),
        "from a stage before the spec's": (VERSION, having(later_stages={"amd64": (image(NEWER),)}), "on-the-way"),
        "from another version": ("v1.30.0", [], image().ref),
        "from an unknown version": ("unknown", [], image().ref),
    },
)
def test_a_backup_names_the_image_of_its_snapshot(version, situation, ref):
    path = state(upgrade_path=dict.fromkeys(("v1.32", "v1.34"), ImageRecord("on-the-way")))
    assert [each["ref"] for each in spec_of_snapshot(cluster(UPGRADE_WAITS, path, situation), version)["images"]] == [ref]


@table("version, images", {"from before the upgrade": (OLDER, RAN.images), "from after it": (VERSION, {})})
def test_a_rebuild_gets_the_digests_of_that_time(version, images):
    view = cluster(UPGRADE_WAITS)
    expected = replace(view.state, images=images, version=version, accepted=view.spec.dump(), ran=RanRecord())
    assert as_in_snapshot(view.state, view.spec, version) == expected


REPLACES_LOST = [not_joined("m3"), etcd("m1 m2", members=member_list("m1 m2")), given_up("m9"), api(kubeadm_version=OLDER)]


@table(
    "situation, needs",
    {
        "all members have joined": (api(kubeadm_version=OLDER), False),
        "a rebuild": (REBUILDING, True),
        "its snapshot is of the new version": ([REBUILDING, state(version=VERSION)], False),
        "it is in force already": ([REBUILDING, state(ran=with_running_spec_in_force(StateRecord("c", ran=RAN)).ran)], False),
        "no images are saved": ([REBUILDING, record("ran", spec={})], False),
        "the version stays": ([REBUILDING, wanted(image(OLDER))], False),
        "a third member replaces a lost one": (REPLACES_LOST, True),
        "it is unreachable": ([REPLACES_LOST, unreachable("m3")], False),
        "the upgrade has begun": ([REPLACES_LOST, api(kubeadm_version=VERSION)], False),
        "the cluster is being deleted": ([REPLACES_LOST, DELETING], False),
    },
)
def test_when_the_running_spec_is_put_in_force(situation, needs):
    assert needs_running_spec(cluster(UPGRADE_WAITS, situation)) is needs


@table(
    "situation, can",
    {"all have joined": ([], True), "one has not": (not_joined("m3"), False), "it fails": ([not_joined("m3"), unreachable("m3")], True)},
)
def test_when_the_spec_is_in_force_again(situation, can):
    assert can_leave_running_spec(cluster(situation)) is can


@table(
    "situation, holds",
    {
        "another minor version": ([], True),
        "another patch": (state(version="v1.34.0"), False),
        "an unknown version": (state(version=""), False),
        "there is no rebuild": (state(rebuild=""), False),
        "the cluster is being deleted": (DELETING, False),
    },
)
def test_a_rebuild_is_no_upgrade(situation, holds):
    hold = Hold(Says(f"images of {OLDER}"), Problem(Reason.UPGRADE_NOT_SUPPORTED, Says(VERSION), remedy=Says(OLDER), cluster=True))
    assert hold_for_wrong_version(cluster(UPGRADE_WAITS, REBUILDING, situation)) == (hold if holds else None)
