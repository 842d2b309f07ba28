"""Stores one cluster's durable records as Secrets next to its SealCluster (`core.ports.Management` on Kubernetes)."""

from __future__ import annotations

import json
import logging
from collections.abc import Sequence
from typing import Any

from sealcluster.api.conditions import Reason
from sealcluster.core import evidence
from sealcluster.core.errors import Rewound, SealError, StateConflict, TerminalError
from sealcluster.core.evidence import Evidence
from sealcluster.core.ports import BackupFolder, Credentials, PullAuth
from sealcluster.core.state import StateRecord
from sealcluster.kube import secret_data
from sealcluster.kube.client import KubeClient, is_earlier
from sealcluster.kube.errors import Conflict, NotFound
from sealcluster.kube.pki_store import STAGED, SUFFIXES, PKIStore
from sealcluster.kube.records import CAPI_TYPE, FINALIZER, is_ours, pack_state, secret, unpack_copies, unpack_state
from sealcluster.kube.resources import CONFIGMAPS, SEALCLUSTERS, SECRETS, Resource

KUBECONFIG_KEY = "value"
EVIDENCE_KEY = "evidence.json"
PREFLIGHT_KEY = "preflight.json"
COPIES = "ssh-copy"
COPIES_KEY = "secrets.json"

log = logging.getLogger(__name__)


