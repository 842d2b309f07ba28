"""The rows follow "The snapshot timer" in docs/design/recovery.md."""

from dataclasses import replace

from sealcluster.api.remedies import ManagedBy
from sealcluster.core.journal_steps import UPGRADE_JOB
from sealcluster.core.paths import SNAPSHOT_TIMER
from sealcluster.core.plan import Action
from sealcluster.core.records.generation import Generation
from sealcluster.core.state.registry import RegistryTls
from sealcluster.rules.etcd.copies_by_hosts import NEEDS_MANAGER, timer_warnings
from sealcluster.rules.etcd.safeguards import REMOVAL, due_safeguards, hosts_needing_safeguards, safeguards_job
from sealcluster.rules.etcd.snapshots import KEYS_JOB, SCHEDULED_JOB, TAKE_FIRST, TIMER_JOB
from sealcluster.rules.names import SAFEGUARDS_JOB
from sealcluster.rules.records.generations import keys_digest
from sealcluster.rules.registry import registry_tls
from tables import table
from unit.core.situations import (
    ADOPTED,
    COMMAND_LINE,
    CONTROL_PLANE,
    DELETING,
    INSIDE,
    NOT_CREATED,
    PAUSED,
    RECORDS_IN_DOUBT,
    RESTORING,
    WITH_KEYS,
    cluster,
    facts,
    failed,
    having,
    host_spec,
    image,
    job,
    names_of,
    on,
    other_machine,
    ran,
    removed,
    snapshots,
    spec,
    state,
    under_way,
    unreachable,
    wanted,
)

from .test_backup_copies import ACCEPTED, OFF, copy, free, holding, workers

OUTSIDE = having(managed_by=ManagedBy.OUTSIDE_OPERATOR)
AFTER_A_COMMAND = [COMMAND_LINE, WITH_KEYS, state(safeguards=True)]
WRITTEN = ran("m1", SAFEGUARDS_JOB, lambda view, m1: safeguards_job(view, m1).digest)
TIMER = facts("m1", units={SNAPSHOT_TIMER: "active"})


@table(
    "situation, names",
    {
        "a command has changed the cluster": ([], CONTROL_PLANE),
        "a cluster of an earlier release": (state(safeguards=False), CONTROL_PLANE),
        "an adopted cluster": ([ADOPTED, state(safeguards=False)], ""),
        "its timer was asked for": (ADOPTED, CONTROL_PLANE),
        "it is converted": ([ADOPTED, state(safeguards=False, converted=True)], CONTROL_PLANE),
        "an operator inside it": ([ADOPTED, INSIDE, state(safeguards=False)], CONTROL_PLANE),
        "an operator outside": (OUTSIDE, CONTROL_PLANE),
        "the records are in doubt": (RECORDS_IN_DOUBT, ""),
        "the records are from a backup": (state(from_backup=True), ""),
        "the keys are missing": (having(pki=None), ""),
        "the cluster does not exist yet": (NOT_CREATED, ""),
        "it is being deleted": (DELETING, ""),
        "it is being restored": (RESTORING, ""),
        "one leaves": (removed("m1"), "m2 m3"),
        "one is another machine": (other_machine("m1"), "m2 m3"),
        "one runs another job": (job("m1", UPGRADE_JOB), "m2 m3"),
        "that job was interrupted": (job("m1", UPGRADE_JOB, "interrupted"), CONTROL_PLANE),
        "one takes a snapshot": (job("m1", TIMER_JOB), CONTROL_PLANE),
        "one has them": ([WRITTEN, TIMER], "m2 m3"),
        "its timer is stopped": (WRITTEN, CONTROL_PLANE),
        "the records have changed since": ([WRITTEN, TIMER, state(snapshot_request="new")], CONTROL_PLANE),
        "an operator outside needs no such change there": ([OUTSIDE, WRITTEN, TIMER, state(snapshot_request="new")], "m2 m3"),
        "but one of its spec": ([OUTSIDE, WRITTEN, TIMER, state(accepted={"paused": False})], CONTROL_PLANE),
        "or of its keys": ([OUTSIDE, WRITTEN, TIMER, having(pki=ACCEPTED)], CONTROL_PLANE),
        "the timer has stood in for it": ([OUTSIDE, WRITTEN, TIMER, ran("m1", TIMER_JOB)], CONTROL_PLANE),
        "it has failed to": ([OUTSIDE, WRITTEN, TIMER, ran("m1", TIMER_JOB, outcome="failed")], "m2 m3"),
        "it has run between commands": ([WRITTEN, TIMER, ran("m1", TIMER_JOB)], "m2 m3"),
        "a paused cluster needs the timer too": ([PAUSED, WRITTEN], CONTROL_PLANE),
    },
)
def test_which_hosts_get_the_timer_and_the_records(situation, names):
    assert names_of(hosts_needing_safeguards(cluster(AFTER_A_COMMAND, situation))) == names


