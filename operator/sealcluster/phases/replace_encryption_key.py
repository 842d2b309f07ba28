"""Encrypt the cluster's Secrets with a new key, when the annotation `sealcluster.io/rotate-encryption-key` requests it.

Every API server must be able to read what the others write. So all of them get the new key for reading first, then
they encrypt with it, then all Secrets are written again. Former keys stay: snapshots of etcd need them.
"""

from dataclasses import replace

from sealcluster.api import ROTATE_ENCRYPTION_KEY_ANNOTATION
from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import Remedy
from sealcluster.core.host_view import HostView
from sealcluster.core.plan import Action, ActionType, PhasePlan, Problem, Stops
from sealcluster.core.requests import with_served
from sealcluster.core.safety.permits import CLUSTER_WORK
from sealcluster.core.state.keys import EncryptionRecord
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Wait
from sealcluster.phases.base import Context, Phase
from sealcluster.phases.steps.requests import record_refusal
from sealcluster.pki.encryption import key_names, with_first_key, with_key
from sealcluster.rules import waits
from sealcluster.rules.joins.join import may_be_joining
from sealcluster.rules.keys.encryption import encryption_files_to_rewrite, next_key_name, reason_to_keep_key
from sealcluster.rules.repair.drift_repair import REWRITE_JOB
from sealcluster.rules.requests import REFUSE, reason_for_final_refusal, refuse, remedy_after_refusal, requested

ADD = ActionType("add", "add a new key", Stops.NOTHING)
USE = ActionType("use", "encrypt with the new key", Stops.NOTHING)
ENCRYPT = ActionType("encrypt", "encrypt all Secrets again", Stops.NOTHING)

RELOAD = 90.0
"""Seconds after which an API server has loaded a changed file. It looks once a minute."""


class ReplaceEncryptionKey(Phase):
    """The phase that replaces the key that encrypts Secrets.

    The state record names the new key, and the order of the stored keys tells the next step. People may have changed
    the keys by hand before.
    """

    name = "replace-encryption-key"
    title = "replacing the key that encrypts Secrets"
    permit = CLUSTER_WORK
    milestone = True
    serves_requests = True

    def plan(self, view: ClusterView) -> PhasePlan:
        """Plan the next step of a requested or running replacement, or refuse it."""
        if not view.initialized or view.pki is None:
            return PhasePlan()
        new_key = view.state.encryption.key
        if not new_key and not requested(view, ROTATE_ENCRYPTION_KEY_ANNOTATION):
            return PhasePlan(problems=self._final_refusal(view))
        why_not = reason_to_keep_key(view)
        if why_not is not None:
            withdrawal = f"remove the annotation {ROTATE_ENCRYPTION_KEY_ANNOTATION}"
            remedy = f"replace it by hand (docs/security.md), or {withdrawal}"
            actions = () if new_key else refuse(view, self.name, ROTATE_ENCRYPTION_KEY_ANNOTATION, why_not)
            return PhasePlan(actions, (self._problem(why_not, remedy),))
        names = key_names(view.pki.encryption)
        if new_key not in names:
            return self._step(ADD, done=0, why="it was requested", waiting_for=view.first_unhealthy)
        wait = _reason_to_await_reload(view)
        if names[0] != new_key:  # the first key encrypts
            wait = wait or _reason_to_await_join(view)
            return self._step(USE, done=1, why="every API server can read with it", waiting_for=wait)
        return self._step(ENCRYPT, done=2, why="former keys have encrypted them", waiting_for=wait)

    def _final_refusal(self, view: ClusterView) -> tuple[Problem, ...]:
        """Return a problem if the annotation has a request that was refused and will not be carried out any more."""
        why = reason_for_final_refusal(view, ROTATE_ENCRYPTION_KEY_ANNOTATION)
        if not why:
            return ()
        return (self._problem(why, remedy_after_refusal(view, ROTATE_ENCRYPTION_KEY_ANNOTATION)),)

    def _problem(self, why: str, remedy: str | Remedy) -> Problem:
        """Return the problem that tells why the key is not replaced."""
        text = f"replacing the key that encrypts Secrets: {why}"
        return Problem(Reason.PKI_INVALID, text, phase=self.name, remedy=remedy, cluster=True)

    def _step(self, kind: ActionType, *, done: int, why: str, waiting_for: Wait | None) -> PhasePlan:
        """Plan one of the three steps. `done` counts those before it."""
        return PhasePlan((Action(self.name, kind, why=why, waiting_for=waiting_for),), done=done, total=3)

    async def apply(self, context: Context, view: ClusterView, action: Action) -> None:
        """Carry out one step. Each is safe to repeat after a crash at any point."""
        assert view.pki is not None
        executor = context.executor
        stored = view.pki.encryption
        new_key = view.state.encryption.key
        if action.type is REFUSE:
            await record_refusal(context, view, ROTATE_ENCRYPTION_KEY_ANNOTATION, action.why)
        elif action.type is ADD:
            if not new_key:
                new_key = next_key_name(view)
                await _record_begin(context, view, new_key)
            await executor.replace_encryption(stored, with_key(stored, new_key, context.certs.encryption_key()))
        elif action.type is USE:
            await executor.replace_encryption(stored, with_first_key(stored, new_key))
        else:
            await executor.workload.encrypt_secrets()
            await executor.update_state(lambda state: replace(state, encryption=replace(state.encryption, key="")))


async def _record_begin(context: Context, view: ClusterView, new_key: str) -> None:
    """Record the name of the new key, and that the request is served."""
    request = view.annotations.get(ROTATE_ENCRYPTION_KEY_ANNOTATION, "")
    record = EncryptionRecord(request, new_key)
    await context.executor.update_state(
        lambda state: replace(with_served(state, ROTATE_ENCRYPTION_KEY_ANNOTATION, request), encryption=record),
    )


def _reason_to_await_reload(view: ClusterView) -> Wait | None:
    """Return the wait for the first API server that has not loaded the cluster's keys, if there is one."""
    for host in view.joined_control_plane:
        if not _has_loaded_keys(view, host):
            return waits.for_health(f"the API server on {host.name} to load the keys", host.name)
    return None


def _reason_to_await_join(view: ClusterView) -> Wait | None:
    """Return the wait for a control-plane host that may be joining. Its API server may start without the new key."""
    for host in view.control_plane:
        if may_be_joining(view, host):
            return waits.join(host)
    return None


def _has_loaded_keys(view: ClusterView, host: HostView) -> bool:
    """Return whether the host has the cluster's keys, and its API server has had the time to load them."""
    if host.facts is None or encryption_files_to_rewrite(view, host):
        return False
    return view.seconds_since(host, REWRITE_JOB) >= RELOAD
