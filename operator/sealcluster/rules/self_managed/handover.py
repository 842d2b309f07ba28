"""Decides whether the operator inside a cluster can have it, and tells people who manages it. Pure.

The handover needs a working operator, but neither healthy applications nor healthy workers.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from sealcluster.api import ROTATE_ENCRYPTION_KEY_ANNOTATION, AddOnState, SealCluster, SealClusterSpec
from sealcluster.api.built_in import OPERATOR, own_version
from sealcluster.api.conditions import Reason
from sealcluster.core.errors import TerminalError, TransientError, invalid_spec
from sealcluster.core.hosts.identity import AGENT, IDENTITY, KeyOrigin, origin_of
from sealcluster.core.objects import field_at, short_list
from sealcluster.core.paths import OPERATOR_NAMESPACE
from sealcluster.core.plan import Action, PhasePlan, Problem
from sealcluster.core.records.sides import Texts, operator_spec
from sealcluster.core.requests import ROTATIONS
from sealcluster.core.safety.activities import Activity, cluster_activities
from sealcluster.core.state import StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.core.waits import Kind
from sealcluster.rules.add_ons.state import Need, current_facts, judge_add_on
from sealcluster.rules.names import ETCD_RESTORE, MOVE_HOSTS
from sealcluster.rules.records.generations import witnesses
from sealcluster.rules.self_managed.newer_side import Comparison
from sealcluster.rules.self_managed.self_management import is_newer, operator_entry, operator_values

NOT_RUNNING = "its operator does not run"
SILENCE = 60.0
"""Seconds after which a command no longer expects a worker to answer."""


def obstacle(view: ClusterView, plans: Mapping[str, PhasePlan], *, is_new: bool) -> str:
    """Return why the cluster cannot be handed over; empty if it can.

    `is_new`: its first `run` is unfinished. Only the command line can then correct that command.
    """
    if not view.initialized or (is_new and not all(map(view.joined, view.desired_hosts))):
        return "it is not built yet"
    if why := _fault_of_api(view):
        return why
    if view.hold is not None or view.state.from_backup:
        return "the hosts have not confirmed these records"
    if view.restoring or _is_unfinished(plans.get(ETCD_RESTORE)):
        return "only the command line can finish its restore"
    if _is_unfinished(plans.get(MOVE_HOSTS)):
        return "only the command line can finish moving its hosts"
    if not replicas(view.name, view.spec):
        return "the operator's values have replicas: 0"
    return _fault_of_operator(view, plans)


def can_leave_to_operator(view: ClusterView, plans: Mapping[str, PhasePlan]) -> bool:
    """Return True if a command need not wait for the cluster's health. A replica may be on the very host that is down."""
    return operator_entry(view.spec) is not None and obstacle(view, plans, is_new=False) in ("", NOT_RUNNING)


def can_have_it_now(
    newest: SealCluster, view: ClusterView, plans: Mapping[str, PhasePlan], running: Collection[str], *, is_new: bool
) -> bool:
    """Return True if a command whose time is up can still hand the cluster over. `view`, `plans` and `running` are its last pass.

    That pass tells nothing of a newer spec, nor of what a step did before it was stopped.
    """
    is_current = operator_spec(newest.spec, newest.name) == operator_spec(view.spec, newest.name)
    return is_current and not running and operator_entry(newest.spec) is not None and not obstacle(view, plans, is_new=is_new)


def waits_only_for_workers(view: ClusterView, plans: Mapping[str, PhasePlan], problems: Iterable[Problem]) -> bool:
    """Return True if workers that do not answer hold up all that is left. The operator can wait for them as well as a command."""
    workers = (host for host in view.hosts.values() if not (host.is_control_plane or host.was_control_plane))
    silent = {host.name for host in workers if host.error is not None and host.unreachable_for >= SILENCE}
    is_retrying = any(not problem.terminal and problem.host not in silent for problem in problems)
    return bool(silent) and not is_retrying and all(_is_held_up(action, silent) for plan in plans.values() for action in plan.actions)