@table(
    "situation, timing",
    {
        "an hourly snapshot": (spec(etcd={"snapshots": {"interval": "1h"}}), (3600, 600, 200, 0)),
        "a shorter interval": (spec(etcd={"snapshots": {"interval": "59m"}}), (3540, 60, 20, 0)),
        "a paused cluster": (PAUSED, (21600, 600, 200, 0)),
        "an operator goes first": (INSIDE, (21600, 600, 200, 120)),
    },
)
def test_the_second_of_three_hosts_checks_a_third_of_a_tick_later(situation, timing):
    schedule = safeguards_job(*on("m2", AFTER_A_COMMAND, situation)).op.schedule
    assert (schedule.interval, schedule.tick, schedule.offset, schedule.lead) == timing


WITH_WORKERS = [workers(3), COMMAND_LINE]


def set_up(names):
    written = [ran(name, SAFEGUARDS_JOB, lambda view, host: safeguards_job(view, host).digest) for name in names.split()]
    return [written, facts(names, units={SNAPSHOT_TIMER: "active"})]


ALL_SET = set_up("m1 m2 m3 w1 w2")


@table(
    "situation, changes",
    {
        "a new cluster": ([], {"w1": "fetches", "w2": "fetches"}),
        "they have their timers": (ALL_SET, {}),
        "a new backup changes nothing": ([ALL_SET, holding("w1", 100)], {}),
        "the keys have changed": ([ALL_SET, having(pki=ACCEPTED)], {"w1": "fetches", "w2": "fetches"}),
        "the host with the registry has left": ([ALL_SET, removed("m1")], {"w1": "fetches", "w2": "fetches"}),
        "a worker is dead": ([ALL_SET, unreachable("w1")], {"w3": "fetches"}),
        "another one takes the place of a full one": ([ALL_SET, free("w1", 0)], {"w1": "ends", "w3": "fetches"}),
        "none can take its place": ([ALL_SET, free("w1 w3", 0)], {}),
        "backups are turned off": ([ALL_SET, OFF], {"w1": "ends", "w2": "ends"}),
        "its timer is removed": ([ALL_SET, OFF, ran("w1", SAFEGUARDS_JOB, REMOVAL.digest)], {"w2": "ends"}),
        "an adopted cluster has no registry of ours": ([ADOPTED, state(safeguards=True)], {}),
    },
)
def test_which_workers_fetch_backups(situation, changes):
    view = cluster(WITH_WORKERS, situation)
    changed = (host for host in hosts_needing_safeguards(view) if not host.is_control_plane)
    assert {host.name: "fetches" if safeguards_job(view, host).op.fetch else "ends" for host in changed} == changes


@table(
    "situation, names",
    {
        "a command sets them at its end": ([], ""),
        "also after an edit": ([ALL_SET, spec(etcd={"snapshots": {"keep": 9}})], ""),
        "but not after a change of the keys": ([ALL_SET, having(pki=ACCEPTED)], "m1 m2 m3 w1 w2"),
        "only a worker has the former keys": ([ALL_SET, having(pki=ACCEPTED), set_up("m1 m2 m3 w1")], "w2"),
        "backups are turned off": ([ALL_SET, OFF], "m1 m2 m3 w1 w2"),
        "etcd has gone back, so a backup must be spared": ([ALL_SET, state(steps_back=(1.0,))], "w1 w2"),
        "the timers of a former manager have stopped": ([ALL_SET, state(generation=str(Generation(9, "another")))], "m1 m2 m3"),
        "an operator sets them at once": ([OUTSIDE, wanted(image())], "m1 m2 m3 w1 w2"),
        "it does not know the images yet": (OUTSIDE, ""),
        "something else has failed meanwhile": ([OUTSIDE, failed("backups/w1/copy")], ""),
        "they cannot be had": ([OUTSIDE, failed("pull-images//pull")], "m1 m2 m3 w1 w2"),
        "it has other work": ([OUTSIDE, wanted(image()), under_way(Action("etcd-snapshots", TAKE_FIRST, "m1"))], ""),
        "it is still creating the cluster": ([OUTSIDE, wanted(image()), snapshots(CONTROL_PLANE)], ""),
        "an operator inside never waits": ([INSIDE, snapshots(CONTROL_PLANE)], "m1 m2 m3 w1 w2"),
    },
)
def test_which_safeguards_do_not_wait_for_the_end_of_a_command(situation, names):
    assert names_of(due_safeguards(cluster(WITH_WORKERS, situation))) == names


