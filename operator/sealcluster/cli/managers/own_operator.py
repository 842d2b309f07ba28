"""The operator inside a cluster as its manager. Changes go to that operator; everything else works with a copy of its records."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import aclosing
from dataclasses import replace
from typing import TypeGuard

import typer

from sealcluster.api import RETIRE_AUTHORITIES_ANNOTATION, SNAPSHOT_ANNOTATION, SealCluster, SealClusterSpec
from sealcluster.api.built_in import OPERATOR
from sealcluster.api.remedies import on_command_line
from sealcluster.cli.context import Context
from sealcluster.cli.errors import print_message
from sealcluster.cli.input.own_operator import refuse_other_version
from sealcluster.cli.input.request import Request
from sealcluster.cli.managers.base import SNAPSHOTS_WITHIN, Look, Wish
from sealcluster.cli.managers.local import LocalManager
from sealcluster.cli.managers.operator import nobody, readings, retry_annotation
from sealcluster.cli.options import Format, LoginOptions, RegistryOptions, WaitOptions
from sealcluster.cli.output.status_tree import StatusView
from sealcluster.cli.reconcile import check_lost_hosts, check_request, request_for_operator
from sealcluster.cli.self_managed import access, changes, transfer
from sealcluster.cli.state import cluster_lock, handover
from sealcluster.cli.state.records import Records
from sealcluster.core.errors import SealError
from sealcluster.core.records.presence import Operator, Presence, absent
from sealcluster.core.requests import ROTATIONS
from sealcluster.engine import Report
from sealcluster.rules.etcd.rebuild import names_backup
from sealcluster.rules.records.running_spec import accepted_spec
from sealcluster.rules.self_managed.self_management import refuse_older_operator, refuse_unasked_removal, replaces_operator
from sealcluster.status.builder import status_of


class OwnOperator(LocalManager):
    """A self-managed cluster, or one whose handover to its operator was interrupted."""

    def __init__(self, context: Context, records: Records) -> None:
        super().__init__(context, records)
        self._operator = access.remote_operator(context, records)
        self._reading = access.refresh(context, records) if handover.is_inside(records.directory) else None

    def presence(self) -> Presence:
        if self._reading is None:
            return absent("its handover was interrupted", f"finish it: sealcluster retry {self.name}")
        return access.presence_in(self.name, self._reading)

    def status(self) -> StatusView:
        if _is_operators(self._reading):
            return replace(self._reading, note="it manages itself")
        return super().status()

    def watch(self, draw: Callable[[StatusView], None]) -> None:
        async def work() -> None:
            last = self.records.status()
            async with access.own_cluster(self.context, self.records) as own, aclosing(readings(own)) as found:
                async for self._reading in found:
                    if _is_operators(self._reading):
                        draw(self._reading)
                    else:
                        last = status_of(await own.observe(), last)
                        draw(self._view(last))

        self.context.environment.run(work())

    def require_changeable(self, doing: str) -> None:
        """Raises nothing: changes go to the operator."""

    def apply(
        self,
        command: str,
        request: Request,
        wait: WaitOptions,
        output: Format,
        stored: Callable[[], None] = lambda: None,
        data: Sequence[str] = (),
    ) -> None:
        # A request that is refused must leave the cluster with its operator.
        if request.based_on is not None and self._changes_more_than_pause(request.cluster.spec):
            self.require_own_spec("changing", "edit the file, which `sealcluster apply -f FILE` also takes")
        request = check_request(self.context, self.records, self.cluster(), request, wait)
        if command in ("run", "upgrade"):  # these change the present SealCluster, and ask about no host
            refuse_unasked_removal(self.name, self._in_force(), request.cluster.spec)
        if not self._is_left_to_operator(command, request.cluster):
            super().apply(command, request, wait, output, stored, data)
            return
        if request.registries != RegistryOptions() and request.cluster.spec.image(OPERATOR) == self.cluster().spec.image(OPERATOR):
            print_message("note: the options for registries apply to this workstation; the operator has its own in the values of its entry")
        request = request_for_operator(self.context, self.records, request, data)
        asked = changes.change(self.context, self.records, request, wait, stored)
        raise typer.Exit(self._operator.follow(asked, wait.timeout_seconds, output))

    def _changes_more_than_pause(self, spec: SealClusterSpec) -> bool:
        """Returns True if this spec differs from the present one in a field that belongs into a file. A pause does not."""
        present = self.cluster().spec
        return spec.model_copy(update={"paused": present.paused}) != present

    def retry(self, login: LoginOptions, registries: RegistryOptions, wait: WaitOptions, output: Format, data: Sequence[str]) -> None:
        """Takes the cluster back for the confirmation of a rebuild, because its operator was lost with the control plane."""
        if isinstance(self._reading, StatusView) or not names_backup(wait.lost_hosts.values()):
            super().retry(login, registries, wait, output, data)
            return
        with cluster_lock.hold(self.records.directory, "retry"):
            transfer.take_back(self.context, self.records)
        print_message(f"the command line manages {self.name} until its control plane is rebuilt")
        LocalManager(self.context, self.records).retry(login, registries, wait, output, data)

    def request(self, wish: Wish, wait: WaitOptions) -> None:
        """Asks the operator. After a rotation, renews the backup in the state directory, which the new keys may no longer open."""
        code = self._ask(wish, wait)
        if wish.annotations.keys() & {*ROTATIONS, RETIRE_AUTHORITIES_ANNOTATION}:
            try:
                self._keep_backup(wish.command)
            except SealError as error:
                remedy = f"store one later: sealcluster snapshots {self.name} --take"
                print_message(f"warning: the state directory has no backup with the new keys: {error.message}", remedy)
        raise typer.Exit(code)

    def _keep_backup(self, command: str) -> Report:
        """Stores the newest snapshot as a backup in the state directory."""

        async def work() -> Report:
            async with access.own_cluster(self.context, self.records) as own:
                return await own.keep_backup()

        with cluster_lock.hold(self.records.directory, command), self.context.spinner("storing a backup in the state directory"):
            return self.context.environment.run(work())

    def take_snapshots(self, output: Format, *, schedule: bool) -> Look | None:
        """Lets the operator take the snapshots, then keeps a backup in the state directory. The operator has set the timer already."""
        wish = Wish("snapshots", {SNAPSHOT_ANNOTATION: self.context.timestamp()}, "take snapshots of {}")
        code = self._ask(wish, WaitOptions(timeout=SNAPSHOTS_WITHIN))
        status, problems = self.records.status(), [("the new snapshots may be missing", "")] if code else []
        try:
            seen = status_of(self._keep_backup("snapshots"), status)
        except SealError as error:
            return Look(status, problems=[*problems, (error.message, on_command_line(error.remedy))])
        return Look(status.model_copy(update={"backup_copies": seen.backup_copies, "warnings": seen.warnings}), problems=problems)

    def _ask(self, wish: Wish, wait: WaitOptions) -> int:
        self._is_left_to_operator(wish.command, self.cluster())
        check_lost_hosts(self.context, self.records, self.cluster(), wait)
        asked = {**wish.annotations, **retry_annotation(self.context)}
        self._operator.annotate(asked, wait)
        return self._operator.follow(asked, wait.timeout_seconds, Format.TEXT)

    def _in_force(self) -> SealClusterSpec:
        """Returns the spec that the operator has last accepted. The SealCluster may have a newer one."""
        return accepted_spec(self.state()) or self.cluster().spec

    def _is_left_to_operator(self, command: str, desired: SealCluster) -> bool:
        """Returns True if the operator does the work. First finishes a handover that was interrupted. Raises TerminalError if there is none.

        For another version of the operator, the cluster is taken back: only this package can assemble its image.
        """
        # Only a command that states a spec can ask for another operator. The SealCluster itself may name one that was refused.
        before = self._in_force() if command in ("run", "apply", "edit") else self.cluster().spec
        if replaces_operator(before, desired.spec):
            refuse_older_operator(self.name, before, desired.spec)
            refuse_other_version(desired.spec)
            with cluster_lock.hold(self.records.directory, command):
                transfer.take_back(self.context, self.records)
            print_message(f"the command line manages {self.name} until its operator is updated")
            return False
        if self._reading is None:
            with cluster_lock.hold(self.records.directory, command):
                transfer.hand_over(self.context, self.records)
        elif self.presence().is_gone:
            raise nobody(f"changing {self.name}", self.presence())
        return True


def _is_operators(reading: StatusView | SealError | None) -> TypeGuard[StatusView]:
    """Returns True for a status behind which an operator stands."""
    return isinstance(reading, StatusView) and reading.presence.operator is Operator.PRESENT
