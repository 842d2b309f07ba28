"""The pinned packages install on Debian 12, whose Python is the oldest that the README and the workflow use."""

from importlib.metadata import metadata

from packaging.specifiers import SpecifierSet

from labkit.manifests import ROOT

PYTHON_OF_DEBIAN_12 = "3.11.2"


def test_no_pinned_package_needs_a_newer_python():
    lines = (ROOT / "requirements-dev.txt").read_text().splitlines()
    names = [line.split("==")[0] for line in lines if not line.startswith("#")]
    needs = {name: SpecifierSet(metadata(name).get("Requires-Python", "")) for name in names}
    assert {name: str(versions) for name, versions in needs.items() if PYTHON_OF_DEBIAN_12 not in versions} == {}
