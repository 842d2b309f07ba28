"""One file decides what an action waits for, and nothing is decided by the text of a wait.

mypy finds the rest: it refuses to compare a wait with a string, or to search in one.
"""

import ast
import re

import pytest

from labkit.manifests import ROOT

PACKAGE = ROOT / "operator/sealcluster"
MAY_REWRITE = {
    "rules/admission.py",
    "core/plan.py",  # `Action.after` fills only a wait that is empty
    "core/waits.py",
    "status/masking.py",  # it takes secrets out of the text, after all decisions
}
MAY_READ_TEXT = {"core/waits.py"}
A_WAIT = re.compile(
    r"(.*\.)?(\w+_)?(wait|waiting_for|awaited|first_unhealthy)|waits\.\w+(\(.*\))?|(.*\.)?(reason_(not_)?to|_?wait_for)_\w+\(.*\)"
)
SEARCHES = {
    "startswith",
    "endswith",
    "find",
    "index",
    "count",
    "split",
    "rsplit",
    "partition",
    "rpartition",
    "match",
    "fullmatch",
    "search",
}


def is_wait(node, constants=()):
    return A_WAIT.fullmatch(ast.unparse(node)) is not None or ast.unparse(node) in constants


def is_its_text(node):
    """Return True for `wait.text`, `str(wait)` and an f-string with a wait."""
    if isinstance(node, ast.Attribute):
        return node.attr == "text" and is_wait(node.value)
    is_conversion = isinstance(node, ast.JoinedStr) or (isinstance(node, ast.Call) and ast.unparse(node.func) == "str")
    return is_conversion and any(is_wait(each) for each in ast.walk(node) if isinstance(each, ast.Name | ast.Attribute))


def rewrites(node):
    if not isinstance(node, ast.Call) or not re.fullmatch(r"(.*\.)?_?replace", ast.unparse(node.func)):
        return False
    return any(each.arg == "waiting_for" for each in node.keywords) or bool(node.keywords and node.args and is_wait(node.args[0]))


def compares(node, constants):
    """Return True if the text of a wait is compared or searched, or a wait is compared with a constant one, which includes its text."""
    if isinstance(node, ast.Compare):
        operands = [part for each in (node.left, *node.comparators) for part in getattr(each, "elts", [each])]
        return any(is_its_text(each) or ast.unparse(each).removeprefix("waits.") in constants for each in operands)
    is_search = isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute) and node.func.attr in SEARCHES
    return is_search and any(map(is_its_text, (node.func.value, *node.args)))


@pytest.mark.parametrize(
    ("source", "is_rewritten", "is_compared"),
    [
        ("replace(action, waiting_for=wait)", True, False),
        ("dataclasses.replace(action.waiting_for, text='other')", True, False),
        ("wait == waits.ETCD", False, True),
        ("found in (None, ETCD)", False, True),
        ("'etcd' in str(action.waiting_for)", False, True),
        ("action.awaited.text == 'etcd'", False, True),
        ("f'{wait}'.startswith('etcd')", False, True),
        ("re.search('etcd', reason_to_await_gates(view).text)", False, True),
        ("replace(action, watch=()).after(wait)", False, False),
        ("wait.cause is WaitCause.BUDGET", False, False),
        ("f'waiting for {wait}'", False, False),
    ],
)
def test_a_rewrite_and_a_comparison_are_found(source, is_rewritten, is_compared):
    nodes = list(ast.walk(ast.parse(source)))
    assert (any(map(rewrites, nodes)), any(compares(node, {"ETCD"}) for node in nodes)) == (is_rewritten, is_compared)


def test_no_other_code_rewrites_a_wait_or_compares_its_text():
    sources = {str(path.relative_to(PACKAGE)): path.read_text() for path in PACKAGE.rglob("*.py")}
    sources = {name: source for name, source in sources.items() if re.search("(?i)wait", source)}
    definition = r"(?m)^([A-Z_]+) = (?:waits\.)?(?:Wait|for_(?:step|health|connection|person|time))\("
    constants = {name for source in sources.values() for name in re.findall(definition, source)}
    assert {"REACHABLE_API_SERVER", "PORT_TEST"} <= constants
    found = []
    for name, source in sources.items():
        own = {each for each in constants if not re.search(rf"(?m)^{each} = ActionType", source)}
        for node in ast.walk(ast.parse(source)):
            if name not in MAY_REWRITE and rewrites(node):
                found.append(f"{name}:{node.lineno}: use Action.after, or add a check to rules/admission.py")
            if name not in MAY_READ_TEXT and compares(node, own):
                found.append(f"{name}:{node.lineno}: give the wait a WaitCause, and compare that")
    assert found == []
