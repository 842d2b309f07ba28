"""The preflight report that the operator stores: bounded, and readable by other releases."""

import pytest

from sealcluster.rules.preflight.checks import Check
from sealcluster.status.preflight_report import MAX_BYTES, MAX_FIELD, all_checks, dumps, loads
from unit.core.views import spec, view


def test_a_report_is_read_as_it_was_written():
    checks = all_checks(view(spec(1, 2)))
    assert loads(dumps(checks, 12.0)) == (checks, 12.0, 0)


def test_a_report_of_very_many_hosts_stays_small_and_keeps_what_failed():
    passed = [Check(f"w{n}", "arch", ok=True, message="ü" * 900) for n in range(3000)]
    failed = Check("w3000", "cpu", ok=False, message="1 CPUs, 2 needed", remedy="x" * 9000)
    text = dumps([*passed, failed], 12.0)
    found = loads(text)
    assert len(text) <= MAX_BYTES
    assert found.checks[-1].host == "w3000"
    assert len(found.checks[-1].remedy) == MAX_FIELD
    assert found.omitted == 3001 - len(found.checks) > 0


def test_fields_of_a_newer_release_are_ignored_and_other_text_is_refused():
    text = '{"time": 1, "omitted": 0, "checks": [{"host": "a", "id": "b", "ok": true, "message": "", "new": 1}]}'
    assert loads(text).checks == [Check("a", "b", ok=True, message="")]
    for other in ("[]", "{}", "no", '{"time": 1, "omitted": 0, "checks": [{}]}'):
        with pytest.raises(ValueError):
            loads(other)
