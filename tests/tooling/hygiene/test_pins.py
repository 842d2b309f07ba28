"""The pinned packages fit the project's bounds, and install on Debian 12, whose Python is the oldest that the README and the workflow use."""

import re
import tomllib
from importlib.metadata import metadata

from packaging.requirements import Requirement
from packaging.specifiers import SpecifierSet
from packaging.utils import canonicalize_name
from packaging.version import Version

from labkit.manifests import ROOT

PYTHON_OF_DEBIAN_12 = "3.11.2"
PROJECT = (ROOT / "pyproject.toml").read_text()


def pinned(requirement: Requirement) -> Version:
    pins = re.findall(r"^([\w.-]+)==(\S+)", (ROOT / "requirements-dev.txt").read_text(), flags=re.MULTILINE)
    (version,) = [version for name, version in pins if canonicalize_name(name) == canonicalize_name(requirement.name)]
    return Version(version)


def test_no_pinned_package_needs_a_newer_python():
    lines = (ROOT / "requirements-dev.txt").read_text().splitlines()
    names = [line.split("==")[0] for line in lines if not line.startswith("#")]
    needs = {name: SpecifierSet(metadata(name).get("Requires-Python", "")) for name in names}
    assert {name: str(versions) for name, versions in needs.items() if PYTHON_OF_DEBIAN_12 not in versions} == {}


def test_every_dependency_is_pinned_within_its_bounds():
    requirements = map(Requirement, tomllib.loads(PROJECT)["project"]["dependencies"])
    assert [str(each) for each in requirements if pinned(each) not in each.specifier] == []


def test_a_library_whose_private_parts_are_used_is_held_to_its_minor_version():
    marked = re.findall(r'^ +"(.+)", +# private: (.+)$', PROJECT, flags=re.MULTILINE)
    assert marked != []
    for text, comment in marked:
        requirement = Requirement(text)
        version = pinned(requirement)
        assert f"{version.major}.{version.minor + 1}" not in requirement.specifier, text
        sources = "".join((ROOT / "operator/sealcluster" / path).read_text() for path in re.findall(r"[\w/]+\.py", comment))
        assert [name for name in re.findall(r"`(.+?)`", comment) if name not in sources] == [], text