def _is_held_up(action: Action, silent: Collection[str]) -> bool:
    """Return True if the action waits for one of these hosts, for a person, or for another action, which is judged by itself."""
    awaited = action.awaited
    if action.host in silent:
        return True
    return awaited is not None and (awaited.host in silent or awaited.first_host in silent or awaited.kind in (Kind.STEP, Kind.PERSON))


def requests_for_operator(annotations: Mapping[str, str]) -> dict[str, str]:
    """Return those requests of a command that the operator must get too, because they may not have begun. It serves none twice."""
    return {key: text for key, text in annotations.items() if key in (*ROTATIONS, ROTATE_ENCRYPTION_KEY_ANNOTATION)}


def _is_unfinished(plan: PhasePlan | None) -> bool:
    return plan is not None and bool(plan.problems or any(not action.housekeeping for action in plan.actions))


def _fault_of_api(view: ClusterView) -> str:
    if view.without_data:
        return f"etcd has lost its data on {', '.join(host.name for host in view.without_data)}"
    return "" if view.cluster.reachable else "no API server answers"


def _fault_of_operator(view: ClusterView, plans: Mapping[str, PhasePlan]) -> str:
    image = next((image for image in view.applications if image.name == OPERATOR), None)
    is_refused = any(problem.subject == OPERATOR and problem.phase for plan in plans.values() for problem in plan.problems)
    if image is None or is_refused or OPERATOR not in view.state.guests:
        return "its operator is not installed"
    verdict, facts = judge_add_on(view, image), current_facts(view, OPERATOR)
    if verdict.need is not Need.NOTHING or (facts is not None and facts.gone):
        return f"its operator is not installed as the spec asks: {verdict.text}"
    is_working = verdict.state is AddOnState.READY or (facts is not None and not facts.unready)
    return "" if is_working else NOT_RUNNING


def replicas(name: str, spec: SealClusterSpec) -> int:
    """Return the number of replicas that the spec wants of the operator inside the cluster."""
    entry = operator_entry(spec)
    return 0 if entry is None else int(field_at(operator_values(name, spec, entry.values or {}), "operator", "replicas") or 0)


def may_have_records_inside(state: StateRecord | None, *, has_base: bool) -> bool:
    """Return True for a running cluster that was taken back, or whose accepted spec asks for an operator inside it."""
    if state is None or not state.init.initialized:
        return False
    entries = (entry for entry in state.accepted.get("images", ()) if entry.get("name") == OPERATOR)
    return has_base or any(field_at(entry.get("values"), "selfManaged", "enabled") is True for entry in entries)


def with_observations(copy: StateRecord, ours: StateRecord) -> StateRecord:
    """Return a host's copy of the state record with what only ours has.

    A copy never has the identity of etcd's data, and gets new mounts only together with another change.
    """
    copy = replace(copy, data=ours.data)
    if copy.generation != ours.generation:
        return copy
    machines = {name: entry.machine_id for name, entry in copy.inventory.items()}
    same = {name: entry for name, entry in ours.inventory.items() if entry.machine_id == machines.get(name)}
    return copy.with_mounts({name: entry.mounts for name, entry in same.items() if entry.mounts})


def awaits_api(view: ClusterView) -> bool:
    """Return True if the API is worth waiting for.

    It is if the engine has just seen it, or has stopped for a text that only the API has while its repairs take effect.
    """
    if view.cluster.reachable:
        return True
    lacks_text = any(problem.reason is Reason.SECRET_MISSING for problem in view.problems)
    has_most_hosts = len(witnesses(view)) * 2 > len(view.joined_control_plane)
    return lacks_text and has_most_hosts and view.hold is None


def refuse_pivot(cluster: SealCluster, state: StateRecord | None, manifest: str, *, is_taken_back: bool) -> None:
    """Raise TerminalError if no operator outside the cluster can go on with these records. `manifest` is the path of its file."""
    if state is None:
        why, remedy = (
            "no host was changed yet, so there is nothing to hand over",
            f"apply its manifest to the management cluster: {manifest}",
        )
    elif Activity.REBUILD in cluster_activities(state):
        why, remedy = "its control plane is not built again yet", f"finish that: sealcluster retry {cluster.name}"
    elif cluster.deleting:
        why, remedy = "it is being deleted", f"finish the deletion: sealcluster delete {cluster.name} --reset"
    elif is_taken_back:
        why, remedy = "it may still hold its own records and SSH credentials, and edits that only it knows", _how_to_end(cluster)
    else:
        return
    raise invalid_spec(f"handing over {cluster.name}: {why}", remedy)


