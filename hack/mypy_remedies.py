"""A plugin for mypy that rejects a `Remedy` where Python makes text of any object: in an f-string, `format`, `str` or a log.

The text would lack the wording for the command line, and the request that the remedy proposes.
"""

from mypy.plugin import Plugin
from mypy.types import Instance, UnionType, get_proper_type

REMEDY = "sealcluster.api.remedies.Remedy"
ADVICE = "A remedy loses its data as text: extend it with `worded` or `joined`, or choose its reader with `written_for`"


def may_be_remedy(kind):
    """Return True for the type `Remedy`, and for a union that has it."""
    kind = get_proper_type(kind)
    if isinstance(kind, UnionType):
        return any(map(may_be_remedy, kind.items))
    return isinstance(kind, Instance) and kind.type.fullname == REMEDY


def refuse_remedies(call):
    """Report a call that has a remedy among its arguments."""
    if any(may_be_remedy(kind) for kinds in call.arg_types for kind in kinds):
        call.api.fail(ADVICE, call.context)
    return call.default_return_type


class RemedyPlugin(Plugin):
    """Names the calls that make text. mypy reads an f-string as calls of `str.format`."""

    def get_function_hook(self, fullname):
        """Check `str`."""
        return refuse_remedies if fullname == "builtins.str" else None

    def get_method_hook(self, fullname):
        """Check `str.format` and the methods of a logger."""
        return refuse_remedies if fullname == "builtins.str.format" or fullname.startswith("logging.Logger.") else None


def plugin(_version):
    """Return the plugin's class, as mypy asks."""
    return RemedyPlugin
