"""Output of `status`, also with --watch."""

import errno
import io
import re

import pytest
from rich.console import Console

from sealcluster.api import HostState, HostStatus, PlanStatus, PlanStep, Progress, SealClusterStatus
from sealcluster.api.status import Condition, Failure
from sealcluster.cli.output.status_tree import StatusView, lines, tree
from sealcluster.cli.output.watch import PlainScreen, terminal_screen
from sealcluster.cli.state import private_files
from sealcluster.status.display import planned


def step(what, host=None, phase="join-workers", waiting_for=None):
    return PlanStep(host=host, phase=phase, what=what, waiting_for=waiting_for)


WORKING = SealClusterStatus(
    phase="Provisioning",
    version="v1.34.4",
    hosts=(
        HostStatus(name="m1", address="10.0.0.1", roles=("control-plane",), state=HostState.READY, node_ready=True),
        HostStatus(name="w1", address="10.0.0.2", roles=("worker",), state=HostState.JOINING, message="[preflight] running checks"),
        HostStatus(name="w2", address="10.0.0.3", roles=("worker",), state=HostState.FAILED, reason="DiskFull", message="the disk is full"),
    ),
    progress=Progress(phase="join-workers", done=1, total=3, message="joining workers 1/3"),
    plan=PlanStatus(
        digest="sha256:0",
        total=60,
        steps=(
            step("join: it is not part of the cluster", "w1"),
            *(step(f"write file {n}", "w1", waiting_for="the root file system") for n in range(6)),
            step("install the root file system: its content differs", "w2", "distribute-rootfs"),
            step("run the commands of cni", phase="application-images", waiting_for="w1 to join"),
        ),
    ),
)


def test_status_shows_hosts_with_their_steps(golden):
    golden("status-working.txt", "\n".join(lines(StatusView("demo", WORKING))) + "\n")


def test_a_large_cluster_shows_what_needs_attention_first():
    hosts = [HostStatus(name=f"w{n}", state=HostState.READY) for n in range(500)]
    hosts[77] = HostStatus(name="w77", state=HostState.UNREACHABLE)
    hosts[400] = HostStatus(name="w400", state=HostState.JOINING)
    found = tree(SealClusterStatus(hosts=tuple(hosts)), (), 5)
    assert [line.split()[1] for line in found] == ["w0", "w1", "w2", "w77", "w400", "…"]
    assert found[-1] == "└─ … 495 more; 498 of 500 are Ready"
    assert len(tree(SealClusterStatus(hosts=tuple(hosts)), ())) == 500


def test_status_of_an_unfinished_cluster(cli, golden):
    cli.machines("a", "b")
    cli.environment.interrupt_after = 60.0
    assert cli.run(nodes="10.0.0.12").code == 130
    text = cli("status").out
    golden("status-half.txt", text)
    assert not re.search("\x1b", text)


@pytest.mark.parametrize("command", ["status", "preflight"])
def test_a_full_disk_hides_no_result(cli, monkeypatch, command):
    cli.machines("a")
    cli.environment.interrupt_after = 5.0
    cli.run()
    expected = cli(command).out

    def full(path, data, *, durable=True):
        raise OSError(errno.ENOSPC, "No space left on device", str(path))

    monkeypatch.setattr(private_files, "write", full)
    assert cli(command).out == expected != ""


def test_watch_without_a_terminal_prints_changes(cli):
    machines = cli.machines("a")
    cli.run()
    real = cli.environment.model.power_off
    cli.environment.interrupt_after = 150.0

    async def soon():
        return loop.create_task(later())

    async def later():
        import asyncio

        await asyncio.sleep(70)
        real(machines["a"])

    loop = cli.environment.loop
    task = loop.run_until_complete(soon())
    done = cli("status", "--watch")
    loop.run_until_complete(task)
    assert done.code == 0
    assert done.err == ""
    heads = [line for line in done.out.splitlines() if line.startswith("default  ")]
    assert heads[0].split()[1] == "Ready"
    texts = done.out.split("\n\ndefault  ")
    assert len(texts) == len(set(texts)) >= 2  # several looks; what did not change is not printed again
    assert "HostUnreachable" in done.out
    assert cli.environment.opened == cli.environment.closed


def test_the_exit_code_of_several_clusters_is_refused(cli):
    for name in ("one", "two"):
        (cli.state / name).mkdir(parents=True)
        (cli.state / name / "state.json").write_text('{"cluster_id": "c"}')
    assert cli("status").code == 0
    refused = cli("status", "--exit-code")
    assert (refused.code, refused.out, "remedy: name one of one, two" in refused.err) == (2, "", True)


def test_watch_refuses_json(cli):
    cli.machines("a")
    refused = cli("status", "--watch", "-o", "json")
    assert (refused.code, "--watch prints only text" in refused.err) == (2, True)


def terminal(height):
    return Console(file=io.StringIO(), force_terminal=True, width=60, height=height, highlight=False, color_system="standard")


@pytest.mark.parametrize("height", [8, 60])
def test_watch_on_a_terminal(height):
    console = terminal(height)
    with terminal_screen(console) as draw:
        draw(lines(StatusView("demo", WORKING)))
        draw(lines(StatusView("demo", WORKING.model_copy(update={"phase": "Ready"}))))
        during = console.file.getvalue()
    text = console.file.getvalue()
    assert ("more lines" in during) == (height == 8)
    left = text[text.rindex("\x1b[2K") :]  # what stays when the picture is gone: the whole of the last one
    assert "more lines" not in left
    assert "conditions" in left
    assert text.rindex("\x1b[?25h") > text.rindex("\x1b[?25l")
    assert all(len(re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", line)) <= 60 for line in during.splitlines())


def test_the_same_text_is_printed_once(capsys):
    screen = PlainScreen()
    for text in (["a"], ["a"], ["b"], ["b"], ["a"]):
        screen.draw(text)
    assert capsys.readouterr().out == "a\n\nb\n\na\n"


def test_a_step_says_what_will_block_it():
    drain = PlanStep(
        host="w1", phase="rollout", what="drain for the update", waiting_for="m1 to be updated", blocked_by="pod a/b: budget c"
    )
    assert planned(drain) == "drain for the update (will be blocked by pod a/b: budget c)"


def test_a_failed_step_is_not_marked_as_running():
    stalled = Condition(type="Stalled", status="True", reason="ImageNotFound", message="", last_transition_time="2026-01-31T12:00:00Z")
    failure = Failure(phase="pull-images", step="pull", reason="ImageNotFound", message="not there", time="2026-01-31T12:00:00Z")
    steps = [PlanStep(phase="pull-images", what="pull images: not in the store"), PlanStep(phase="pki", what="make authorities: none")]
    status = SealClusterStatus(conditions=(stalled,), last_failure=failure, plan=PlanStatus(digest="sha256:0", total=2, steps=steps))
    assert tree(status, ())[1:] == ["   ├─ ! pull images: not in the store", "   └─ ▸ make authorities: none"]
    healed = status.model_copy(update={"conditions": ()})
    assert tree(healed, ())[1] == "   ├─ ▸ pull images: not in the store"


def test_the_last_text_of_a_watch_keeps_a_command_that_is_wider_than_the_terminal():
    line, out = "remedy: kubectl annotate sealcluster " + "x" * 60, io.StringIO()
    with terminal_screen(Console(file=out, force_terminal=True, color_system=None, width=40, height=10)) as draw:
        draw([line])
    assert line in out.getvalue()
