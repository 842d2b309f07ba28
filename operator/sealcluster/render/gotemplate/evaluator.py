"""Evaluates a parsed template and produces its output."""

from collections.abc import Mapping

from sealcluster.render.gotemplate.budget import Budget, TemplateError
from sealcluster.render.gotemplate.functions import FUNCTIONS, Signature
from sealcluster.render.gotemplate.nodes import (
    Choice,
    Constant,
    Function,
    Jump,
    Node,
    Operand,
    Pipe,
    Range,
)
from sealcluster.render.gotemplate.values import NO_VALUE, Value, ValueProblem, display, kind, truth

_ABSENT = object()
"""Marks that there is no value from the previous command of a pipeline. nil would be a value."""


class Evaluator:
    """Renders one template once."""

    def __init__(self, name: str, data: Mapping[str, Value], budget: Budget) -> None:
        self._name = name
        self._budget = budget
        self._line = 1
        self._out: list[str] = []
        self._values: dict[str, list[Value]] = {"$": [data]}
        self._scope: list[str] = []
        self._data = data

    def render(self, nodes: tuple[Node, ...]) -> str:
        """Return the output of the nodes."""
        try:
            self._walk(nodes, self._data)
        except ValueProblem as problem:
            raise TemplateError(self._name, self._line, str(problem)) from None
        except UnicodeError:
            raise TemplateError(self._name, self._line, "the text is not valid Unicode") from None
        return "".join(self._out)

    def _walk(self, nodes: tuple[Node, ...], dot: Value) -> str:
        """Output the nodes. Returns "break" or "continue" if one of them was reached."""
        for node in nodes:
            self._budget.step()
            jump = ""
            if isinstance(node, str):
                self._print(node)
            elif isinstance(node, Pipe):
                value = self._pipe(node, dot)
                if not node.declares:
                    self._print(NO_VALUE if value is None else display(value))
            elif isinstance(node, Choice):
                jump = self._choice(node, dot)
            elif isinstance(node, Range):
                self._range(node, dot)
            elif isinstance(node, Jump):
                return node.kind
            if jump:
                return jump
        return ""

    def _print(self, text: str) -> None:
        self._budget.emit(len(text))
        self._out.append(text)

    def _leave(self, mark: int) -> None:
        while len(self._scope) > mark:
            self._values[self._scope.pop()].pop()

    def _choice(self, node: Choice, dot: Value) -> str:
        mark = len(self._scope)
        body, inner = node.otherwise, dot
        for pipe, arm in node.branches:
            value = self._pipe(pipe, dot)
            if truth(value):
                body, inner = arm, value if node.kind == "with" else dot
                break
        jump = self._walk(body, inner)
        self._leave(mark)
        return jump

    def _range(self, node: Range, dot: Value) -> None:
        outer = len(self._scope)
        values = self._pipe(node.pipe, dot)  # as in Go, the else part sees the whole list
        items = self._items(values)
        for index, item in items:
            mark = len(self._scope)
            self._budget.step()
            self._bind(node.pipe, index, item)
            jump = self._walk(node.body, item)
            self._leave(mark)
            if jump == "break":
                break
        if not items:
            self._walk(node.otherwise, dot)
        self._leave(outer)

    def _bind(self, pipe: Pipe, index: Value, item: Value) -> None:
        pairs = zip(pipe.declares, (index, item) if len(pipe.declares) > 1 else (item,), strict=True)
        for name, value in pairs if pipe.declares else ():
            self._set(name, value, pipe.assigns)

    def _set(self, name: str, value: Value, assigns: bool) -> None:
        if assigns:
            self._variable(name)[-1] = value
        else:
            self._values.setdefault(name, []).append(value)
            self._scope.append(name)

    def _variable(self, name: str) -> list[Value]:
        values = self._values.get(name)
        if not values:  # declared in an argument that `and` or `or` did not evaluate
            raise ValueProblem(f"undefined variable {name[:40]!a}")
        return values

    def _items(self, values: Value) -> list[tuple[Value, Value]]:
        if isinstance(values, list | tuple):
            self._budget.spend(len(values))
            return list(enumerate(values))
        if isinstance(values, Mapping):
            self._budget.spend(len(values))
            return sorted(values.items(), key=lambda item: str(item[0]))
        if values is None:
            return []
        if type(values) is int:
            raise ValueProblem("range can't iterate over a int: counting with range is not supported")
        raise ValueProblem(f"range can't iterate over a {kind(values)}")

    def _pipe(self, pipe: Pipe, dot: Value) -> Value:
        self._line = pipe.line
        value: Value = _ABSENT
        for command in pipe.commands:
            value = self._command(command, dot, value)
        for name in pipe.declares:
            self._set(name, value, pipe.assigns)
        self._line = pipe.line
        return value

    def _command(self, command: tuple[Operand, ...], dot: Value, piped: Value) -> Value:
        self._budget.step()
        head = command[0]
        if isinstance(head, Function):
            return self._call(head.name, command[1:], dot, piped)
        if len(command) > 1 or piped is not _ABSENT:
            raise ValueProblem("can't give an argument to a non-function")
        if head == Constant(None):
            raise ValueProblem("nil is not a command")
        return self._operand(head, dot)

    def _operand(self, operand: Operand, dot: Value) -> Value:
        if isinstance(operand, Constant):
            return operand.value
        if isinstance(operand, Function):
            return self._call(operand.name, (), dot, _ABSENT)
        value = dot
        if isinstance(operand.of, str):
            value = self._variable(operand.of)[-1]
        elif operand.of is not None:
            line = self._line
            value = self._pipe(operand.of, dot)
            self._line = line
        return self._path(value, operand.path)

    def _path(self, value: Value, path: tuple[str, ...]) -> Value:
        for name in path:
            self._budget.step()
            if value is None:
                return None
            if not isinstance(value, Mapping):
                raise ValueProblem(f"can't evaluate field {name[:40]!a} in a {kind(value)}")
            value = value.get(name)
        kind(value)
        return value

    def _call(self, name: str, operands: tuple[Operand, ...], dot: Value, piped: Value) -> Value:
        signature = FUNCTIONS[name]
        count = len(operands) + (piped is not _ABSENT)
        if count < len(signature.takes) or (count > len(signature.takes) and not signature.rest):
            raise ValueProblem(f"wrong number of arguments for {name}: got {count}, wants {len(signature.takes)}")
        if name in ("and", "or"):
            return self._decide(name == "or", operands, dot, piped)
        values = [self._operand(operand, dot) for operand in operands]
        values += [] if piped is _ABSENT else [piped]
        for position, value in enumerate(values):
            self._check(name, signature, position, value)
        try:
            result = signature.call(self._budget, *values)
        except ValueProblem as problem:
            raise ValueProblem(f"calling {name}: {problem}") from None
        if isinstance(result, str):
            self._budget.spend(len(result))
        return result

    def _decide(self, until: bool, operands: tuple[Operand, ...], dot: Value, piped: Value) -> Value:
        value: Value = None
        for operand in operands:
            value = self._operand(operand, dot)
            if truth(value) is until:
                return value
        return value if piped is _ABSENT else piped

    def _check(self, name: str, signature: Signature, position: int, value: Value) -> None:
        wanted = signature.takes[position] if position < len(signature.takes) else signature.rest
        actual = kind(value)
        if isinstance(value, str):
            self._budget.spend(len(value))
        if wanted not in ("any", actual):
            remedy = " (a missing key? use default)" if value is None else ""
            raise ValueProblem(f"argument {position + 1} of {name} must be a {wanted}, not {actual}{remedy}")
