"""How far the update of a host has come."""

from sealcluster.core.facts import EtcdDatabase, EtcdFacts
from sealcluster.core.ops import KUBELET_REFUSED
from sealcluster.core.state.power import Outage
from sealcluster.rules.rollout.progress import (
    begins_with_drain,
    earlier_update_failed,
    must_undo_settings,
    needs_drain,
    only_returns,
    spec_changed,
    update_begun,
    waits_for_update,
)
from tables import table
from unit.rules.installed import (
    BLANK,
    DRAINED,
    FAILED,
    OUTDATED,
    STARTED,
    UNCONFIGURED,
    UPDATING,
    ask,
    at,
    failure,
    job,
    kubernetes,
    tried_settings,
    view_of,
)

SCRIPT = {"spec": {"hostScripts": [{"name": "a", "script": "true"}]}}
FEWER_PODS = {"kubelet_capacity": "maxPods: 200"}
INTERRUPTED = {"ran": {"settings": STARTED}}
REFUSAL = failure("rollout/w1/settings", step="settings", exit_code=KUBELET_REFUSED)
POWER_CYCLE = {"state": {"outages": {"w1": Outage("cycle", "ended", drains=True)}}}
BACK = {"entry": {"drained": "maintenance"}}
LOW_QUOTA = {"spec": {"kubeadm": {"cluster": {"etcd": {"local": {"extraArgs": {"quota-backend-bytes": "1000000000"}}}}}}}

DONE, AWAITS_DRAIN, AWAITS_TURN, BEGUN = set(), {waits_for_update, needs_drain}, {waits_for_update}, {update_begun}


@table(
    "host, situation, true_of_it",
    {
        "it is up to date": ({}, {}, DONE),
        "it has had the settings": (tried_settings(), {}, DONE),
        "it has other images": (OUTDATED, {}, AWAITS_DRAIN),
        "it is being drained for them": (OUTDATED | {"node": {"cordoned": True}}, {}, AWAITS_DRAIN),
        "it is getting them": (UPDATING, SCRIPT, BEGUN),
        "a script is due": ({}, SCRIPT, AWAITS_DRAIN),
        "it is drained for the script": (DRAINED, SCRIPT, BEGUN),
        "it only has to be uncordoned": ({"node": {"cordoned": True}}, {}, BEGUN),
        "it is not claimed": (BLANK, {}, DONE),
        "other settings need no drain": (UNCONFIGURED, {}, AWAITS_TURN),
        "they leave less room": (UNCONFIGURED | FEWER_PODS, {}, AWAITS_DRAIN),
        "a patch gives it more room, and nothing changes": (FEWER_PODS, {}, DONE),
        "its kubelet has refused them": (tried_settings(**FAILED) | FEWER_PODS, REFUSAL, BEGUN),
        "settings wait during a rollback": (UNCONFIGURED, {"m1": at("v1.35.1")}, DONE),
        "the control plane has not stored them": (tried_settings(**FAILED), {"m2": UNCONFIGURED}, AWAITS_TURN),
        "a job for other settings was interrupted": (INTERRUPTED, {}, BEGUN),
        "that job still runs": (INTERRUPTED | job("settings"), {}, AWAITS_TURN),
        "the new ones lack their approval": (INTERRUPTED, {"spec": {"rollout": {"approval": "Manual"}}}, AWAITS_TURN),
    },
)
def test_the_stage_of_an_update(host, situation, true_of_it):
    view = view_of({"w1": host}, situation)
    assert {rule for rule in (needs_drain, waits_for_update, update_begun) if rule(view, view.hosts["w1"])} == true_of_it


DOWN = INTERRUPTED | {"node": {"ready": False}}
NO_API_SERVER = {"cluster": {"ready_control_plane": frozenset()}}