class KubeManagement(PKIStore):
    """The records of the SealCluster `namespace`/`name`. Secrets of other namespaces are never read."""

    backup_folder: BackupFolder | None = None
    """The operator sets it to the cluster's place in its store."""

    def __init__(self, client: KubeClient, namespace: str, name: str) -> None:
        super().__init__(client, namespace, name)
        self._missing_finalizer: dict[str, list[str]] = {}
        """Finalizers of the state Secret by resourceVersion, if someone removed ours. The next save adds it again."""
        self._saved_version = ""
        """The version of the state Secret after our last write."""
        self.deleting = False
        """True while the SealCluster is being deleted. Only then do copies replace Secrets that are gone."""
        self.generation = 0
        """The generation of the SealCluster on which the operator works; 0 for the command line."""
        self._read: dict[str, Any] = {}
        """The user's Secrets as they were read last, by name."""
        self._copies: dict[str, Any] | None = None
        """Content of the Secret `<name>-ssh-copy`; None until it was read."""

    async def load_state(self) -> tuple[StateRecord | None, str]:
        """The record and its version; (None, "") if there is none."""
        found = await self._find("state")
        if found is None:
            return None, ""
        metadata = found["metadata"]
        version = str(metadata["resourceVersion"])
        finalizers = list(metadata.get("finalizers") or ())
        has_finalizer = FINALIZER in finalizers or "deletionTimestamp" in metadata
        self._missing_finalizer = {} if has_finalizer else {version: finalizers}
        return unpack_state(secret_data.decode(found), self._source("state")), version

    async def state_version(self) -> str:
        """Return the version of the record, or "" if there is none."""
        return await self._client.version(SECRETS, f"{self._name}-state", self._namespace)

    async def save_state(self, record: StateRecord, version: str) -> str:
        """Save the record if `version` is still current, and return the new version. Version "" creates the record.

        Raises StateConflict otherwise, or Rewound if the management cluster was restored.
        """
        body = secret(self._name, "state", pack_state(record))
        try:
            if not version:
                stored = await self._client.create(SECRETS, body, self._namespace)
            else:
                metadata: dict[str, Any] = {"resourceVersion": version, "labels": body["metadata"]["labels"]}
                if version in self._missing_finalizer:
                    metadata["finalizers"] = [*self._missing_finalizer[version], FINALIZER]
                patch = {"metadata": metadata, "data": pack_state(record)}
                stored = await self._client.patch(SECRETS, body["metadata"]["name"], patch, self._namespace)
        except Conflict as error:
            if error.after_lost_reply:
                current, now = await self.load_state()
                if current == record:
                    self._saved_version = now
                    return now
            # Somebody else may have written the Secret since a restore, which its version then does not show.
            if await self._is_stored_before(version) or await self._is_object_restored():
                raise Rewound(f"saving {self._source('state')}: the management cluster was restored to an earlier time") from error
            raise
        except NotFound as error:
            raise StateConflict(f"saving {self._source('state')}: the Secret no longer exists") from error
        self._saved_version = str(stored["metadata"]["resourceVersion"])
        return self._saved_version

    async def is_rewound(self) -> bool:
        """Return True if the state Secret has an earlier version than the one that we wrote last."""
        return await self._is_stored_before(self._saved_version)

    async def _is_stored_before(self, version: str) -> bool:
        """Return True if the state Secret has an earlier version than this one. Its content is not read, because it may be damaged."""
        if not version:
            return False
        found = await self._find("state")
        return found is not None and is_earlier(found["metadata"]["resourceVersion"], version)

    async def _is_object_restored(self) -> bool:
        """Read the SealCluster, and return True if it is gone, or earlier than the one on which the operator works."""
        if not self.generation:
            return False
        found = await self._client.find(SEALCLUSTERS, self._name, self._namespace)
        if found is None:
            return True
        is_deletion_withdrawn = self.deleting and not found["metadata"].get("deletionTimestamp")
        return is_deletion_withdrawn or int(found["metadata"].get("generation", 1)) < self.generation

    async def save_kubeconfig(self, text: str) -> None:
        """Create or update `<name>-kubeconfig`. Raises TerminalError if the Secret was not created by SealCluster."""
        await self._publish("kubeconfig", {KUBECONFIG_KEY: text}, CAPI_TYPE)

    async def _publish(self, suffix: str, data: dict[str, str], kind: str, *, protected: bool = False) -> None:
        body = secret(self._name, suffix, secret_data.encode(data), kind=kind, protected=protected)
        found = await self._find(suffix)
        if found is None:
            await self._client.create(SECRETS, body, self._namespace)
            return
        if not is_ours(found, self._name):
            raise TerminalError(
                f"writing {self._source(suffix)}: a Secret with this name exists but was not created by SealCluster",
                reason=Reason.STORAGE_REFUSED,
                remedy="remove or rename that Secret",
            )
        if found.get("data") != body["data"]:
            patch = {"metadata": {"resourceVersion": found["metadata"]["resourceVersion"]}, "data": body["data"]}
            await self._client.patch(SECRETS, body["metadata"]["name"], patch, self._namespace)

    async def load_kubeconfig(self) -> str | None:
        """The kubeconfig that `save_kubeconfig` stored last."""
        found = await self._find("kubeconfig")
        return None if found is None else secret_data.text_of(secret_data.decode(found), KUBECONFIG_KEY, self._source("kubeconfig"))

    async def credentials(self, reference: str) -> Credentials:
        """Read a credentials Secret; `version` is its resourceVersion. Raises TerminalError SecretMissing naming the Secret or the key."""
        if not reference:
            raise TerminalError(
                "looking for credentials: neither spec.ssh nor the host's entry in spec.hosts names a Secret",
                reason=Reason.SECRET_MISSING,
                remedy="set spec.ssh.credentialsSecretRef.name to a Secret in the namespace of the SealCluster",
            )
        found, source = await self._read_reference(SECRETS, reference)
        return secret_data.credentials(secret_data.decode(found), source, str(found["metadata"]["resourceVersion"]))

    async def text(self, kind: str, reference: str, key: str) -> str:
        """One key of a Secret (kind ``Secret``) or ConfigMap. Raises TerminalError SecretMissing."""
        found, source = await self._read_reference(CONFIGMAPS if kind == "ConfigMap" else SECRETS, reference)
        return secret_data.text_of(secret_data.decode(found), key, source)

    async def keep_secrets(self, names: frozenset[str]) -> None:
        """Keep copies in `<name>-ssh-copy`, which has our finalizer: a namespace that is deleted loses the user's Secrets before the hosts are
        clean."""
        stored = await self._load_copies()
        wanted = {name: self._read.get(name) or stored[name] for name in sorted(names) if name in self._read or name in stored}
        if wanted == stored:
            return
        if wanted:
            await self._publish(COPIES, {COPIES_KEY: json.dumps(wanted)}, "Opaque", protected=True)
        else:
            await self._remove(COPIES)
        self._copies = wanted

    async def _load_copies(self) -> dict[str, Any]:
        if self._copies is None:
            found = await self._find(COPIES)
            ours = found is not None and is_ours(found, self._name)
            self._copies = unpack_copies(secret_data.decode(found).get(COPIES_KEY, b"")) if found and ours else {}
        return self._copies

    async def pull_auth(self, references: Sequence[str]) -> PullAuth:
        """Merge dockerconfigjson Secrets. The first entry for a registry wins."""
        found = [await self._read_reference(SECRETS, reference) for reference in references]
        return PullAuth(auths=secret_data.registry_auths((source, secret_data.decode(item)) for item, source in found))

    async def stamp(self, kind: str, reference: str) -> str:
        """UID and resourceVersion of a Secret or ConfigMap; empty if it does not exist."""
        found = await self._client.find(CONFIGMAPS if kind == "ConfigMap" else SECRETS, reference, self._namespace)
        return "" if found is None else f"{found['metadata']['uid']}/{found['metadata']['resourceVersion']}"

    async def load_evidence(self) -> tuple[Evidence, ...]:
        """The evidence that `save_evidence` stored last; empty if it is unreadable, because nothing depends on it."""
        found = await self._find("evidence")
        if found is None:
            return ()
        try:
            return evidence.loads(secret_data.text_of(secret_data.decode(found), EVIDENCE_KEY, self._source("evidence")))
        except (ValueError, SealError) as error:
            log.warning("%s cannot be read (%s) and will be replaced", self._source("evidence"), error)
            return ()

    async def save_evidence(self, entries: tuple[Evidence, ...]) -> None:
        """Create or update `<name>-evidence`. Raises TerminalError if the Secret was not created by SealCluster."""
        await self._publish("evidence", {EVIDENCE_KEY: evidence.dumps(entries)}, "Opaque")

    async def load_preflight(self) -> str | None:
        """The report that `save_preflight` stored last."""
        found = await self._find("preflight")
        return None if found is None else secret_data.text_of(secret_data.decode(found), PREFLIGHT_KEY, self._source("preflight"))

    async def save_preflight(self, text: str) -> None:
        """Create or update `<name>-preflight`. Raises TerminalError if the Secret was not created by SealCluster."""
        await self._publish("preflight", {PREFLIGHT_KEY: text}, "Opaque")

    async def confirm_spec(self) -> None:
        """Raise Rewound if the SealCluster is gone, or if it or the state Secret was restored to an earlier time.

        Only the Secret shows the restore if the object has been edited since, or if it has only lost an annotation.
        """
        if await self._is_object_restored() or await self.is_rewound():
            raise Rewound(f"reading SealCluster {self._namespace}/{self._name}: it is gone, or was restored to an earlier time")

    async def purge(self) -> None:
        """Remove backups, preflight report, evidence, kubeconfig, PKI and, last, the state record. The next purge completes an interrupted one.

        Secrets that we did not create (a CA provided by the user) only lose our finalizer.
        """
        await self.confirm_spec()
        if self.backup_folder is not None:
            await self.backup_folder.delete([backup.file for backup in await self.backup_folder.list()])
        for suffix in ("preflight", "evidence", "kubeconfig", COPIES, *reversed(SUFFIXES), STAGED, "state"):
            await self._remove(suffix)

    async def _remove(self, suffix: str) -> None:
        found = await self._find(suffix)
        if found is None:
            return
        metadata = found["metadata"]
        finalizers = metadata.get("finalizers") or []
        if FINALIZER in finalizers:
            left = [finalizer for finalizer in finalizers if finalizer != FINALIZER]
            patch = {"metadata": {"resourceVersion": metadata["resourceVersion"], "finalizers": left}}
            try:
                await self._client.patch(SECRETS, metadata["name"], patch, self._namespace)
            except NotFound:
                return
        if not is_ours(found, self._name):
            log.warning("keeping %s: it was not created by this operator", self._source(suffix))
            return
        await self._client.delete(SECRETS, metadata["name"], self._namespace, uid=metadata["uid"])

    async def _read_reference(self, resource: Resource, reference: str) -> tuple[dict[str, Any], str]:
        source = f"{resource.kind} {self._namespace}/{reference}"
        found = await self._client.find(resource, reference, self._namespace)
        if found is None and resource is SECRETS and self.deleting:
            found = (await self._load_copies()).get(reference)
        if found is None:
            raise secret_data.missing(source)
        if resource is SECRETS:
            self._read[reference] = {"metadata": {"resourceVersion": found["metadata"]["resourceVersion"]}, "data": found.get("data") or {}}
        return {"kind": resource.kind, **found}, source
