"""No code outside `phases` and `rules` knows a phase, a journal step or the text of an action by its name."""

import ast
from pathlib import Path

import pytest

from sealcluster import phases
from sealcluster.core import journal_steps
from sealcluster.core.plan import ActionType
from sealcluster.phases import PHASES, TEARDOWN

PACKAGE = Path(phases.__file__).parents[1]
FILES = sorted(path for folder in ("phases", "rules") for path in (PACKAGE / folder).rglob("*.py"))
HOST_STATE = {value for name, value in vars(journal_steps).items() if name.isupper()}
"""Steps that tell what a host is. `core.journal_steps` names them once, for everybody."""


def constants(path):
    """Module-level constants of a phase's file."""
    for node in ast.parse(path.read_text()).body:
        if isinstance(node, ast.Assign) and isinstance(node.targets[0], ast.Name | ast.Tuple):
            names = node.targets[0].elts if isinstance(node.targets[0], ast.Tuple) else [node.targets[0]]
            values = node.value.elts if isinstance(node.value, ast.Tuple) else [node.value]
            yield from ((name.id, value) for name, value in zip(names, values, strict=False))


def vocabulary():
    names = {phase.name for phase in (*PHASES, *TEARDOWN)}
    steps = {v.value for p in FILES for n, v in constants(p) if n.endswith("_JOB") and isinstance(v, ast.Constant)}
    titles = {
        str(call.args[1].value)
        for path in FILES
        for call in ast.walk(ast.parse(path.read_text()))
        if isinstance(call, ast.Call) and isinstance(call.func, ast.Name) and call.func.id == ActionType.__name__
    }
    assert len(names) > 15
    assert len(steps) > 8
    assert len(titles) > 25
    return names | steps | titles


@pytest.fixture(scope="module")
def others():
    """The constants and comparisons in all other files, each with its place."""
    trees = {path.relative_to(PACKAGE): ast.parse(path.read_text()) for path in set(PACKAGE.rglob("*.py")) - set(FILES)}
    nodes = ((path, node) for path, tree in trees.items() for node in ast.walk(tree))
    return [(f"{path}:{node.lineno}", node) for path, node in nodes if isinstance(node, ast.Constant | ast.Compare)]


def test_no_other_code_names_a_phase_a_journal_step_or_an_action(others):
    """Single words such as registry mean many things; the next test finds them where they mean a phase or a step."""
    words = {word for word in vocabulary() - HOST_STATE if "-" in word or " " in word}
    assert [f"{place}: {node.value!r}" for place, node in others if isinstance(node, ast.Constant) and node.value in words] == []


def test_no_other_code_compares_a_phase_or_a_step_with_a_text(others):
    found = []
    for place, node in others:
        sides = [node.left, *node.comparators] if isinstance(node, ast.Compare) else []
        asked = any(isinstance(side, ast.Attribute) and side.attr in {"phase", "step", "title", "key"} for side in sides)
        if asked and any(isinstance(side, ast.Constant) and isinstance(side.value, str) and side.value for side in sides):
            found.append(f"{place}: {ast.unparse(node)}")
    assert found == []
