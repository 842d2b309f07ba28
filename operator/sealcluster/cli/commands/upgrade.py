"""`sealcluster upgrade`."""

from __future__ import annotations

from dataclasses import dataclass, replace
from pathlib import Path
from typing import Annotated, Any

import typer

from sealcluster.api import SealCluster
from sealcluster.api.conditions import Reason
from sealcluster.cli import errors
from sealcluster.cli.context import emit, make_context, show
from sealcluster.cli.errors import print_message
from sealcluster.cli.input.confirmation import answer
from sealcluster.cli.input.manifests import change_images
from sealcluster.cli.input.request import Request
from sealcluster.cli.managers.base import Manager
from sealcluster.cli.managers.choice import manager_and_request
from sealcluster.cli.options import (
    ClusterArgument,
    CommonOptions,
    Format,
    LoginOptions,
    ManagementOptions,
    OutputOptions,
    RegistryOptions,
    WaitOptions,
    given_options,
    refuse_options,
)
from sealcluster.cli.output import upgrade_table
from sealcluster.cli.reconcile import generation
from sealcluster.cli.upgrade_choice import Choice, Search
from sealcluster.core.errors import SealError, TerminalError, invalid_spec
from sealcluster.core.ports import Management, PullAuth
from sealcluster.core.releases import Source
from sealcluster.core.state import StateRecord
from sealcluster.read_only import ReadOnlyManagement
from sealcluster.rules import releases
from sealcluster.rules.releases import Wanted
from sealcluster.status.outcome import is_ready


def upgrade(
    ctx: typer.Context,
    registries: RegistryOptions,
    wait: WaitOptions,
    management: ManagementOptions,
    output: OutputOptions,
    common: CommonOptions,
    cluster: ClusterArgument = None,
    to: Annotated[
        str | None, typer.Option(metavar="VERSION", help="Minor version or release of Kubernetes (default: the present minor version).")
    ] = None,
    file: Annotated[
        Path | None, typer.Option("-f", "--file", metavar="FILE", help="Change the versions in this manifest, and apply nothing.")
    ] = None,
    check: Annotated[bool, typer.Option("--check", help="Only show the table. Exit with code 4 if there is an upgrade.")] = False,
    yes: Annotated[bool, typer.Option("-y", "--yes", help="Do not ask.")] = False,
) -> None:
    """Bring Kubernetes to its newest patch, and the recipes and built-in add-ons to those of this SealCluster.

    Shows what would change and the plan, then asks. If an earlier upgrade was interrupted, it finishes that one.
    """
    wanted = _wanted(to)
    if check or file is not None:
        refuse_options(f"{'--check' if check else '-f'} applies nothing", {**given_options(wait), "--yes": yes})
    if str(file) == "-" and not check:
        raise invalid_spec("reading -f: standard input cannot be changed", "name a file, or add --check")
    manager, request = manager_and_request(make_context(ctx, common), management, cluster, file, (LoginOptions(), registries))
    state = manager.with_records(_state)
    if request is None:
        applied = manager.cluster()
        request = Request(applied, registries=registries, based_on=generation(applied))
    work = _Upgrade(manager, request, state, output.format)
    choice = work.search(wanted) if file is not None else work.search_or_resume(wanted)
    if output.format is Format.TEXT:
        show(upgrade_table.lines(choice))
    if check or choice.error is not None or not choice.changes:
        work.report(choice)
        _end(manager.name, choice)
    elif file is not None:
        work.change_file(choice, file)
    else:
        work.apply(choice, wait, yes=yes)


def _wanted(text: str | None) -> Wanted | None:
    wanted = None if text is None else releases.typed_version(text.removeprefix("kubernetes:"))
    if text is not None and wanted is None:
        raise invalid_spec(f"reading --to: {text[:60]!a} is no version of Kubernetes", "write it as v1.37, or in full as v1.37.3")
    return wanted


async def _state(records: Management) -> StateRecord:
    return (await records.load_state())[0] or StateRecord("")


