"""Conditions in the status, and the catalogue of reasons."""

import datetime
import re
from pathlib import Path

import pytest

import sealcluster
from sealcluster.api import CATALOGUE, ConditionType, Nature, Reason
from sealcluster.api.status import Condition, ConditionStatus
from sealcluster.status.conditions import MAX_MESSAGE, ConditionValue, phase_word, set_conditions, timestamp

NOW = datetime.datetime(2026, 1, 31, 12, tzinfo=datetime.UTC)
LATER = NOW + datetime.timedelta(hours=1)


def test_every_reason_is_in_the_catalogue() -> None:
    assert set(CATALOGUE) == set(Reason)


@pytest.mark.parametrize("reason", Reason)
def test_a_reason_explains_cause_and_remedy(reason: Reason) -> None:
    entry = CATALOGUE[reason]
    assert re.fullmatch(r"[A-Z][A-Za-z]+", reason.value)
    assert entry.cause.endswith(".")
    if entry.nature is not Nature.NORMAL:
        assert str(entry.remedy).endswith("."), "every problem has a remedy"


def test_reasons_that_a_retry_cannot_fix_are_terminal() -> None:
    for reason in ("HostKeyMismatch", "AuthenticationFailed", "PreflightFailed", "InvalidSpec", "ArchMismatch", "QuorumAtRisk"):
        assert CATALOGUE[Reason(reason)].nature is Nature.TERMINAL
    for reason in ("HostUnreachable", "ImagePullFailed", "ProgressingWithRetry", "InternalError", "NodesNotReady"):
        assert CATALOGUE[Reason(reason)].nature is not Nature.TERMINAL


def test_other_conditions_stay_and_foreign_types_come_last() -> None:
    foreign = Condition(type="Blessed", status=ConditionStatus.TRUE, reason="ByTeam", message="", last_transition_time=timestamp(NOW))
    old = set_conditions((foreign,), {ConditionType.DRIFTED: ConditionValue.false()}, 1, NOW)
    new = set_conditions(old, {ConditionType.READY: ConditionValue.true(Reason.CLUSTER_READY)}, 2, LATER)
    assert [condition.type for condition in new] == ["Ready", "Drifted", "Blessed"]
    assert new[1:] == old


def test_a_long_message_is_truncated_with_an_ellipsis() -> None:
    (condition,) = set_conditions((), {ConditionType.READY: ConditionValue.false(Reason.INTERNAL_ERROR, "x" * 9999)}, 1, NOW)
    assert len(condition.message) == MAX_MESSAGE
    assert condition.message.endswith("…")


def test_time_is_utc_in_whole_seconds() -> None:
    zone = datetime.timezone(datetime.timedelta(hours=2))
    assert timestamp(datetime.datetime(2026, 1, 31, 14, 0, 0, 999, tzinfo=zone)) == "2026-01-31T12:00:00Z"
    with pytest.raises(ValueError, match="no time zone"):
        timestamp(datetime.datetime(2026, 1, 31))


@pytest.mark.parametrize(
    ("true", "word"),
    [
        ((), "Degraded"),
        (("Ready",), "Ready"),
        (("Ready", "Paused"), "Paused"),
        (("Reconciling",), "Provisioning"),
        (("Reconciling", "Available", "ControlPlaneInitialized"), "Updating"),
        (("Stalled", "Available"), "Stalled"),
        (("Deleting", "Stalled", "Paused"), "Deleting"),
    ],
)
def test_phase_is_one_word(true: tuple[str, ...], word: str) -> None:
    found = {ConditionType(kind): ConditionValue.true() for kind in true}
    assert phase_word(set_conditions((), found, 1, NOW)) == word


def test_the_phase_is_provisioning_until_the_cluster_has_been_ready_once() -> None:
    everything = {"Ready", "Reconciling", "Available", "ControlPlaneInitialized"}
    working = everything - {"Ready"}
    restarting = working - {"Available"}  # as when the only API server is upgraded
    conditions, words = (), []
    for minute, true in enumerate(({"Reconciling"}, restarting, working, everything - {"Reconciling"}, working, restarting)):
        found = {
            ConditionType(kind): ConditionValue.true() if kind in true else ConditionValue.false(Reason.PROVISIONING, "")
            for kind in everything
        }
        conditions = set_conditions(conditions, found, 1, NOW + datetime.timedelta(minutes=minute))
        words.append(phase_word(conditions))
    assert words == ["Provisioning", "Provisioning", "Provisioning", "Ready", "Updating", "Updating"]


def test_a_running_cluster_that_is_first_seen_during_a_change_is_updating() -> None:
    found = {ConditionType(kind): ConditionValue.true() for kind in ("Reconciling", "Available", "ControlPlaneInitialized")}
    found[ConditionType.READY] = ConditionValue.false(Reason.UPDATING, "")
    assert phase_word(set_conditions((), found, 1, NOW)) == "Updating"


def test_every_reason_is_one_that_the_product_gives() -> None:
    package = Path(sealcluster.__file__).parent
    lists = {package / "api/conditions.py", *(package / "api/reasons").glob("*.py")}
    code = "\n".join(path.read_text() for path in package.rglob("*.py") if path not in lists)
    assert [r.value for r in Reason if f'"{r.value}"' not in code and f"Reason.{r.name}" not in code] == []