def _how_to_end(cluster: SealCluster) -> str:
    if operator_entry(cluster.spec) is None:
        return f"first finish the end of self-management: sealcluster retry {cluster.name}"
    return f"first end self-management: run `sealcluster edit {cluster.name}`, and set selfManaged.enabled to false"


def warning_of_retain(name: str) -> tuple[str, str]:
    """Return the warning for a cluster that is given up with its records inside, and its remedy."""
    text = f"warning: the SSH credentials of {name} and its records stay in its namespace {OPERATOR_NAMESPACE}"
    return f"{text}, so every cluster-admin stays root on its hosts", "to remove them, apply its manifest with selfManaged.enabled: false"


def refuse_removals(name: str, listed: Iterable[str], newest: SealClusterSpec) -> None:
    """Raise TerminalError if the comparison would remove one of these hosts, which a request lists."""
    staying = {host.name for host in newest.hosts}
    if removed := [host for host in listed if host not in staying]:
        raise invalid_spec(
            f"changing {name}: the request lists {short_list(removed)}, which somebody has removed from the cluster's SealCluster since",
            f"run `sealcluster take-back {name}`, which reads that edit and changes no host; then a manifest that lists "
            f"a host keeps it, and `sealcluster retry {name}` removes it",
        )


def warnings_of_login(cluster: str, name: str, data: Mapping[str, str]) -> Iterator[str]:
    """Yield which keys of this Secret an operator does not get. Raises TerminalError if it gets none."""
    if IDENTITY in data and data.get("ssh-privatekey"):
        yield (
            f"warning: the operator gets the first key in Secret {name} and the certificate beside it, but no other or renewed ones; "
            "if the hosts need another one, put it into the operator's Secret"
        )
    if AGENT in data:
        _refuse_agent_alone(cluster, data)
        remedy = _how_to_give_key(cluster)
        yield f"warning: the operator gets the key in Secret {name}, but none of ssh-agent; if the hosts need one, first {remedy}"


def _refuse_agent_alone(cluster: str, data: Mapping[str, str]) -> None:
    if AGENT in data and not (data.get("ssh-privatekey") or data.get("password")):
        text = f"handing over {cluster}: the key for its hosts is only in ssh-agent, and the operator needs a copy"
        raise TerminalError(text, reason=Reason.SECRET_MISSING, remedy=_how_to_give_key(cluster))


def refuse_unnamed_keys(cluster: SealCluster, texts: Texts, *, is_first: bool = False) -> None:
    """Raise TerminalError if a Secret of the spec has a private key that the user has not named.

    `is_first`: no operator has these Secrets yet. Then a key without a note of its origin is refused too: it may be a personal one.
    """
    common = cluster.spec.ssh.credentials_secret_ref
    for place in cluster.spec.referenced_objects():
        data, name = texts.get(place, {}), place[1]
        origin = origin_of(data)
        is_unknown = is_first and origin is None and bool(data.get("ssh-privatekey"))
        if origin is KeyOrigin.FOUND or is_unknown:
            key = "a key that may be your personal one" if is_unknown else "a key of your ~/.ssh"
            text = (
                f"handing over {cluster.name}: Secret {name} would bring {key} into a cluster, "
                "where its administrators and its backups would have it, and you have not named that key"
            )
            is_common = common is not None and common.name == name
            remedy = _how_to_name_key(cluster.name, "" if is_common else name)
            again = "pass it with --key, or apply a manifest with that Secret" if is_common else "apply a manifest with that Secret"
            remedy = f"if the key was made for this cluster, {again}; otherwise {remedy}" if is_unknown else remedy
            raise TerminalError(text, reason=Reason.SECRET_MISSING, remedy=remedy)


