"""A cluster that an earlier release made: this release plans nothing on it, takes it over, and goes on."""

import asyncio
import json
from pathlib import Path

import pytest

from sealcluster.core.facts import JournalEntry
from simulator import clock, invariants, scenarios
from simulator.release_records import restore

ROOT = Path(__file__).parents[2] / "golden" / "releases"
CLUSTERS = sorted(path.parent for path in ROOT.glob("*/*/state.json"))


def told(directory, scenario):
    kept = {}

    async def main():
        sim = await restore(directory)
        sim.on_report = lambda report: invariants.check(sim, report)
        try:
            kept["found"] = await scenario(sim)
            assert invariants.violations(sim) == []
        finally:
            await sim.end()

    clock.run(main(), limit=100_000)
    return kept["found"]


def sets_timer(effect):
    return ": run fence" in effect or ": run safeguards" in effect


@pytest.mark.cheap
def test_there_are_recorded_releases():
    assert {path.name for path in CLUSTERS} >= {"one-machine", "highly-available"}


@pytest.mark.parametrize("directory", CLUSTERS, ids=lambda p: f"{p.parent.name}/{p.name}")
def test_nothing_is_planned_on_a_cluster_of_an_earlier_release(directory):
    async def scenario(sim):
        fresh = sim.start()
        report = await sim.until(scenarios.ready, 600)
        assert {name: plan.actions for name, plan in report.plans.items() if plan.actions} == {}
        await asyncio.sleep(scenarios.QUIET)
        return fresh.effects.names

    written = ["the take-over"]
    stored = json.loads((directory / "state.json").read_text())
    if "data" not in stored:
        written.append("the identity of etcd's data, which that release did not record")
    if "images" not in stored:
        written.append("the digests of the images, which that release did not record")
    # Releases before 0.5.0 stored no backups on workers, and the files of later ones were written before the first.
    workers = [name for name, entry in stored["inventory"].items() if "node" in entry["roles"]]
    backups = [f"{name}: store a backup" for name in workers]
    announced = []
    if "generation" not in stored:
        written.append("the first generation, which the hosts learn before anything is stored on one")
        announced = [f"{name}: announce" for name in stored["inventory"] if name not in workers]
    effects = told(directory, scenario)
    timers = {name.partition(":")[0] for name in effects if "run safeguards" in name}
    assert timers >= stored["inventory"].keys() - set(workers), "the control-plane hosts go on without their operator"
    others = sorted(name for name in effects if not sets_timer(name))
    assert others == announced + ["management: save state"] * len(written) + backups, f"{written}, and nothing else"


def test_a_digest_that_is_another_one_would_be_found():
    async def scenario(sim):
        machine = sim.model.machine("m1")
        machine.journal = {s: JournalEntry(s, "0" * 64, e.attempt, e.state, e.rc, e.time) for s, e in machine.journal.items()}
        fresh = sim.start()
        await sim.until(lambda _: jobs(fresh.effects.names), 600)
        return fresh.effects.names

    def jobs(effects):
        return [name for name in effects if ": run " in name and not sets_timer(name)]

    assert jobs(told(CLUSTERS[-1], scenario))


@pytest.mark.parametrize("directory", CLUSTERS, ids=lambda p: f"{p.parent.name}/{p.name}")
def test_what_is_recorded_holds_no_words_of_ours_that_change(directory):
    """Times are virtual and ids come from a seed: the same release writes the same files."""
    for path in directory.rglob("*"):
        assert path.is_dir() or path.stat().st_size < 64 << 10, path
    record = json.loads((directory / "state.json").read_text())
    owners = {path.read_text().split()[0] for path in directory.glob("machines/*/owner")}
    assert owners == {record["cluster_id"]}
