"""One object from creation to deletion: operators are replaced, superseded and cut off, the object is edited, deleted and made again."""

import asyncio
from datetime import UTC, datetime

import pytest

from sealcluster.controller.metrics import Metrics
from sealcluster.controller.reconciling.standby import STAND_BY_SECONDS
from sealcluster.status.conditions import timestamp
from sim.planes import CRD, simulate_operator
from simulator import clock, specs
from simulator.management_plane import NAMESPACE, PLURAL, Plane
from simulator.model.host import ModelHost
from simulator.status_contract import condition

SECRETS = f"/api/v1/namespaces/{NAMESPACE}/secrets"


def writes(plane, since):
    return [(verb, path) for verb, path in plane.kube.requests[since:] if verb != "GET"]


def condition_message(body, kind):
    return next(c["message"] for c in body["status"]["conditions"] if c["type"] == kind)


def steps(plane):
    return sum(plane.jobs().values())


@pytest.mark.thorough
def test_a_new_operator_says_nothing_of_a_ready_cluster_but_takes_it_over():
    async def tell(plane):
        await asyncio.sleep(100)
        known, done = len(plane.kube.requests), steps(plane)
        await plane.processes[-1].stop()
        assert plane.processes[-1].adapters.closed, "sessions of an operator that ends in order were left open"
        plane.start()
        for _ in range(200):
            await asyncio.sleep(1)
            assert plane.ready(), "Ready was taken back although nothing is wrong"
        assert {kind for kind in writes(plane, known) if "/events" not in kind[1]} == {("PATCH", f"{SECRETS}/demo-state")}
        assert steps(plane) == done

    simulate_operator(tell, specs.spec(1, 1), ready=True)


def test_a_new_operator_says_at_once_what_is_wrong():
    async def tell(plane):
        await plane.processes[-1].stop()
        plane.model.power_off(plane.model.machine("w1"))
        await asyncio.sleep(60)
        plane.start()
        await plane.until(lambda: not plane.ready(), 30)
        plane.model.power_on(plane.model.machine("w1"))
        await plane.until(plane.ready, 600)

    simulate_operator(tell, specs.spec(1, 1), ready=True)


@pytest.mark.sampled
def test_a_superseded_operator_that_wakes_up_says_nothing_about_a_new_spec():
    """It has seen nothing of the take-over: the new generation must not be left as it was when that one began to look at it."""

    async def tell(plane):
        old = plane.processes[-1]
        old.effects.running.clear()
        old.lag = 60.0
        await asyncio.sleep(20)
        plane.start()
        await asyncio.sleep(20)
        plane.submit(specs.spec(1, 2))
        await plane.until(plane.ready, 1800)
        old.effects.running.set()
        await asyncio.sleep(300)
        assert plane.ready(), condition(plane.object(), "Ready")
        plane.annotate(remedy="anything")
        await asyncio.sleep(120)
        assert plane.ready(), condition(plane.object(), "Ready")

    simulate_operator(tell, specs.spec(1, 1), ready=True)


@pytest.mark.parametrize("task", ["an edit", "a deletion"])
def test_an_operator_takes_a_cluster_over_again_after_a_second_one_ran_for_a_moment(task):
    async def tell(plane):
        await asyncio.sleep(100)
        first, second = plane.processes[-1], plane.start()
        await asyncio.sleep(120)
        await second.stop()
        if task == "an edit":
            plane.submit(specs.spec(1, 2), deletionPolicy="Reset")
        else:
            plane.delete()
        await asyncio.sleep(60)
        assert "operator-2" in condition_message(plane.object(), "Ready")
        metrics = Metrics(first.manager.reports).text().decode()
        assert 'sealcluster_problems{name="demo",namespace="tenant",reason="Fenced"} 1.0' in metrics
        assert 'sealcluster_ready{name="demo",namespace="tenant"} 0.0' in metrics
        await plane.until(plane.ready if task == "an edit" else lambda: plane.object() is None, 1800)

    simulate_operator(tell, specs.spec(1, 1), ready=True, deletionPolicy="Reset")


