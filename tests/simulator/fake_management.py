"""`Management` in memory: compare-and-swap, users' Secrets, and injected faults."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from dataclasses import replace

from sealcluster.api.conditions import Reason
from sealcluster.core import evidence
from sealcluster.core.errors import StateConflict, TerminalError, TransientError
from sealcluster.core.evidence import Evidence
from sealcluster.core.ports import PKI, Credentials, PullAuth
from sealcluster.core.state import StateRecord
from sealcluster.kube import secret_data
from sealcluster.kube.resources import CONFIGMAPS, SECRETS
from simulator.fake_store import FakeFolder

PKI_NAMES = ("ca", "etcd", "proxy", "sa")
CLIENT_PATIENCE = 60
"""Seconds after which the real client gives up a call, with its retries."""

UPDATES = "/var/log/updates"
OS_UPDATE = f"echo updated >> {UPDATES} && touch /run/reboot-required"
"""A task for the operating system that asks for a reboot."""


class FakeManagement:
    """Records of one cluster. They outlive every operator.

    Faults: `conflicts` (number of next writes of the state record that lose to another writer), `down` (every call fails like a server that
    answers 503), `frozen` (calls get no answer until that ends, or the client gives up), `lost` (PKI Secrets that somebody deleted).
    """

    def __init__(self, cluster: str = "demo", latency: float = 0.02) -> None:
        self.cluster = cluster
        self.latency = latency
        self.state: str | None = None
        self.version = 0
        self.pki: PKI | None = None
        self.kubeconfig: str | None = None
        self.evidence: str | None = None
        self.backup_folder = FakeFolder()
        """Only a command gets to see it."""
        self.lost: set[str] = set()
        self.conflicts = 0
        self.down = False
        self.frozen = False
        self.users: dict[tuple[str, str], tuple[dict[str, bytes], int]] = {}
        """Users' Secrets and ConfigMaps, by kind and name: data and version."""
        self.history: list[StateRecord] = []
        """Every state record that was ever stored."""
        self.set("Secret", "ssh", {"username": "root", "password": "secret"})
        self.set("ConfigMap", "os", {"update.sh": OS_UPDATE})

    def set(self, kind: str, name: str, data: Mapping[str, str]) -> None:
        """Create or change a user's Secret or ConfigMap."""
        version = self.users[kind, name][1] + 1 if (kind, name) in self.users else 1
        self.users[kind, name] = ({key: value.encode() for key, value in data.items()}, version)

    def drop(self, kind: str, name: str) -> None:
        """Delete a user's Secret or ConfigMap."""
        self.users.pop((kind, name), None)

    async def _call(self) -> None:
        await asyncio.sleep(self.latency)
        waited = 0
        while self.frozen:
            if waited == CLIENT_PATIENCE:
                raise TransientError("calling the management API: no answer", reason=Reason.PROGRESSING_WITH_RETRY)
            await asyncio.sleep(1)
            waited += 1
        if self.down:
            raise TransientError("calling the management API: 503 Service Unavailable", reason=Reason.PROGRESSING_WITH_RETRY)

    # --- the state ---------------------------------------------------------------------------------------------
    async def load_state(self) -> tuple[StateRecord | None, str]:
        """Return the stored record and its version."""
        await self._call()
        return (StateRecord.loads(self.state), str(self.version)) if self.state is not None else (None, "")

    async def state_version(self) -> str:
        """Return the version of the stored record."""
        await self._call()
        return str(self.version) if self.state is not None else ""

    async def save_state(self, record: StateRecord, version: str) -> str:
        """Store by compare-and-swap. Raises `StateConflict`."""
        await self._call()
        if self.conflicts > 0:
            self.conflicts -= 1
            self.version += 1
            raise StateConflict("saving the state record: 409 Conflict")
        current = str(self.version) if self.state is not None else ""
        if version != current:
            raise StateConflict(f"saving the state record: it is at {current or 'nothing'}, we read {version or 'nothing'}")
        self.state = record.dumps()
        self.version += 1
        self.history.append(StateRecord.loads(self.state))
        return str(self.version)

    # --- PKI and kubeconfig ------------------------------------------------------------------------------------
    async def load_pki(self) -> PKI | None:
        """Return the PKI. None: no part is stored. Raises TerminalError if only some parts are missing."""
        await self._call()
        if self.pki is None or self.lost >= set(PKI_NAMES):
            return None
        if self.lost:
            names = ", ".join(f"{self.cluster}-{name}" for name in sorted(self.lost))
            raise TerminalError(
                f"reading the cluster's PKI: missing Secrets: {names}",
                reason=Reason.PKI_MISSING,
                remedy="restore them from a control-plane host",
            )
        return self.pki

    async def create_pki(self, pki: PKI) -> None:
        """Store the PKI. Raises `StateConflict` if it exists."""
        await self._call()
        if self.pki is not None and not self.lost >= set(PKI_NAMES):
            raise StateConflict("storing the cluster's PKI: it exists")
        self.pki, self.lost = pki, set()

    async def replace_pki(self, pki: PKI) -> None:
        """Replace everything but the keys that encrypt Secrets."""
        await self._call()
        assert self.pki is not None
        self.pki = replace(pki, encryption=self.pki.encryption)

    async def replace_encryption(self, former: str, new: str) -> None:
        """Replace the keys that encrypt Secrets."""
        await self._call()
        if self.pki is None or self.pki.encryption != former:
            raise StateConflict("replacing the keys that encrypt Secrets: somebody has changed them meanwhile")
        self.pki = replace(self.pki, encryption=new)

    async def save_kubeconfig(self, text: str) -> None:
        await self._call()
        self.kubeconfig = text

    async def load_kubeconfig(self) -> str | None:
        await self._call()
        return self.kubeconfig

    # --- objects of users -------------------------------------------------------------------------------------
    async def credentials(self, reference: str) -> Credentials:
        """Read credentials from a user's Secret."""
        data, source, version = await self._user_object("Secret", reference)
        return secret_data.credentials(data, source, version)

    async def text(self, kind: str, reference: str, key: str) -> str:
        """Read one key of a user's object."""
        data, source, _ = await self._user_object(kind, reference)
        return secret_data.text_of(data, key, source)

    async def keep_secrets(self, names: frozenset[str]) -> None:
        """Do nothing: only Kubernetes deletes Secrets together with a SealCluster."""

    async def pull_auth(self, references: Sequence[str]) -> PullAuth:
        """Merge registry credentials of several Secrets."""
        found = [await self._user_object("Secret", reference) for reference in references]
        return PullAuth(auths=secret_data.registry_auths((source, data) for data, source, _ in found))

    async def stamp(self, kind: str, reference: str) -> str:
        """Return the object's version. It also changes if the object is deleted and created again."""
        await self._call()
        found = self.users.get((kind, reference))
        return "" if found is None else f"{id(found[0])}/{found[1]}"

    async def _user_object(self, kind: str, reference: str) -> tuple[dict[str, bytes], str, str]:
        (CONFIGMAPS if kind == "ConfigMap" else SECRETS).path("default", reference)  # raises TerminalError for an invalid name
        await self._call()
        source = f"{kind} default/{reference}"
        found = self.users.get((kind, reference))
        if found is None:
            raise secret_data.missing(source)
        return found[0], source, str(found[1])

    async def load_evidence(self) -> tuple[Evidence, ...]:
        await self._call()
        return evidence.loads(self.evidence) if self.evidence is not None else ()

    async def save_evidence(self, entries: tuple[Evidence, ...]) -> None:
        await self._call()
        self.evidence = evidence.dumps(entries)

    async def confirm_spec(self) -> None:
        """Do nothing: these records hold no SealCluster."""

    async def purge(self) -> None:
        """Delete all records of the cluster, but no user's object."""
        await self._call()
        self.state, self.pki, self.kubeconfig, self.evidence = None, None, None, None
        self.backup_folder.files.clear()
