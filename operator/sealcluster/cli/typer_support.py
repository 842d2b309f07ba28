"""Adapts typer: dataclasses become groups of options, and help texts show no Python types."""

from __future__ import annotations

import inspect
import os
import shlex
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import MISSING, Field, fields, is_dataclass
from typing import Any, get_type_hints

import typer.core
from typer.exceptions import TyperException

from sealcluster.cli import habits
from sealcluster.cli.context import TYPED, Context, make_context
from sealcluster.cli.errors import print_message
from sealcluster.cli.input.parsers import comma_separated
from sealcluster.cli.options import ClusterArgument, ClusterInPlaceOfArgument, CommonOptions
from sealcluster.core.errors import invalid_spec

FOREIGN_COMMAND = "-- COMMAND"
"""The name of an argument whose words are a command for another shell. Only the first of them must not be empty."""


def flatten_options(function: Callable[..., None]) -> Callable[..., None]:
    """Returns a command for typer, in which each parameter that is a dataclass is replaced by its fields.

    The function's own options come first in the help text, shared ones after them.
    The parameter `context` stands for `CommonOptions`, and gets the `Context` that is made from them.
    The argument `cluster` can also be given as an option, so that `-c` works with every command.
    """
    hints = get_type_hints(function, include_extras=True)
    own: list[inspect.Parameter] = []
    shared: list[inspect.Parameter] = []
    groups: dict[str, Any] = {}
    has_context = hints.get("context") is Context
    if has_context:
        hints["context"] = CommonOptions
        own.append(inspect.Parameter("ctx", inspect.Parameter.KEYWORD_ONLY, annotation=typer.Context))
    for name, parameter in inspect.signature(function).parameters.items():
        kind = hints[name]
        if isinstance(kind, type) and is_dataclass(kind):
            groups[name] = kind
            field_hints = get_type_hints(kind, include_extras=True)
            shared += [_parameter(field, field_hints[field.name]) for field in fields(kind)]
        else:
            own.append(parameter.replace(annotation=kind, kind=inspect.Parameter.KEYWORD_ONLY))
    has_cluster_argument = hints.get("cluster") == ClusterArgument
    if has_cluster_argument:
        own.append(inspect.Parameter("cluster_option", inspect.Parameter.KEYWORD_ONLY, default=None, annotation=ClusterInPlaceOfArgument))
    parameters = [*own, *shared]

    def command(**values: Any) -> None:
        grouped = {}
        for name, kind in groups.items():
            grouped[name] = kind(**{field.name: values.pop(field.name) for field in fields(kind)})
        if has_context:
            grouped["context"] = make_context(values.pop("ctx"), grouped["context"])
        if has_cluster_argument:
            values["cluster"] = _named_cluster(values["cluster"], values.pop("cluster_option"))
        function(**values, **grouped)

    command.__name__, command.__doc__, command.__module__ = function.__name__, function.__doc__, function.__module__
    command.__annotations__ = {p.name: p.annotation for p in parameters}
    command.__signature__ = inspect.Signature(parameters)  # type: ignore[attr-defined]  # inspect reads it, typeshed does not know it
    return command


def _named_cluster(argument: str | None, option: str | None) -> str | None:
    """Returns the cluster that the argument or the option names. Raises TerminalError if they differ."""
    if argument is None:
        return option
    if option not in (None, argument):
        raise invalid_spec(f"reading --cluster: it names {option}, but the argument names {argument}", "pass only one of them")
    return argument


def _parameter(field: Field[Any], annotation: Any) -> inspect.Parameter:
    default = inspect.Parameter.empty if field.default is MISSING else field.default
    return inspect.Parameter(field.name, inspect.Parameter.KEYWORD_ONLY, default=default, annotation=annotation)


