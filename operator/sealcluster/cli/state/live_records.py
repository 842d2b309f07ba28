"""The records of all clusters in the state directory, as the live page reads them (`sealcluster.ui.clusters.Reader`). Connects to no host."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from sealcluster.cli.errors import cli_remedy, remedy_at_rest
from sealcluster.cli.state import cluster_lock, handover, private_files
from sealcluster.cli.state.records import Records, cluster_names, to_manifest
from sealcluster.core.errors import TerminalError
from sealcluster.core.evidence import Evidence
from sealcluster.status.conditions import moment
from sealcluster.ui.clusters import VisibleClusters
from sealcluster.ui.view import Cluster


class LiveRecords:
    """Reads files again only when they have changed."""

    def __init__(self, root: Path) -> None:
        self._root = root
        self._snapshot = VisibleClusters()
        self._specs: dict[str, tuple[str, Mapping[str, Any]]] = {}
        """By cluster: stamp of cluster.yaml, and its spec."""

    async def clusters(self) -> VisibleClusters:
        """All clusters of the command line."""
        names = cluster_names(self._root)
        self._snapshot = self._snapshot.updated([await asyncio.to_thread(self._read, name) for name in names])
        return self._snapshot

    async def evidence(self, cluster: Cluster) -> tuple[Evidence, ...]:
        """Failed steps."""
        return await Records(self._root, cluster.name).management.load_evidence()

    async def preflight(self, cluster: Cluster) -> str | None:
        """The last preflight report."""
        return await asyncio.to_thread(Records(self._root, cluster.name).preflight)

    def _read(self, name: str) -> Cluster:
        folder = self._root / name
        busy, destination = cluster_lock.holder(folder), handover.load(folder)
        stamps = [private_files.stamp(folder / file) for file in ("cluster.yaml", "status.json")]
        version = json.dumps([*stamps, busy, str(destination)])
        known = self._snapshot.clusters.get(("", name))
        if known is not None and known.version == version:
            return known
        note = f"{busy} is changing this cluster" if busy else f"it was handed over to {destination}" if destination else ""
        cluster = Cluster("", name, version, {}, note=note, rewrite=cli_remedy if busy or destination else remedy_at_rest(name))
        try:
            status = private_files.read(folder / "status.json")
            seen = None if busy or status is None else moment((folder / "status.json").stat().st_mtime)
            return replace(cluster, body={"spec": self._spec(name, stamps[0]), "status": json.loads(status or b"null")}, observed=seen)
        except (TerminalError, ValueError, FileNotFoundError) as error:
            return replace(cluster, note=f"{note} {error}".strip())

    def _spec(self, name: str, stamp: str) -> Mapping[str, Any]:
        if self._specs.get(name, ("",))[0] != stamp:
            applied = Records(self._root, name).last_applied()
            self._specs[name] = stamp, to_manifest(applied)["spec"] if applied else {"hosts": []}
        return self._specs[name][1]
