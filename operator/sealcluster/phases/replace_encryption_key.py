"""Encrypt the cluster's Secrets with a new key, if a person asks for it (the annotation `sealcluster.io/rotate-encryption-key`).

Every API server must be able to read what the others write. So all of them get the new key for reading first, then they encrypt with it, then all
Secrets are written again. Former keys stay: snapshots of etcd need them.
"""

from __future__ import annotations

import re
from dataclasses import replace

from sealcluster.api import ROTATE_ENCRYPTION_KEY_ANNOTATION
from sealcluster.api.conditions import Reason
from sealcluster.core.host_view import HostView
from sealcluster.core.images import version_numbers
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.requests import with_served
from sealcluster.core.state import EncryptionRecord
from sealcluster.core.view import ClusterView
from sealcluster.phases.base import Context, Phase
from sealcluster.phases.steps.requests import record_refusal
from sealcluster.pki.encryption import key_names, with_first_key, with_key
from sealcluster.render.kubeadm.hardening import RELOAD_SINCE
from sealcluster.rules import waits
from sealcluster.rules.drift_repair import REWRITE_JOB
from sealcluster.rules.encryption import outdated_encryption
from sealcluster.rules.join import may_be_joining
from sealcluster.rules.requests import REFUSE, ask_again, refuse, refused_for_good, requested

ADD = ActionType("add", "add a new key", Stops.NOTHING)
USE = ActionType("use", "encrypt with the new key", Stops.NOTHING)
ENCRYPT = ActionType("encrypt", "encrypt all Secrets again", Stops.NOTHING)

RELOAD = 90.0
"""Seconds after which an API server has loaded a changed file. It looks once a minute."""


class ReplaceEncryptionKey(Phase):
    """The state record names the new key, and the order of the stored keys tells the next step. People may have changed them by hand before."""

    name = "replace-encryption-key"
    title = "replacing the key that encrypts Secrets"
    milestone = True

    def plan(self, view: ClusterView) -> PhasePlan:
        """The next step."""
        if not view.initialized or view.pki is None:
            return PhasePlan()
        record = view.state.encryption
        if not record.key and not requested(view, ROTATE_ENCRYPTION_KEY_ANNOTATION):
            why = refused_for_good(view, ROTATE_ENCRYPTION_KEY_ANNOTATION)
            return PhasePlan(problems=(self._problem(why, ask_again(view, ROTATE_ENCRYPTION_KEY_ANNOTATION)),) if why else ())
        names = key_names(view.pki.encryption) if view.pki.encryption else ()
        if why := _why_not(view, names):
            remedy = f"replace it by hand (docs/security.md), or remove the annotation {ROTATE_ENCRYPTION_KEY_ANNOTATION}"
            actions = () if record.key else refuse(view, self.name, ROTATE_ENCRYPTION_KEY_ANNOTATION, why)
            return PhasePlan(actions, (self._problem(why, remedy),))
        if record.key not in names:
            return self._step(0, ADD, "it was requested", view.first_unhealthy)
        behind = next((h.name for h in view.joined_control_plane if not _loaded(view, h)), "")
        waiting_for = waits.for_health(f"the API server on {behind} to load the keys", behind) if behind else ""
        if names[0] != record.key:
            joining = next((waits.join(h) for h in view.control_plane if may_be_joining(view, h)), "")
            return self._step(1, USE, "every API server can read with it", waiting_for or joining)
        return self._step(2, ENCRYPT, "former keys have encrypted them", waiting_for)

    def _problem(self, why: str, remedy: str) -> Problem:
        text = f"replacing the key that encrypts Secrets: {why}"
        return Problem(Reason.PKI_INVALID, text, phase=self.name, remedy=remedy, cluster=True)

    def _step(self, done: int, kind: ActionType, why: str, waiting_for: str) -> PhasePlan:
        return PhasePlan((Action(self.name, kind, why=why, waiting_for=waiting_for),), done=done, total=3)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """One step. Each is safe to repeat after a crash at any point."""
        executor, record = context.executor, view.state.encryption
        assert view.pki is not None
        stored = view.pki.encryption
        if action.type is REFUSE:
            await record_refusal(context, view, ROTATE_ENCRYPTION_KEY_ANNOTATION, action.why)
        elif action.type is ADD:
            if not record.key:
                request = view.annotations.get(ROTATE_ENCRYPTION_KEY_ANNOTATION, "")
                record = EncryptionRecord(request, _next_name(key_names(stored)))
                await executor.update_state(
                    lambda state: replace(with_served(state, ROTATE_ENCRYPTION_KEY_ANNOTATION, request), encryption=record)
                )
            await executor.replace_encryption(stored, with_key(stored, record.key, context.certs.encryption_key()))
        elif action.type is USE:
            await executor.replace_encryption(stored, with_first_key(stored, record.key))
        else:
            await executor.workload.encrypt_secrets()
            await executor.update_state(lambda state: replace(state, encryption=replace(state.encryption, key="")))


def _why_not(view: ClusterView, names: tuple[str, ...]) -> str:
    if not view.state.hardened:
        return "SealCluster did not configure this cluster to encrypt Secrets"
    if not names:
        return f"the Secret {view.name}-encryption was changed, and its first provider for Secrets has no keys"
    old = version_numbers(view.running_version)[:2] < (1, RELOAD_SINCE)
    return f"API servers before v1.{RELOAD_SINCE} load new keys only when they restart" if old else ""


def _loaded(view: ClusterView, host: HostView) -> bool:
    """True if the host's API server has loaded the cluster's keys."""
    if host.facts is None or outdated_encryption(view, host):
        return False
    written = host.facts.journal.get(REWRITE_JOB)
    return written is None or view.clock_of(host) - written.time >= RELOAD


def _next_name(names: tuple[str, ...]) -> str:
    numbers = [int(found.group(1)) for name in names if (found := re.fullmatch(r"key(\d{1,9})", name))]
    return f"key{max(numbers, default=0) + 1}"
