"""Decide how the flags of a joined host's kubelet change, and which edits of `init` and `join` no joined host can follow.

A host keeps a note of what the spec has last given it. So a flag that leaves the spec leaves the host, and one that somebody else has put into
kubeadm's file stays.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from sealcluster.api import SealClusterSpec
from sealcluster.api.conditions import Reason
from sealcluster.api.field_errors import FieldError
from sealcluster.api.registration import DOCUMENTS, Registration, flag_name, flag_names, join_only_settings
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import JOIN_JOB
from sealcluster.core.objects import printable, short_list
from sealcluster.core.ops import KubeletFlags
from sealcluster.core.safety.activities import has_existed
from sealcluster.core.state import StateRecord
from sealcluster.core.view import ClusterView
from sealcluster.render.kubeadm.inputs import Document
from sealcluster.rules.kubeadm.kubeadm_inputs import image_documents
from sealcluster.rules.kubeadm.kubelet_capacity import CPU_STATE, MEMORY_STATE, narrowing_fields

_LIMIT_FLAGS = {"max-pods": "maxPods", "pods-per-core": "podsPerCore"}
_CAPACITY_FLAGS = {
    **dict.fromkeys(("cpu-manager-policy", "cpu-manager-policy-options", "reserved-cpus", "kube-reserved", "system-reserved"), CPU_STATE),
    **dict.fromkeys(("memory-manager-policy", "reserved-memory"), MEMORY_STATE),
    **dict.fromkeys(("topology-manager-policy", "topology-manager-policy-options", "topology-manager-scope"), ""),
    **dict.fromkeys((*_LIMIT_FLAGS, "eviction-hard", "config-dir"), ""),
}
"""The flags for the fields of `kubelet_capacity`, each with the file of a manager that may not fit another value."""


def flag_change(view: ClusterView, host: HostView) -> KubeletFlags:
    """Return what the host's next job of settings does to its flags. The image's value returns if the spec no longer overrides it."""
    wanted, given = view.updates.registration(host), view.updates.given_registration(host)
    dropped = set(flag_names(given.flags)) - set(flag_names(wanted.flags))
    of_image = Registration.of(getattr(image_documents(view), host.kubeadm_document)).flags if dropped else ()
    flags = (*wanted.flags, *(flag for flag in of_image if flag_name(flag) in dropped))
    return KubeletFlags(wanted.text, tuple(sorted({*dropped, *flag_names(flags)})), flags)


def _changed_flags(view: ClusterView, host: HostView) -> list[str]:
    """Return the names of the flags that this job really changes."""
    change = flag_change(view, host)
    return [name for name in change.names if _named(name, _present_flags(host)) != _named(name, change.added)]


def _present_flags(host: HostView) -> list[str]:
    return re.split(r" +(?=--)", host.facts.kubelet_flags.strip()) if host.facts is not None else []


def _named(name: str, flags: Sequence[str]) -> list[str]:
    return [flag for flag in flags if flag_name(flag) == name]


def changed_options(view: ClusterView, host: HostView) -> list[str]:
    """Return the flags that the host's next job of settings changes, and the field of the patches if it names another directory."""
    has_other_patches = view.updates.registration(host).patches != view.updates.given_registration(host).patches
    return [*(f"--{printable(name)}" for name in _changed_flags(view, host)), *(["patches.directory"] if has_other_patches else [])]


def options_that_need_a_drain(view: ClusterView, host: HostView, present: Document, wanted: Document) -> list[str]:
    """Return those of `changed_options` that may leave less room for pods. What a patch contains is unknown.

    `present` and `wanted` are the fields of the kubelet's configuration, which count where it has no flag.
    """
    harmless = set()
    for name in _LIMIT_FLAGS:
        before, after = _limit(name, _present_flags(host), present), _limit(name, flag_change(view, host).added, wanted)
        if before is not None and after is not None and not narrowing_fields(before, after):
            harmless.add(f"--{name}")
    options = (option for option in changed_options(view, host) if option not in harmless)
    return [option for option in options if not option.startswith("--") or is_about_capacity(option)]


def _limit(name: str, flags: Sequence[str], fields: Document) -> Document | None:
    """Return a configuration with only this limit of pods. None if its flag is no positive number."""
    field, named = _LIMIT_FLAGS[name], _named(name, flags)
    if not named:
        return {field: fields.get(field)}
    number = re.fullmatch(r"\S+=([1-9][0-9]{0,8})", named[-1])
    return {field: int(number[1])} if number else None


