"""The simulation's edits cover the spec."""

import random

import pytest

from sealcluster.api import SealClusterSpec
from sealcluster.api.hosts import Host
from simulator import paths, spec_edits
from simulator.spec_edits import Change


def test_every_field_has_values_or_a_reason():
    assert spec_edits.unlisted() == [], "add them to VALUES or UNVARIED in tests/simulator/spec_edits.py"


def test_a_new_field_must_be_listed_unless_its_type_tells_its_values():
    class NewHost(Host):
        rack: str = ""

    class NewSpec(SealClusterSpec):
        hosts: tuple[NewHost, ...]
        fast: bool = False

    assert spec_edits.unlisted(NewSpec) == ["hosts[].rack"]


def test_the_tables_name_only_fields_that_exist():
    fields = [field.path for field in spec_edits.fields()]
    named = [*spec_edits.VALUES, *spec_edits.SECTIONS, *spec_edits.UNVARIED, *(path for each in paths.EXCEPTIONS for path in each.fields)]
    assert [path for path in named if not any(spec_edits.is_within(field, path) for field in fields)] == []


@pytest.mark.parametrize("path", spec_edits.choices())
def test_every_varied_field_can_be_drawn(path):
    spec = spec_edits.edited(paths.plain(1), [Change("hosts[].bmc", spec_edits.VALUES["hosts[].bmc"][0].value, "m1")])
    assert any(spec_edits.draw(random.Random(seed), spec, [path]) for seed in range(5))