def _end(name: str, choice: Choice) -> None:
    """Ends a command that changes nothing, with a code that tells the result."""
    if choice.error is not None:
        raise choice.error
    if choice.changes:
        raise typer.Exit(errors.DIFFERENT)
    if unknown := [item.name for item in choice.items if item.unknown]:
        remedy = "check that the source has the files that the table names, and can be reached"
        raise TerminalError(f"upgrading {name}: {', '.join(unknown)} cannot be downloaded", reason=Reason.IMAGE_NOT_FOUND, remedy=remedy)
    print_message(f"found nothing to upgrade in {name}")


@dataclass(frozen=True)
class _Upgrade:
    """The steps of one command. `request` has the SealCluster as it is now."""

    manager: Manager
    request: Request
    state: StateRecord
    output: Format

    def search(self, to: Wanted | None) -> Choice:
        """Looks for newer releases."""
        spec = self.request.cluster.spec
        search = Search(self.manager.context, self.manager.settings(self.request.registries), spec, self.state, to)
        search.refuse_impossible()

        async def tags(records: Management) -> dict[str, str] | SealError:
            readable = ReadOnlyManagement(records, self.request.referenced)
            names = [str(secret.name) for secret in spec.pull_secret_refs]
            return await search.tags(readable, await readable.pull_auth(names) if names else PullAuth())

        return search.choose(self.manager.with_records(tags) if search.registry_root() else None)

    def search_or_resume(self, to: Wanted | None) -> Choice:
        """Returns the change that is under way, or else looks for a new one."""
        spec, status = self.request.cluster.spec, self.manager.status().status
        unfinished = Choice(releases.items_under_way(spec, self.state), Source(""), resumes=True)
        if releases.is_under_way(spec, self.state, status):
            self._refuse_other_target(to)
            return unfinished
        choice = self.search(to)
        has_work_left = not is_ready(status) and status.plan is not None and status.plan.total > 0
        return unfinished if has_work_left and not choice.changes and choice.error is None else choice

    def _refuse_other_target(self, to: Wanted | None) -> None:
        root = releases.root_entry(self.request.cluster.spec)
        version = releases.version_in(root.ref) if root is not None else ""
        if to is not None and not to.is_met_by(version):
            raise TerminalError(
                f"reading --to: the hosts of {self.manager.name} are still being updated{f' for {version}' if version else ''}",
                reason=Reason.UPGRADE_NOT_SUPPORTED,
                remedy="finish that first, with the same command without --to",
            )

    def report(self, choice: Choice, **more: Any) -> None:
        """Prints the result for scripts, if one is asked for."""
        if self.output is not Format.TEXT:
            emit(upgrade_table.document(self.manager.name, choice) | more, self.output)

    def change_file(self, choice: Choice, file: Path) -> None:
        """Writes the new versions into the user's manifest."""
        change_images(file, releases.edits(self.request.cluster.spec, choice.items, choice.source))
        self.report(choice, file=str(file))
        print_message(f"changed {file} and applied nothing; to see what it would do: sealcluster plan -f {file}")

    def apply(self, choice: Choice, wait: WaitOptions, *, yes: bool) -> None:
        """Shows the plan, asks, and has the manager carry it out."""
        cluster, name = self.request.cluster, self.manager.name
        changes = {} if choice.resumes else releases.edits(cluster.spec, choice.items, choice.source)
        request = replace(self.request, cluster=releases.edited(cluster, changes))
        if changes:
            _refuse_file_owner(cluster)
        self.manager.require_changeable("upgrading")
        plan = self.manager.plan(request, request.login, request.registries)
        self.report(choice, plan=plan.document)
        if self.output is Format.TEXT:
            show(["", *plan.lines])
        if plan.blocked and not choice.resumes:
            print_message(f"upgrading {name}: the plan has problems, so nothing was changed")
            raise typer.Exit(errors.BLOCKED)
        if not yes and answer("Upgrade? [y/N]") not in ("y", "yes"):
            raise invalid_spec(f"upgrading {name}: not confirmed, so nothing was changed", "answer y, or pass --yes")
        if changes:
            print_message("note: if you keep the manifest in a file, bring that up to date afterwards: sealcluster upgrade -f FILE")
        self.manager.upgrade(request, wait)


def _refuse_file_owner(cluster: SealCluster) -> None:
    if tool := releases.written_by(cluster):
        remedy = "change its source instead; for a manifest, run the same command with -f FILE"
        raise invalid_spec(f"upgrading {cluster.name}: {tool} writes this SealCluster, and would undo the change", remedy)