def test_two_operators_that_keep_running_take_turns_rarely():
    async def tell(plane):
        await asyncio.sleep(100)
        plane.start()
        await asyncio.sleep(100)
        plane.submit(specs.spec(1, 1))
        await plane.until(plane.ready, 1800)
        fence, known = plane.record().fence, len(plane.kube.requests)
        await asyncio.sleep(3600)
        assert plane.ready()
        assert plane.record().fence - fence <= 3600 / STAND_BY_SECONDS
        statuses = [path for _, path in writes(plane, known) if path.endswith("/status")]
        assert len(statuses) < 100, "they overwrite each other's status"

    simulate_operator(tell, specs.spec(1, 0), ready=True)


def test_an_outage_of_the_management_api_takes_ready_back_from_no_cluster():
    async def tell(plane):
        await asyncio.sleep(300)
        fence, known = plane.record().fence, len(plane.kube.requests)
        plane.kube.down = True
        await asyncio.sleep(120)
        plane.kube.down = False
        await asyncio.sleep(300)
        assert plane.ready()
        assert [path for _, path in writes(plane, known) if path.endswith("/status")] == []
        assert plane.record().fence == fence, "the engine ended"

    simulate_operator(tell, specs.spec(1, 1), ready=True)


def test_hosts_are_repaired_while_the_management_api_is_down():
    async def tell(plane):
        plane.kube.down = True
        await asyncio.sleep(120)
        machine = plane.model.machine("w1")
        machine.units.stop("kubelet", plane.model.now(), failed=True)
        await asyncio.sleep(300)
        assert machine.units.active("kubelet")
        plane.kube.down = False
        await plane.until(plane.ready, 600)

    simulate_operator(tell, specs.spec(1, 1), ready=True)


def test_a_status_that_somebody_else_wrote_is_put_right():
    async def tell(plane):
        body = plane.object()
        ready = next(c for c in body["status"]["conditions"] if c["type"] == "Ready")
        ready |= {"status": "False", "lastTransitionTime": timestamp(datetime.fromtimestamp(plane.model.now(), UTC))}
        plane.kube.store.update(plane.kube.store.kinds[PLURAL], plane.key, body, "status")
        assert not plane.ready()
        await plane.until(plane.ready, 60)
        plane.model.ledger.violations.clear()  # that Ready went back in time is the other writer's fault

    simulate_operator(tell, specs.spec(1, 1), ready=True)


@pytest.mark.parametrize("trouble", ["nothing", "errors", "forbidden"])
def test_a_deletion_with_reset_leaves_nothing_behind(trouble):
    async def tell(plane):
        plane.submit(specs.spec(1, 1), deletionPolicy="Reset")
        await plane.until(plane.ready, 600)
        plane.delete()
        if trouble == "errors":
            await asyncio.sleep(25)
            plane.kube.broken = 10**9
            await asyncio.sleep(300)
            plane.kube.broken = 0
        if trouble == "forbidden":
            plane.kube.forbidden |= {("DELETE", "secrets"), ("PATCH", PLURAL)}
            await asyncio.sleep(600)
            plane.kube.forbidden -= {("DELETE", "secrets")}
            await asyncio.sleep(300)
            plane.kube.forbidden.clear()
        await plane.until(lambda: plane.object() is None, 3600)
        assert plane.secrets() == []
        assert [m.name for m in plane.model.machines.values() if m.leftovers() or m.owner] == []

    simulate_operator(tell, specs.spec(1, 1), ready=True)


@pytest.mark.parametrize("restart", [False, True])
def test_a_deleted_namespace_ends_clean(restart):
    """The namespace loses the user's Secrets first, and nothing can be created in it."""

    async def tell(plane):
        plane.secret("ssh", {"username": "root", "password": "secret", "passphrase": "changed since the creation"})
        await asyncio.sleep(120)
        if restart:
            await plane.processes[-1].stop()
        plane.delete_namespace()
        assert ("secrets", NAMESPACE, "ssh") not in plane.kube.store.objects
        if restart:
            plane.start()
        await plane.until(lambda: plane.object() is None, 1800)
        assert [key for key in plane.kube.store.objects if key[1] == NAMESPACE] == []
        assert [m.name for m in plane.model.machines.values() if m.leftovers() or m.owner] == []

    simulate_operator(tell, specs.spec(1, 1), ready=True, deletionPolicy="Reset")


