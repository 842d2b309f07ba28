"""`status` on a terminal shows what needs attention, and names each problem once."""

import pytest

from sealcluster.api import ConditionType, HostState, HostStatus, SealClusterStatus
from sealcluster.api.status import Condition, Failure
from sealcluster.cli.commands import status as command
from sealcluster.cli.output.attention import attention
from sealcluster.cli.output.status_tree import StatusView, lines
from sealcluster.core.records.presence import Operator, Presence
from sealcluster.status.display import without_operator

TIME = "2027-01-15T08:00:00Z"
REFUSED = "reaching host w1: connection refused"
FAILURE = Failure(time=TIME, host="w1", phase="connect", step="observe", reason="HostUnreachable", message=REFUSED, remedy="start sshd")


def condition(kind, status, reason, message=""):
    return Condition(type=kind, status=status, reason=reason, message=message, last_transition_time=TIME)


def not_ready(message, reason="HostUnreachable"):
    return condition("Ready", "False", reason, message)


@pytest.fixture
def on_terminal(cli, monkeypatch):
    """Runs `status` as if its standard output were a terminal, which the test runner replaces for each command."""
    real = command.manager_of

    def manager_of(*arguments):
        command.sys.stdout.isatty = lambda: True
        return real(*arguments)

    def run(*words):
        with monkeypatch.context() as patch:
            patch.setattr(command, "manager_of", manager_of)
            return cli("status", *words, env={"TERM": "dumb"}).out

    return run


@pytest.mark.parametrize("is_created", [False, True])
def test_an_unreachable_host_is_named_once_on_a_terminal_and_scripts_get_everything(cli, on_terminal, is_created):
    machines = cli.machines("a", "b")
    if is_created:
        assert cli.run(nodes="10.0.0.12").code == 0
        assert "everything is applied and healthy" in on_terminal()
    cli.environment.power_off(machines["b" if is_created else "a"])
    if not is_created:
        assert cli.run("--timeout", "60s", nodes="10.0.0.12").code == 1
    brief = on_terminal()
    assert (brief.count("connection timed out"), brief.count("sshd is running")) == (1, 1), brief
    assert "Nothing is retried until" in brief
    assert [kind for kind in ConditionType if f"  {kind}  " in brief and kind is not ConditionType.READY] == []
    assert brief.endswith(f"--full shows all {len(ConditionType)} conditions\n")
    for whole in (on_terminal("--full"), cli("status").out):
        assert [kind for kind in ConditionType if f"  {kind}  " not in whole] == []
        assert "--full" not in whole


@pytest.mark.parametrize(
    ("other", "is_shown"),
    [
        pytest.param(condition("EtcdHealthy", "True", "AsExpected", "3 members"), False, id="fine"),
        pytest.param(condition("EtcdHealthy", "False", "EtcdUnhealthy", "m2 is down"), True, id="a second problem"),
        pytest.param(condition("Drifted", "True", "Drifted", "a file differs"), True, id="wrong when True"),
        pytest.param(condition("EtcdHealthy", "False", "EtcdUnhealthy"), True, id="a problem without a message"),
        pytest.param(condition("EtcdHealthy", "False", "Provisioning", "not yet"), False, id="under way"),
        pytest.param(condition("EtcdHealthy", "Unknown", "NotYetObserved", "not yet"), False, id="not judged yet"),
        pytest.param(condition("EtcdHealthy", "Unknown", "HostUnreachable", "not on w1"), False, id="unknown for a reason that is shown"),
        pytest.param(condition("EtcdHealthy", "Unknown", "SudoFailed", "not on m1"), True, id="unknown for another reason"),
        pytest.param(condition("Paused", "True", "Paused", "spec.paused is set"), True, id="paused"),
        pytest.param(condition("Paused", "False", "AsExpected"), False, id="not paused"),
        pytest.param(condition("HostsReachable", "False", "HostUnreachable", f"{REFUSED}; start sshd"), False, id="the last failure"),
        pytest.param(condition("HostsReachable", "False", "HostUnreachable", f"{REFUSED}; w2 too"), True, id="more than the last failure"),
    ],
)
def test_a_condition_is_shown_if_it_needs_attention_and_says_something_new(other, is_shown):
    status = SealClusterStatus(conditions=(not_ready(REFUSED), other), last_failure=FAILURE)
    assert attention(status).conditions == ((other,) if is_shown else ())


@pytest.mark.parametrize(
    ("ready", "summary"),
    [
        (not_ready(f"{REFUSED} (attempt 3, next in 8 s)"), ""),
        (not_ready(f"{REFUSED} (and 1 more); start sshd"), ""),
        (not_ready("a PDB blocks the drain", "DrainBlocked"), "DrainBlocked: a PDB blocks the drain"),
        (not_ready("joining workers", "Provisioning"), "joining workers"),
    ],
)
def test_the_summary_has_its_reason_and_does_not_repeat_the_last_failure(ready, summary):
    assert attention(SealClusterStatus(conditions=(ready,), last_failure=FAILURE)).summary == summary


def test_a_host_keeps_a_message_that_stands_nowhere_else():
    hosts = tuple(
        HostStatus(name=name, state=HostState.UNREACHABLE, reason="HostUnreachable", message=f"reaching host {name}: connection refused")
        for name in ("w1", "w2")
    )
    text = "\n".join(lines(StatusView("demo", SealClusterStatus(hosts=hosts, last_failure=FAILURE)), brief=True))
    assert [text.count(host.message) for host in hosts] == [1, 1]
    assert "w1  Unreachable  HostUnreachable\n" in text


def test_a_missing_operator_is_named_once():
    presence = Presence(Operator.ABSENT, "no operator is running", "start it")
    status = without_operator(SealClusterStatus(), presence)
    text = "\n".join(lines(StatusView("demo", status, presence=presence), brief=True))
    assert (text.count("no operator is running"), text.count("start it")) == (1, 1)