class Command(typer.core.TyperCommand):
    """A command whose help text names arguments as the usage line does, without types."""

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Refuses empty values, says what to type instead of an option of sealos, and warns of a value that a later one replaces."""
        if ctx.resilient_parsing:
            return super().parse_args(ctx, args)
        ctx.meta[TYPED] = (self.name, *args)
        try:
            values, strays, given = self.make_parser(ctx).parse_args(list(args))
        except TyperException as error:
            option = getattr(error, "option_name", "")
            if instead := habits.for_option(self.name or "", option):
                ctx.fail(f"There is no option {option}: {instead}.")
            raise
        if "help" not in values:
            _refuse_empty(self.get_params(ctx), values, args)
            self._refuse_habits(ctx, values, strays)
        for parameter, times in Counter[Any](given).items():
            if times > 1 and not (parameter.multiple or parameter.count or parameter.is_flag):
                print_message(f"warning: {parameter.opts[-1]} is given {times} times, and only the last one counts")
        return super().parse_args(ctx, args)

    def _refuse_habits(self, ctx: Any, values: Mapping[str, Any], strays: Sequence[str]) -> None:
        """Ends the command with a hint for a value that people guess, and for a file that is named without its option."""
        images = values.get("images")
        if instead := habits.for_images(self.name or "", images if isinstance(images, (list, tuple)) else ()):
            ctx.fail(f"{instead}.")
        cluster = values.get("cluster")
        is_file = isinstance(cluster, str) and cluster.endswith((".yaml", ".yml", ".json"))  # no cluster's name has a dot
        files = [str(cluster)] if is_file else strays
        for option in (parameter for parameter in self.get_params(ctx) if parameter.param_type_name == "option"):
            value = values.get(option.name or "")
            if instead := habits.for_value(option.opts[-1], value):
                ctx.fail(f"{option.opts[-1]}: {instead}.")
            if "-f" in option.opts and not getattr(option, "is_flag", False) and not value and files:
                ctx.fail(f"A file needs the option -f: sealcluster {self.name} -f {shlex.quote(files[0])}")
        if is_file:
            ctx.fail(f"{self.name} takes the name of a cluster, not its file: `sealcluster list` shows the names.")

    def collect_usage_pieces(self, ctx: Any) -> list[str]:
        """Returns the part of the usage line after the command's name."""
        return [self.options_metavar or "", *(_argument_name(p) for p in _arguments(self, ctx))]

    def format_options(self, ctx: Any, formatter: Any) -> None:
        """Writes two lists: arguments and options."""
        options = [p.get_help_record(ctx) for p in self.get_params(ctx) if p.param_type_name == "option"]
        arguments = [(_argument_name(p), p.help or "") for p in _arguments(self, ctx)]
        if arguments:
            with formatter.section("Arguments"):
                formatter.write_dl(arguments)
        with formatter.section("Options"):
            formatter.write_dl([record for record in options if record is not None])


def _refuse_empty(parameters: Sequence[Any], values: Mapping[str, Any], typed: Sequence[str]) -> None:
    """Raises TerminalError for a value of only spaces and commas. A script's unset variable must mean neither all hosts nor a default."""
    for parameter in parameters:
        value = values.get(parameter.name)
        texts = value if isinstance(value, (list, tuple)) else [value]
        if any(map(_is_empty, texts[:1] if parameter.metavar == FOREIGN_COMMAND else texts)):
            raise invalid_spec(f"reading {_typed_name(parameter, typed)}: it is empty", "give it a value; in a script, check the variable")
        # The variables of other tools keep the meaning that they have there.
        if value is None and str(parameter.envvar).startswith("SEALCLUSTER_") and _is_empty(os.environ.get(parameter.envvar)):
            raise invalid_spec(f"reading {parameter.envvar}: it is empty", "give it a value, or unset it to use the default")


def _is_empty(value: object) -> bool:
    return isinstance(value, str) and not comma_separated(value)


def _typed_name(parameter: Any, typed: Sequence[str]) -> str:
    """Returns the name of an argument, or that of an option in the spelling that the user chose."""
    if parameter.param_type_name == "argument":
        return str(parameter.metavar).strip("-[]. ")
    words = {word.partition("=")[0] for word in typed}
    return str(next((option for option in parameter.opts if option in words), parameter.opts[-1]))


def _arguments(command: typer.core.TyperCommand, ctx: Any) -> list[Any]:
    return [p for p in command.get_params(ctx) if p.param_type_name == "argument"]


def _argument_name(argument: Any) -> str:
    name = f"{argument.metavar}{'...' if argument.nargs != 1 else ''}"
    return name if argument.required else f"[{name}]"
