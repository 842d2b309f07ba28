"""Keeps the user's own SSH keys out of clusters, unless the user has named them. Such a key usually opens much more than these hosts."""

from __future__ import annotations

import logging
from collections.abc import Iterator
from pathlib import Path

from sealcluster.api import SealCluster
from sealcluster.cli.input.credentials import default_keys
from sealcluster.cli.state import handover
from sealcluster.cli.state.records import Records
from sealcluster.core.records.sides import Texts
from sealcluster.core.state import StateRecord
from sealcluster.readers import user_text
from sealcluster.rules.self_managed.handover import refuse_unnamed_keys
from sealcluster.rules.self_managed.self_management import operator_entry
from sealcluster.ssh.user_config import settings_in, user_file

log = logging.getLogger(__name__)


def refuse_for_own_operator(records: Records, state: StateRecord | None, cluster: SealCluster, given: Texts) -> None:
    """Raises TerminalError if a cluster that is to manage itself would get such a key. `given`: the Secrets that the command brings.

    One that has had its operator holds its keys already, and must stay open to repairs. Only new keys count there.
    """
    if operator_entry(cluster.spec) is None or cluster.deleting:
        return
    if handover.is_inside(records.directory) or handover.leaves_keys(records.directory, state):
        refuse_unnamed_keys(cluster, given)
    else:
        refuse_personal_keys(cluster, {**records.texts(), **given})


def refuse_personal_keys(cluster: SealCluster, texts: Texts) -> None:
    """Raises TerminalError if an operator that gets these Secrets would get such a key."""
    refuse_unnamed_keys(cluster, texts, set(_keys_of_ssh()))


def _keys_of_ssh() -> Iterator[str]:
    """Yields the private keys that `ssh` finds by itself."""
    configured = (word for keyword, words in settings_in(user_file()) if keyword == "identityfile" for word in words)
    for path in (*default_keys(), *configured):
        try:
            yield user_text.read(Path(path.replace("%d", "~")).expanduser())
        except (OSError, ValueError, RuntimeError) as error:
            log.debug("passing over %s: %s", path, error)
