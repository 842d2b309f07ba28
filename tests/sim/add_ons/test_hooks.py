"""A chart's hooks run as they do with Helm, and its delete hooks as the entry says."""

import pytest

from sim.add_ons.common import SOON, having, mark, names, ref, refused_edit, simulate_with, writes
from simulator.add_ons import entry, greeting, hook, manifest, push_chart

SERVICE = manifest("v1", "Service", "", "db")


def steps(sim, since=0):
    return [line for line in writes(sim, since) if "Job" in line or "Service" in line]


@pytest.mark.parametrize(
    ("choice", "expected"),
    [("Run", ["creates Job db/before", "deletes Service db/db", "creates Job db/after"]), ("Skip", ["deletes Service db/db"])],
)
def test_a_removal_waits_for_the_choice_about_delete_hooks(choice, expected):
    async def scenario(sim):
        push_chart(sim, ref("db"), [SERVICE, hook("post-delete", "after"), hook("pre-delete", "before", seconds=60)])
        await sim.apply(having(entry("db")), SOON)
        await refused_edit(sim, having(entry("db", mode="Remove")), "Job db/after, Job db/before")
        since = mark(sim)
        sim.submit(having(entry("db", mode="Remove", deleteHooks=choice)))
        await sim.until(lambda _: steps(sim, since), SOON)
        await sim.operators[-1].kill()
        sim.start()
        await sim.settled(SOON)
        assert steps(sim, since) == expected

    simulate_with([], scenario)


def test_a_failed_delete_hook_holds_the_removal_and_runs_again():
    async def scenario(sim):
        push_chart(sim, ref("db"), [SERVICE, hook("pre-delete", "tidy")])
        await sim.apply(having(entry("db")), SOON)
        sim.kube.crashing_workloads["tidy"] = "volumes are in use"
        sim.submit(having(entry("db", mode="Remove", deleteHooks="Run")))
        report = await sim.until(lambda r: r.problems, SOON)
        assert "volumes are in use" in report.problems[0].message and names(sim, "Service") == ["db"]
        await sim.until(lambda _: steps(sim).count("creates Job db/tidy") > 1, SOON)
        sim.kube.crashing_workloads.clear()
        await sim.settled(SOON)

    simulate_with([], scenario)


def test_a_failed_installation_is_repeated_as_an_installation_and_a_hook_may_take_long():
    async def scenario(sim):
        push_chart(
            sim, ref("db"), [SERVICE, hook("pre-install", "check"), hook("post-install", "fill", 320), hook("pre-upgrade", "migrate")]
        )
        sim.kube.crashing_workloads["check"] = "not yet"
        sim.submit(having(entry("db")))
        await sim.until(lambda r: r.problems, SOON)
        sim.kube.crashing_workloads.clear()
        await sim.settled(SOON)
        assert names(sim, "Job") == ["check", "fill"] and steps(sim).count("creates Job db/fill") == 1

    simulate_with([], scenario)


def test_an_emoji_reaches_helm():
    async def scenario(sim):
        assert greeting(sim, "blog") == "on fire \N{FIRE}"

    simulate_with([entry("blog", values={"greeting": "on fire \N{FIRE}", "unused": "\x7f\x85"})], scenario)