@table(
    "name, host, situation, is_undone",
    {
        "other images need a drain": ("m1", OUTDATED | INTERRUPTED, NO_API_SERVER, True),
        "a script needs one": ("m1", INTERRUPTED, NO_API_SERVER | SCRIPT, True),
        "the next settings need one": ("m1", INTERRUPTED | FEWER_PODS, NO_API_SERVER, True),
        "they lack their approval": ("m1", INTERRUPTED, NO_API_SERVER | {"spec": {"rollout": {"approval": "Manual"}}}, True),
        "the images cannot be had": ("m1", INTERRUPTED, NO_API_SERVER | {"images": {}}, True),
        "the next settings follow at once": ("m1", INTERRUPTED, NO_API_SERVER, False),
        "a worker's kubelet is down": ("w1", DOWN, SCRIPT, True),
        "the worker works": ("w1", INTERRUPTED, SCRIPT, False),
        "its job has ended": ("w1", DOWN | tried_settings(**FAILED), SCRIPT, False),
        "its job still runs": ("w1", DOWN | job("settings"), SCRIPT, False),
        "it was undone": ("w1", DOWN | {"ran": {"settings": STARTED, "undo-settings": "d"}}, SCRIPT, False),
        "that has failed": ("w1", DOWN | {"ran": {"settings": STARTED, "undo-settings": FAILED}}, SCRIPT, True),
        "an earlier job was undone": ("w1", DOWN | {"ran": {"undo-settings": "d", "settings": STARTED}}, SCRIPT, True),
    },
)
def test_an_interrupted_job_is_undone_if_the_next_one_has_to_wait(name, host, situation, is_undone):
    assert ask(must_undo_settings, name, {name: host}, situation) is is_undone


@table("size, goes_on", {"the database fits": (10**6, True), "it would fill the new quota": (10**9, False)})
def test_an_interrupted_job_is_not_followed_by_too_low_a_quota(size, goes_on):
    etcd = EtcdFacts("e7cd", "1", True, database=EtcdDatabase(size, size, 2 << 30))
    assert ask(update_begun, "m1", LOW_QUOTA, {"m1": INTERRUPTED | {"etcd": etcd}}) is goes_on


@table(
    "host, situation, returns",
    {
        "it was drained for its power": ({}, POWER_CYCLE, True),
        "it was drained for maintenance": ({}, {}, False),
        "an update has broken it": ({"ran": {"settings": FAILED}}, POWER_CYCLE, False),
        "it has begun with the new settings": (tried_settings(**FAILED), POWER_CYCLE, False),
    },
)
def test_an_outdated_host_takes_pods_again_after_a_power_cycle(host, situation, returns):
    assert [ask(rule, "w1", {"w1": OUTDATED | BACK | host}, situation) for rule in (only_returns, update_begun)] == [returns] * 2


@table(
    "journal, has_failed",
    {
        "it was never updated": ({"rootfs": "d"}, False),
        "the update has ended": ({"update": "d", "init": "d", "rootfs": "d"}, False),
        "it was reverted before any change": ({"update": "d"}, False),
        "it has installed files": ({"update": "d", "rootfs-parts": "d"}, True),
        "the init script has failed": ({"update": "d", "init": FAILED}, True),
        "former settings have succeeded": ({"settings": "d"}, False),
        "former settings have failed": ({"settings": FAILED}, True),
        "the present ones have failed": (tried_settings(**FAILED)["ran"], False),
    },
)
def test_whether_an_earlier_update_has_left_a_host_broken(journal, has_failed):
    assert ask(earlier_update_failed, "w1", {"w1": {"ran": journal}}) is has_failed


@table(
    "situation, is_edit, drains",
    {
        "other images": ({"m1": OUTDATED}, True, True),
        "a version in between": ({"m1": OUTDATED | at("v1.32.1"), "intermediate": {"amd64": (kubernetes("v1.33.1"),)}}, True, False),
        "other settings": ({"m1": UNCONFIGURED}, True, False),
        "a script": (SCRIPT, True, True),
        "the OS asks for a reboot": ({"m1": {"reboot_required": True}, "spec": {"rollout": {"reboot": "IfRequired"}}}, False, True),
    },
)
def test_whether_an_edit_is_the_cause_and_a_drain_is_next(situation, is_edit, drains):
    assert (ask(spec_changed, "m1", situation), ask(begins_with_drain, "m1", situation)) == (is_edit, drains)
