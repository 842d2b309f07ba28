"""`sealcluster rotate-authorities`."""

from __future__ import annotations

from typing import Annotated

import typer

from sealcluster.api import RETIRE_AUTHORITIES_ANNOTATION, ROTATE_ALL_KEYS_ANNOTATION, ROTATE_AUTHORITIES_ANNOTATION
from sealcluster.cli.context import Context
from sealcluster.cli.input.confirmation import confirm
from sealcluster.cli.managers.base import Wish
from sealcluster.cli.managers.choice import manager_of
from sealcluster.cli.options import ClusterArgument, ManagementOptions, WaitOptions
from sealcluster.core.requests import UNLESS_RUNNING

REFUSED = "API servers will refuse every kubeconfig that was copied before its CAs were rotated, and after --all-keys every older token"
TOKENS_REFUSED = (
    "API servers will refuse every kubeconfig and every token from before the rotation, also in pods that read theirs only once"
)


def rotate_authorities(
    wait: WaitOptions,
    management: ManagementOptions,
    context: Context,
    cluster: ClusterArgument = None,
    retire: Annotated[
        bool, typer.Option("--retire", help="Stop accepting the old CAs as soon as every host has new certificates.")
    ] = False,
    all_keys: Annotated[
        bool, typer.Option("--all-keys", help="Replace every other key too, as after a leak. Old tokens end with the old CAs.")
    ] = False,
    yes: Annotated[bool, typer.Option("-y", "--yes", help="Do not ask for confirmation.")] = False,
) -> None:
    """Rotate the cluster's CAs, or all its keys after a leak.

    The old ones stay accepted, so that people and tools can get the new kubeconfig. To end that, run the command again with --retire.
    """
    manager = manager_of(context, management, cluster)
    manager.cluster()
    # Only the state record tells whether a replacement is under way: annotations may be missing, or older than it.
    value = context.timestamp() + UNLESS_RUNNING
    annotations = {ROTATE_ALL_KEYS_ANNOTATION if all_keys else ROTATE_AUTHORITIES_ANNOTATION: value}
    what = "keys" if all_keys else "CAs"
    if retire:
        confirm(f"retire the old {what} of", manager.name, TOKENS_REFUSED if all_keys else REFUSED, yes=yes)
        annotations[RETIRE_AUTHORITIES_ANNOTATION] = value
    manager.request(Wish("rotate-authorities", annotations, f"rotate the {what} of {{}}"), wait)
