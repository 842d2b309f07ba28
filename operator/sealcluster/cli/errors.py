"""Turns errors into messages and exit codes: one line that says what failed, one with the remedy, never a traceback."""

from __future__ import annotations

import errno
import logging
from collections.abc import Sequence
from typing import Any

import typer
import typer.core
from typer.exceptions import TyperException

from sealcluster.api import InvalidSealCluster
from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import Remedy, on_command_line
from sealcluster.cli import habits, log_files
from sealcluster.cli.output.terminal import echo
from sealcluster.core.errors import SealError, TerminalError
from sealcluster.core.safety.masking import current_mask, own_mask
from sealcluster.core.safety.redact import escaped

log = logging.getLogger("sealcluster.cli")

# Exit codes, documented in docs/cli.md
FAILED = 1
"""A possibly temporary error: try again."""
INVALID = 2
"""The request is invalid. Nothing was changed."""
BLOCKED = 3
"""The user must fix something. The message says what."""
DIFFERENT = 4
"""With --exit-code: the plan is not empty, or the cluster is not Ready yet. With `upgrade --check`: there is an upgrade."""
INTERNAL = 70
"""A bug in SealCluster. The log has the traceback."""
INTERRUPTED = 130
"""Stopped by the user. The same command resumes."""

_INVALID_REQUEST = frozenset({Reason.INVALID_SPEC, Reason.DUPLICATE_ADDRESS, Reason.IMMUTABLE_FIELD, Reason.UPGRADE_NOT_SUPPORTED})
"""Reasons that concern the request, not hosts or registries."""


def exit_code(error: SealError) -> int:
    """Returns the exit code for an error that ended a command."""
    if not isinstance(error, TerminalError):
        return FAILED
    return INVALID if error.reason in _INVALID_REQUEST else BLOCKED


class ErrorHandlingGroup(typer.core.TyperGroup):
    """The root command: runs a subcommand and reports the error that stopped it."""

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Explains an option before the subcommand, where kubectl would take it."""
        first = args[0].partition("=")[0] if args else ""
        known = {word for option in self.get_params(ctx) for word in option.opts}
        if first.startswith("-") and first not in (*known, "--") and not ctx.resilient_parsing:
            ctx.fail(f"There is no option {escaped(first)} here: put options after the command. For the version, pass --version.")
        return super().parse_args(ctx, args)

    def resolve_command(self, ctx: Any, args: list[str]) -> Any:
        """Finds the subcommand. For one of sealos or kubectl, says what to type instead."""
        if args and args[0] in habits.COMMANDS and args[0] not in self.commands and not ctx.resilient_parsing:
            ctx.fail(f"There is no command {args[0]}: {habits.COMMANDS[args[0]]}.")
        return super().resolve_command(ctx, args)

    def invoke(self, ctx: Any) -> Any:
        """Runs the subcommand with a mask for all secrets that it reads."""
        with own_mask():
            return self._invoke_and_report(ctx)

    def _invoke_and_report(self, ctx: Any) -> Any:
        """Runs the subcommand. Raises only what typer itself turns into an exit code."""
        try:
            return super().invoke(ctx)
        except SealError as error:
            log.error("%s", error.message, extra={"host": error.host, "reason": error.reason})
            print_message(error.message, error.remedy)
            raise typer.Exit(exit_code(error)) from error
        except InvalidSealCluster as error:
            for item in error.errors:
                print_message(str(item))
            raise typer.Exit(INVALID) from error
        except KeyboardInterrupt:
            print_message("interrupted")
            raise typer.Exit(INTERRUPTED) from None
        except OSError as error:
            if error.errno == errno.EPIPE:
                raise
            print_message(f"{error.strerror or error}{f': {error.filename}' if error.filename else ''}")
            raise typer.Exit(FAILED) from error
        except TyperException as error:  # a usage error, which typer reports, may quote an argument
            error.message = escaped(error.message)
            raise
        except Exception as error:
            if type(error).__module__.startswith(("click", "typer")):  # Exit and Abort: typer reports them
                raise
            raise _internal_error(error) from error


def _internal_error(error: Exception) -> typer.Exit:
    log.error("internal error", exc_info=error)
    file = log_files.written_file()
    remedy = f"report this bug with the traceback in {file}" if file else "run the command again with -v to see the traceback"
    print_message(f"internal error: {type(error).__name__}: {error}", remedy)
    return typer.Exit(INTERNAL)


def print_message(text: str, remedy: str | Remedy = "", output: Sequence[str] = ()) -> None:
    """Prints a message to standard error, without secrets. The `output` of a failed step and the remedy follow it."""
    mask = current_mask()
    echo(f"sealcluster: {mask(text)}", err=True)
    for line in output:
        echo(f"    {mask(line)}", err=True)
    if remedy:
        echo(f"  remedy: {mask(on_command_line(remedy))}", err=True)