def is_about_capacity(flag: str) -> bool:
    """Return True for a flag that decides how many pods fit, or where."""
    return flag_name(flag) in _CAPACITY_FLAGS


def states_outdated_by_flags(view: ClusterView, host: HostView) -> set[str]:
    """Return the files in the kubelet's directory with which it may not start under its new flags."""
    return {state for name in _changed_flags(view, host) if (state := _CAPACITY_FLAGS.get(name))}


def flag_warnings(view: ClusterView) -> Iterator[str]:
    """Yield a warning for each flag of the spec that no rollout brings, and for each setting that hosts keep although the spec drops it."""
    if not view.initialized:
        return
    lacking: dict[str, list[str]] = {}
    for host in view.desired_hosts:
        if not view.updates.registration(host).flags or not _is_at_rest(view, host):
            continue
        for name in _changed_flags(view, host):
            lacking.setdefault(name, []).append(host.name)
    for name, names in sorted(lacking.items()):
        yield (
            f"the kubelet's flag --{printable(name)} differs from spec.kubeadm on {short_list(names)}: "
            "a host gets it with its next change of settings, such as an edit of any flag"
        )
    yield from _flags_for_no_host(view)
    wanted = {setting.field for setting in join_only_settings({key: getattr(view.spec.kubeadm, key) for key in DOCUMENTS})}
    for setting in join_only_settings(view.state.accepted.get("kubeadm", {})):
        if setting.field not in wanted:  # only in a dry run
            yield f"joined hosts keep what they have got from {setting.field}: its removal concerns only hosts that join later"


def _is_at_rest(view: ClusterView, host: HostView) -> bool:
    """Return True for a joined host of ours that answers, and waits for no settings."""
    return host.facts is not None and view.joined(host) and not host.foreign and host.name not in view.updates.unconfigured


def _flags_for_no_host(view: ClusterView) -> Iterator[str]:
    """Yield a warning for the flags that only `init` has, if the cluster was adopted or its first host was replaced."""
    first, others = (view.updates.registrations[key].flags for key in DOCUMENTS)
    unused = flag_names(set(first) - set(others))
    if unused and all(host.done(JOIN_JOB) and host.kubeadm_document == "join" for host in view.control_plane):
        yield f"no host follows spec.kubeadm.init, so none gets its value of --{unused[0]}: set that flag in spec.kubeadm.join"


def with_first_documents_saved(state: StateRecord, spec: Mapping[str, Any]) -> StateRecord:
    """Return the record with the documents `init` and `join` saved in it, if this new spec is the first to change one of them."""
    former, new = ({key: each.get("kubeadm", {}).get(key, {}) for key in DOCUMENTS} for each in (state.accepted, spec))
    if state.first_documents or not state.accepted or not has_existed(state) or former == new:
        return state
    return replace(state, first_documents=former)


def refused_registrations(state: StateRecord, spec: SealClusterSpec) -> list[FieldError]:
    """Return `unreachable_edits` for a cluster with this record. A setting that was removed may come back, because hosts still have it."""
    if not state.init.initialized or not state.accepted:
        return []
    return unreachable_edits(spec, state.accepted.get("kubeadm", {}), state.first_documents)


def unreachable_edits(spec: SealClusterSpec, former: Mapping[str, Any], first: Mapping[str, Any] | None = None) -> list[FieldError]:
    """Return an error for each change of `init` and `join` that cannot reach joined hosts. `former` is `spec.kubeadm` before it.

    A removal is allowed, because the setting may be what keeps a host from joining.
    """
    wanted, known = spec.kubeadm.dump(), {*join_only_settings(former), *join_only_settings(first or {})}
    added = (setting for setting in join_only_settings(wanted) if setting not in known)
    errors = [(setting.field, f"cannot reach hosts that have joined, so undo this change: {setting.why}") for setting in added]
    if spec.adopt and not spec.images:
        changed = (key for key in DOCUMENTS if Registration.of(wanted.get(key)) != Registration.of(former.get(key)))
        why = "its flags and patches can change only together with spec.images: restore the previous value"
        errors += [(f"spec.kubeadm.{key}", why) for key in changed]
    return [FieldError(field, message, Reason.IMMUTABLE_FIELD) for field, message in errors]
