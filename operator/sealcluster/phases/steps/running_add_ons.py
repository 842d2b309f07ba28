"""Repair an add-on as it runs, while the change that the spec asks for waits or fails."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from sealcluster.api.conditions import Reason
from sealcluster.core.errors import JobFailed, TerminalError, TransientError
from sealcluster.core.objects import short_list
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context
from sealcluster.phases.steps.add_ons import AddOnChange
from sealcluster.rules.add_ons.running_version import lost_objects


async def restore(context: Context, view: ClusterView, name: str) -> None:
    """Create the add-on's deleted objects again. Raises TerminalError for those whose manifests the cluster does not have."""
    if lost := await AddOnChange(context, view, name).restore():
        raise TerminalError(
            f"the add-on {name} has lost {short_list([str(key) for key in lost])}, which only applying it brings back",
            reason=Reason.ADD_ON_UNHEALTHY,
            remedy=f"let its change go on, as the rest of the status says, or undo the edit of {name} in spec.images",
        )


@asynccontextmanager
async def restoring_on_failure(context: Context, view: ClusterView, name: str) -> AsyncIterator[None]:
    """Create the add-on's deleted objects again if the block fails to change it.

    The change comes first, because a person may have deleted an object whose immutable field was in its way.
    """
    try:
        yield
    except (TerminalError, JobFailed):
        entry = view.spec.image(name)
        if entry is not None and lost_objects(view, entry):
            try:
                await AddOnChange(context, view, name).restore()
            except (TerminalError, TransientError) as error:  # the failure of the change is the one to report
                context.progress(f"not restored: {error.message}")
        raise
