"""No function of the product decides too much. The linter counts statements, and misses conditional expressions and chains of `and` and `or`."""

import ast

from labkit.manifests import ROOT

MOST_DECISIONS = 20
BRANCHES = (ast.If, ast.IfExp, ast.For, ast.AsyncFor, ast.While, ast.ExceptHandler, ast.match_case)


def decisions(function):
    nodes = list(ast.walk(function))
    operators = sum(len(node.values) - 1 for node in nodes if isinstance(node, ast.BoolOp))
    filters = sum(len(node.ifs) for node in nodes if isinstance(node, ast.comprehension))
    return operators + filters + sum(isinstance(node, BRANCHES) for node in nodes)


def test_operators_and_conditional_expressions_count():
    assert decisions(ast.parse("def f():\n    if a and b or c:\n        return [x for x in y if x] if d else e")) == 5


def test_no_function_has_too_many_decisions():
    dense = {
        f"{path.relative_to(ROOT)}:{node.lineno} {node.name}": count
        for path in (ROOT / "operator").rglob("*.py")
        for node in ast.walk(ast.parse(path.read_text()))
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef) and (count := decisions(node)) > MOST_DECISIONS
    }
    assert dense == {}, "give parts of these functions a name"
