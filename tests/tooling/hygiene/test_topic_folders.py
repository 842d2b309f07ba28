"""Tests are in topic folders. `make e2e` runs folders, so a file beside them would never run."""

from labkit.manifests import ROOT


def test_every_test_is_in_a_topic_folder():
    assert [path for kind in ("unit", "tooling", "sim", "integration", "e2e") for path in ROOT.glob(f"tests/{kind}/test_*.py")] == []