ALL_OFFER = [host_spec(name, roles=["control-plane", "registry"]) for name in CONTROL_PLANE.split()]


@table(
    "situation, names",
    {
        "the workers have the newest snapshot": (holding("w1 w2", 100), ""),
        "one of them lacks it": ([holding("w1", 100), holding("w2", 99)], "m1"),
        "the cluster was paused before the copy": ([holding("w1 w2", 99), PAUSED], "m1"),
        "no worker answers": (unreachable("w1 w2 w3"), "m1"),
        "it is from before the keys have changed": ([holding("w1 w2", 99), having(pki=ACCEPTED)], ""),
        "it was taken for the new keys": ([holding("w1 w2", 99), having(pki=ACCEPTED), ran("m1", KEYS_JOB, keys_digest(ACCEPTED))], "m1"),
    },
)
def test_which_timers_offer_the_snapshot_that_their_host_has_already(situation, names):
    view = cluster(WITH_WORKERS, ALL_OFFER, situation)
    assert names_of(host for host in view.control_plane if not safeguards_job(view, host).op.offer.settled) == names


@table("situation, names", {"all is well": ([], "m1"), "the first one leaves": (removed("m1"), "m2"), "backups are off": (OFF, "")})
def test_only_one_timer_offers_the_snapshots_of_a_manager(situation, names):
    view = cluster(WITH_WORKERS, ALL_OFFER, situation)
    assert names_of(host for host in view.control_plane if safeguards_job(view, host).op.schedule.offers_all) == names


def test_a_name_is_signed_for_the_series_of_each_worker_and_the_backup_before_a_step_back_is_spared():
    before = copy(98, ago=500)
    situation = [facts("w1", backups=(copy(100), before)), facts("w2", backups=(replace(copy(100), series=3),))]
    view = cluster(WITH_WORKERS, situation, state(steps_back=(before.time + 1,)))
    assert safeguards_job(view, view.hosts["m1"]).op.offer.series == (0, 3)
    assert safeguards_job(view, view.hosts["w1"]).op.fetch.spared == (before.file,)


@table(
    "situation, has_password",
    {"the hosts pull over plain HTTP": ([], True), "they pull over TLS": (state(registry_tls=RegistryTls.ON), False)},
)
def test_a_worker_gets_no_login_that_it_does_not_have(monkeypatch, situation, has_password):
    monkeypatch.setattr(registry_tls, "accepted_keys", lambda _view: ("keys",))
    op = safeguards_job(*on("w1", WITH_WORKERS, situation)).op
    assert (bool(op.fetch.plain_login), op.records, op.offer) == (has_password, "", None)


FAILED = [ran("m1", TIMER_JOB, outcome="failed"), facts("m1", timer_failure="why")]


@table(
    "situation, warnings",
    {
        "all is well": ([], []),
        "a timer has failed": (FAILED, ["the timer on m1 has failed: why"]),
        "a manager has taken a snapshot since": ([FAILED, ran("m1", SCHEDULED_JOB)], []),
        "the cluster is being deleted": ([FAILED, DELETING], []),
        "a worker cannot fetch": (facts("w1", timer_failure="why"), ["the timer on w1 has failed: why"]),
        "it has the newest backup all the same": ([facts("w1", timer_failure="why"), holding("w1", 100)], []),
        "openssl is missing": (facts("m1 w2 w3", lacks_openssl=True), [f"{NEEDS_MANAGER}: install openssl on m1, w2"]),
        "no backups are wanted": ([facts("m1", lacks_openssl=True), OFF], []),
        "the cluster is adopted": (ADOPTED, [f"{NEEDS_MANAGER}: convert the adopted cluster, so that it has a registry that offers them"]),
        "only a worker has the registry": (
            host_spec("w3", roles=["worker", "registry"]),
            [f"{NEEDS_MANAGER}: give a control-plane host the role registry"],
        ),
    },
)
def test_the_status_tells_when_the_hosts_cannot_renew_the_backups(situation, warnings):
    assert list(timer_warnings(cluster(WITH_WORKERS, situation))) == warnings
