"""Go's semantics for template values: truth, comparison and printing.

`None` represents both a missing key and nil, because Go prints both as `<no value>`.
"""

from collections.abc import Mapping

Value = object  # str, int, bool, None, or a list or mapping of these; other types raise a ValueProblem

NO_VALUE = "<no value>"


class ValueProblem(ValueError):
    """An operation does not accept the value. The evaluator adds file and line."""


def kind(value: Value) -> str:
    """Return the name of a value's type, for messages."""
    for kinds, word in (
        (type(None), "nil"),
        (bool, "bool"),
        (int, "int"),
        (str, "string"),
        (list | tuple, "list"),
        (Mapping, "map"),
    ):
        if isinstance(value, kinds):
            return word
    raise ValueProblem(f"unsupported type {type(value).__name__} in the data")


def truth(value: Value) -> bool:
    """Return whether `if` treats the value as true. This is also the opposite of sprig's `empty`."""
    kind(value)
    return bool(value)


def equal(left: Value, right: Value) -> bool:
    """Compare like Go's `eq`. Values of different types cannot be compared, except that nil only equals nil."""
    kinds = kind(left), kind(right)
    if kinds[0] != kinds[1]:
        if "nil" in kinds:
            return False
        raise ValueProblem(f"incompatible types for comparison: {kinds[0]} and {kinds[1]}")
    if kinds[0] in ("list", "map"):
        raise ValueProblem(f"a {kinds[0]} cannot be compared")
    return left == right


def less(left: Value, right: Value) -> bool:
    """Compare like Go's `lt`."""
    kinds = kind(left), kind(right)
    if kinds[0] != kinds[1]:
        raise ValueProblem(f"incompatible types for comparison: {kinds[0]} and {kinds[1]}")
    if isinstance(left, str) and isinstance(right, str):
        return left < right
    if kinds[0] == "int" and isinstance(left, int) and isinstance(right, int):
        return left < right
    raise ValueProblem(f"a {kinds[0]} has no order")


def display(value: Value, depth: int = 0) -> str:
    """Format like Go's `%v`. nil is `<nil>`, also inside lists and maps."""
    if depth > 8:
        raise ValueProblem("value nested deeper than 8 levels")
    if value is None:
        return "<nil>"
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, str | int):
        return str(value)
    if isinstance(value, list | tuple):
        return "[" + " ".join(display(item, depth + 1) for item in value) + "]"
    if isinstance(value, Mapping):
        items = sorted(value.items(), key=lambda item: str(item[0]))
        return "map[" + " ".join(f"{key}:{display(item, depth + 1)}" for key, item in items) + "]"
    raise ValueProblem(f"unsupported type {type(value).__name__} in the data")


def quote(text: str) -> str:
    """Quote like Go's `%q`."""
    return '"' + "".join(_quoted_char(char) for char in text) + '"'


ESCAPES = {
    "a": "\a",
    "b": "\b",
    "f": "\f",
    "n": "\n",
    "r": "\r",
    "t": "\t",
    "v": "\v",
    "\\": "\\",
    '"': '"',
}
"""What a character after a backslash means in a Go string."""
_QUOTED = {char: f"\\{letter}" for letter, char in ESCAPES.items()}


def _quoted_char(char: str) -> str:
    if char in _QUOTED:
        return _QUOTED[char]
    if char.isprintable():
        return char
    code = ord(char)
    if code < 0x80:
        return f"\\x{code:02x}"
    return f"\\u{code:04x}" if code < 0x10000 else f"\\U{code:08x}"