def test_secrets_for_ssh_are_copied_only_for_a_cluster_that_will_be_cleaned():
    async def tell(plane):
        assert "demo-ssh-copy" in plane.secrets()
        plane.submit(specs.spec(1, 0), deletionPolicy="Retain")
        await plane.until(lambda: "demo-ssh-copy" not in plane.secrets(), 300)

    simulate_operator(tell, specs.spec(1, 0), ready=True, deletionPolicy="Reset")


@pytest.mark.parametrize("policy", ["Retain", "Reset"])
def test_the_operator_stays_logged_in_only_to_the_hosts_that_it_manages(policy):
    async def tell(plane):
        assert plane.model.ledger.logged_in == {"m1", "w1", "w2"}
        plane.submit(specs.spec(1, 1), deletionPolicy=policy)
        await plane.until(plane.ready, 600)
        assert plane.model.ledger.logged_in == {"m1", "w1"}
        plane.delete()
        await plane.until(lambda: plane.object() is None, 600)
        assert plane.model.ledger.logged_in == set()

    simulate_operator(tell, specs.spec(1, 2), ready=True)


def test_a_deletion_that_waits_for_one_host_does_not_log_in_to_the_released_ones(monkeypatch):
    async def tell(plane):
        plane.model.network.cut.add("w2")
        plane.delete()
        await plane.until(lambda: plane.record().inventory.keys() == {"w2"}, 600)
        observed, facts = set(), ModelHost.facts
        monkeypatch.setattr(ModelHost, "facts", lambda host, query: observed.add(host.target.name) or facts(host, query))
        await asyncio.sleep(600)
        assert observed == {"w2"}
        plane.model.network.cut.clear()
        await plane.until(lambda: plane.object() is None, 600)

    simulate_operator(tell, specs.spec(1, 2), ready=True, deletionPolicy="Reset")


def test_a_retained_cluster_is_taken_up_by_the_same_object_made_again_while_nobody_watched():
    async def tell(plane):
        await asyncio.sleep(100)  # the hosts' timers follow Ready
        known, done = plane.record().cluster_id, steps(plane)
        plane.delete()
        await plane.until(lambda: plane.object() is None, 600)
        plane.processes[-1].break_watch()
        plane.submit(specs.spec(1, 1))
        await asyncio.sleep(120)
        plane.processes[-1].mend_watch()
        await plane.until(plane.ready, 600)
        assert (plane.record().cluster_id, steps(plane)) == (known, done)

    simulate_operator(tell, specs.spec(1, 1), ready=True)


def test_an_object_that_was_deleted_and_made_again_unseen_is_a_new_object_for_us():
    async def tell(plane):
        plane.processes[-1].break_watch()
        body = plane.object()
        body["metadata"]["finalizers"] = []  # a person took it away
        plane.kube.store.update(plane.kube.store.kinds[PLURAL], plane.key, body)
        plane.delete()
        assert plane.object() is None
        await asyncio.sleep(30)
        plane.submit(specs.spec(1, 1))
        plane.processes[-1].mend_watch()
        await plane.until(plane.ready, 600)
        assert plane.object()["metadata"]["finalizers"]
        assert f"{plane.name}-state" in plane.secrets()
        assert ("secrets", NAMESPACE, "ssh") in plane.kube.store.objects

    simulate_operator(tell, specs.spec(1, 1), ready=True)


def test_an_edit_that_is_seen_before_the_answer_about_the_finalizer_is_not_taken_back_by_it():
    async def main():
        plane = Plane(1, CRD)
        try:
            process = plane.start()
            process.lag = 1e6  # nothing tells of the edit a second time
            patch = process.client.patch

            async def slow_answer(*args, **how):
                answer = await patch(*args, **how)
                if "finalizers" in str(args):
                    process.client.patch = patch
                    plane.submit(specs.spec(1, 1))
                    process.manager.on_event("MODIFIED", plane.object())
                return answer

            process.client.patch = slow_answer
            plane.submit(specs.spec(1, 0))
            await plane.until(plane.ready, 3600)
            assert plane.object()["metadata"]["generation"] == plane.object()["status"]["observedGeneration"] == 2
            assert plane.problems() == []
        finally:
            await plane.end()

    clock.run(main(), limit=50_000)
