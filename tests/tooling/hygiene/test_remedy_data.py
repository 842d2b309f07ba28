"""No code makes plain text of a remedy that may have data. That would drop its wording for the command line, or the request that it proposes.

A `Remedy` is a string, so mypy cannot tell. These tests follow it by names: through variables, constants and the results of functions.
"""

import ast

import pytest

from labkit.manifests import ROOT

PACKAGE = ROOT / "operator/sealcluster"
MAKERS = frozenset({"Remedy", "offer", "worded", "joined", "retried", "with_flag", "in_both_wordings"})
BEFORE_THE_READER = ("api/", "backup/", "bmc/", "core/", "engine/", "images/", "phases/", "pki/", "render/", "rules/", "ssh/", "status/")
"""In these packages, the field `remedy` of an error, a check or a problem may still have its data."""
ALLOWED = {
    # These have only one wording.
    "rules/kubeadm/kubeadm_conflicts.py: self.remedy",
    "rules/repair/image_drift.py: containerd.remedy",
    "rules/rollout/containerd.py: found.remedy",
    "status/causes.py: causes[0].symptom.remedy",
    "status/display.py: presence.remedy",
    # This only collects words.
    "core/safety/masking.py: entry.remedy",
    # These were written for the cluster's manager already.
    "rules/power/messages.py: filter(None, (failure.problem.message, failure.problem.remedy))",
    "status/health.py: first.remedy",
    "status/problems.py: problem.remedy",
    "status/problems.py: terminal[0].remedy",
    # These pass their request on to `offer`.
    "rules/etcd/data_loss.py: second",
    "rules/etcd/restore_checks.py: keep",
}


def may_have_data(node, names):
    """Return True if the expression may be one of these names, or the result of one."""
    match node:
        case ast.Name(id=name):
            return name in names
        case ast.Attribute(value=ast.Call(func=ast.Name(id="with_remedy"))):
            return False
        case ast.Attribute(attr=name):
            return f".{name}" in names
        case ast.Call(func=ast.Name(id="filter"), args=[_, inner]) | ast.Call(func=ast.Name() as inner) | ast.NamedExpr(value=inner):
            return may_have_data(inner, names)
        case ast.IfExp(body=first, orelse=second):
            return may_have_data(first, names) or may_have_data(second, names)
        case ast.BoolOp(values=parts) | ast.Tuple(elts=parts) | ast.List(elts=parts):
            return any(may_have_data(each, names) for each in parts)
    return False


class Scope:
    """What some nodes assign, return, and make plain text of."""

    def __init__(self, nodes):
        self.assigned, self.returned, self.as_text = [], [], []
        for node in nodes:
            match node:
                case ast.Assign(targets=[ast.Name() as target]) | ast.AnnAssign(target=target) | ast.NamedExpr(target=target):
                    self.assigned.append((ast.unparse(target), node.value))
                case ast.Return(value=value):
                    self.returned.append(value)
                case ast.FormattedValue(value=value):
                    self.as_text.append(value)
                case ast.BinOp(op=ast.Add(), left=first, right=second) | ast.AugAssign(op=ast.Add(), target=first, value=second):
                    self.as_text += [first, second]
                case ast.Call(func=ast.Attribute(attr="join" | "format"), args=parts):
                    self.as_text += parts

    def with_variables(self, names):
        """Return the names, and the variables that get one of them."""
        names = set(names)
        for name, value in self.assigned:
            if may_have_data(value, names):
                names.add(name)
        return names


class Module:
    """A file, with the names in it that may stand for a remedy with data."""

    def __init__(self, path, source):
        body = ast.parse(source).body
        body += [member for node in body if isinstance(node, ast.ClassDef) for member in node.body]
        self.path, self.names = path, {".remedy"} if path.startswith(BEFORE_THE_READER) else set()
        self.imported = {each.name for node in body if isinstance(node, ast.ImportFrom) for each in node.names}
        self.top = Scope(part for node in body if isinstance(node, ast.Assign) for part in ast.walk(node))
        self.functions = [(node.name, Scope(ast.walk(node))) for node in body if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)]

    def learn(self, shared):
        """Add the imported names, and the constants and functions that follow from them."""
        self.names = self.top.with_variables(self.names | (shared & self.imported))
        for name, scope in self.functions:
            names = scope.with_variables(self.names)
            if any(may_have_data(value, names) for value in scope.returned):
                self.names.add(name)

    def losses(self):
        for scope in (self.top, *(scope for _, scope in self.functions)):
            names = scope.with_variables(self.names)
            yield from (f"{self.path}: {ast.unparse(each)}" for each in scope.as_text if may_have_data(each, names))


def losses(sources):
    modules = [Module(path, source) for path, source in sources.items()]
    modules[0].names |= MAKERS
    count = 0
    while count < (count := sum(len(module.names) for module in modules)):
        shared = set().union(*(module.names for module in modules))
        for module in modules:
            module.learn(shared)
    return {loss for module in modules for loss in module.losses()}


@pytest.mark.parametrize(
    ("body", "is_lost"),
    [
        ("return f'wait, or {RETRY}'", True),
        ("return f'{error.remedy}; or wait'", True),
        ("way = worded('{}', RETRY); way += '; or wait'", True),
        ("return '; '.join(filter(None, (text, way_back())))", True),
        ("return 'wait, or ' + (RETRY if error else text)", True),
        ("return worded('wait, or {}', RETRY)", False),
        ("return f'wait, or {written_for(manager, RETRY)}'", False),
    ],
)
def test_a_loss_is_found(body, is_lost):
    terms = "RETRY = Remedy('annotate', 'run')\ndef way_back(): return RETRY"
    user = f"from terms import RETRY, way_back, worded\ndef remedy(error, text): {body}"
    assert bool(losses({"terms.py": terms, "rules/user.py": user})) is is_lost


def test_no_remedy_loses_its_data():
    """Extend a remedy with `worded` or `joined`. For a message, choose its wording with `written_for`, or `with_remedy` for a problem."""
    sources = {str(path.relative_to(PACKAGE)): path.read_text() for path in PACKAGE.rglob("*.py")}
    maker = sources.pop("api/remedies.py")
    found = losses({"api/remedies.py": maker, **{path: source for path, source in sources.items() if "remed" in source.lower()}})
    assert {loss for loss in found if not loss.startswith("api/remedies.py")} == ALLOWED
