"""`make e2e` runs groups, so a file outside of them would never run."""

from pathlib import Path

from e2e import groups


def test_every_file_of_end_to_end_tests_is_in_exactly_one_group():
    grouped = [name for group in groups.GROUPS for name in groups.files(group)]
    assert sorted(grouped) == sorted(path.name for path in Path(groups.__file__).parent.glob("test_*.py"))
