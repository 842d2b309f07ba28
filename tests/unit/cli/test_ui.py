"""The live page of the command line's records."""

import asyncio

from sealcluster.cli.context import Context
from sealcluster.cli.live_records import LiveRecords
from sealcluster.cli.options import CommonOptions
from sealcluster.status.preflight_report import loads


def live_records(cli):
    return LiveRecords(Context(cli.environment, CommonOptions(state=cli.state), "sealcluster"))


def test_it_shows_what_the_last_command_saw(cli):
    cli.machines("a", "b")
    cli.run("--name", "one")
    cli.environment.interrupt_after = 60.0
    assert cli.run("--name", "half", masters="10.0.0.12").code == 130
    records = live_records(cli)
    snapshot = asyncio.run(records.clusters())
    one, half = snapshot.clusters["", "one"], snapshot.clusters["", "half"]
    assert (one.phase, half.phase) == ("Ready", "Provisioning")
    assert (half.tone, half.headline) == ("warning", "stopped while pulling container images 0/1"), "no command works on it"
    assert {run.host for run in one.status.timeline} == {None, "one-m1"}
    assert [run.phase for run in half.status.timeline if run.until is None], "it was interrupted in the middle"
    assert half.steps
    assert {check.host for check in loads(asyncio.run(records.preflight(half))).checks} == {"half-m1"}
    assert asyncio.run(records.evidence(half)) == ()
    assert asyncio.run(records.clusters()) is snapshot, "nothing has changed"


def test_a_change_shows_and_damage_is_told(cli):
    cli.machines("a")
    cli.run()
    records = live_records(cli)
    before = asyncio.run(records.clusters())
    (cli.state / "default" / "status.json").write_text("{")
    after = asyncio.run(records.clusters())
    assert after is not before
    assert after.clusters["", "default"].tone == "bad"
    (cli.state / "default" / "status.json").unlink()
    assert asyncio.run(records.clusters()).clusters["", "default"].phase == "Unknown"


def test_remedies_are_those_of_the_command_line(cli):
    cli.machines("a")
    cli.run()
    shown = asyncio.run(live_records(cli).clusters()).clusters["", "default"]
    assert "pass --acknowledge-lost HOST=MACHINE-ID" in shown.audience.remedy("LostHostNeedsAcknowledgement")
