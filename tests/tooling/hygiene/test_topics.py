"""The product stays sorted by topic, and the texts that lead a stranger through it stay true."""

import ast
import re
import tomllib

import pytest

from labkit.manifests import ROOT

PACKAGE = ROOT / "operator/sealcluster"
MOST_LOOSE_FILES = {"rules": 10, "core": 25, "engine": 25}
MOST_LINES = 600
MOST_EXCEPTIONS = 20


def explanation(folder):
    return ast.get_docstring(ast.parse((folder / "__init__.py").read_text()))


def contract():
    contracts = tomllib.loads((ROOT / "pyproject.toml").read_text())["tool"]["importlinter"]["contracts"]
    return next(each for each in contracts if each.get("containers") == ["sealcluster.rules"])


@pytest.mark.parametrize("layer", MOST_LOOSE_FILES)
def test_few_files_lie_outside_of_the_topics(layer):
    assert len(list((PACKAGE / layer).glob("*.py"))) <= MOST_LOOSE_FILES[layer], f"put the new file into a topic of {layer}/"


def test_no_module_is_too_long():
    lengths = {str(path.relative_to(PACKAGE)): path.read_text().count("\n") for path in PACKAGE.rglob("*.py")}
    assert {name: lines for name, lines in lengths.items() if lines > MOST_LINES} == {}, "give each job of these modules its own file"


def test_the_order_of_the_topics_has_few_exceptions():
    assert len(contract()["ignore_imports"]) <= MOST_EXCEPTIONS, "move what two topics share into the lower one"


def test_the_maps_list_the_topics_in_the_order_of_the_contract():
    _admission, *topics, _shared = contract()["layers"]
    section = (ROOT / "docs/design/architecture.md").read_text().split("\n## Topics\n")[1].split("\n## ")[0]
    assert re.findall(r"(?m)^\| `(\w+)` \|", section) == topics
    assert re.findall(r"(?m)^- `(\w+)`:", explanation(PACKAGE / "rules")) == topics


def test_every_rule_is_named_by_its_topic():
    rules = [path for path in (PACKAGE / "rules").rglob("*.py") if path.name != "__init__.py"]
    unnamed = [str(path.relative_to(PACKAGE)) for path in rules if f"`{path.name}`" not in explanation(path.parent)]
    assert unnamed == [], "add the question that each of them decides to the __init__.py beside it"


def test_the_files_that_the_topics_name_exist():
    folders = [path.parent for layer in MOST_LOOSE_FILES for path in (PACKAGE / layer).rglob("__init__.py")]
    named = [(folder, name) for folder in folders for name in re.findall(r"`([\w/]+\.py)`", explanation(folder))]
    assert [f"{folder}: {name}" for folder, name in named if not (folder / name).exists() and not (PACKAGE / name).exists()] == []
    assert len(named) > 100