def _how_to_name_key(cluster: str, own_secret: str) -> str:
    """Return the way to a key for the cluster. `own_secret`: one that only some hosts use, and that `--key` does not replace."""
    file = f"~/.ssh/sealcluster-{cluster}"
    remedy = (
        f"make a key for this cluster with `ssh-keygen -t ed25519 -N '' -f {file}`, add it to each host and jump host with "
        f"`ssh-copy-id -i {file} USER@HOST`, and pass --key {file} to run or apply, or to `sealcluster retry {cluster}` before a pivot"
    )
    return f"{remedy}; if the spec refers to {own_secret} already, remove that with `sealcluster edit {cluster}`" if own_secret else remedy


def _how_to_give_key(cluster: str) -> str:
    return f"run `sealcluster retry {cluster} --key FILE` with a key that the hosts accept"


def refuse_handover(cluster: SealCluster, last: Comparison, stored: Texts) -> None:
    """Raise an error if a handover would lose something, or leave the operator without a login. `stored`: the state directory's texts."""
    name = cluster.name
    refuse_unnamed_keys(cluster, stored)
    for place in cluster.spec.referenced_objects():
        _refuse_agent_alone(name, stored.get(place, {}))
    if last.trouble or last.has_other_records:
        why = last.trouble or "another manager has just had it"
        raise TransientError(f"handing over {name}: {why}", remedy=f"run `sealcluster retry {name}`")
    if last.not_taken_by_api:
        raise invalid_spec(
            f"handing over {name}: the CRD of its operator does not take {short_list(last.not_taken_by_api)}",
            f"update the operator: sealcluster run --name {name} --self-managed",
        )


def without_manager(name: str, why: str) -> tuple[str, str]:
    """Return the warning for a cluster that is to manage itself and does not, and its remedy."""
    text = f"warning: {name} is not handed over to its operator: {why}; until then, only commands repair it and renew its certificates"
    return text, f"when the cause is gone, run `sealcluster retry {name}`"


def keys_stay(name: str, why: str) -> tuple[str, str]:
    """Return the warning for an end of self-management that is not finished, and its remedy."""
    return f"warning: the SSH credentials of {name} are still in the cluster: {why}", f"to remove them, run `sealcluster retry {name}`"


def left_unfinished(cluster: SealCluster) -> tuple[str, str]:
    """Return the warning for a cluster that was taken back and whose command ends early, and its remedy."""
    warning = keys_stay if operator_entry(cluster.spec) is None else without_manager
    return warning(cluster.name, "this command has not finished")


def notes_of_preview(result: Comparison) -> Iterator[str]:
    """Yield what a plan has from the cluster, or that it may lack something."""
    if result.taken:
        yield f"note: newer in the cluster, and taken from there when this is applied: {', '.join(result.taken)}"
    if result.trouble:
        yield f"note: {result.trouble}; edits in the cluster are not in this plan"


def notes_of_take_back(result: Comparison) -> Iterator[str]:
    """Yield what a take-back could not compare, and a warning for a command line that is older than the operator."""
    if result.trouble:
        yield f"note: {result.trouble}; using the newest copy of the records, which the hosts will confirm"
    entry, own_image = operator_entry(result.spec), f"{OPERATOR}:v{own_version()}"
    if entry is not None and is_newer(entry.ref, own_image):
        yield f"warning: the operator is {entry.ref}, and this command line only {own_image}; use the newer version if you can"


def notes_of_end(name: str, deleted: Sequence[str], staying: Sequence[str], found: Sequence[tuple[str, str]]) -> Iterator[str]:
    """Yield what the end of self-management has taken out of the cluster, and what stays. `found` are the texts that were there."""
    yield f"{name} no longer manages itself; its SealCluster and its records are removed from {OPERATOR_NAMESPACE}"
    if deleted:
        yield f"note: its SSH credentials are removed too (Secret {', '.join(deleted)}), but earlier snapshots and backups hold them"
    if staying:
        yield f"warning: SSH credentials stay in the cluster, because other SealClusters use them: Secret {', '.join(staying)}"
    others = [f"{kind} {each}" for kind, each in found if kind != "Secret" or each not in (*deleted, *staying)]
    if others:
        yield f"note: from now on, only the state directory's copies count of {', '.join(others)}; you can delete them in the cluster"
