"""Which of the spec's flags and feature gates the programs of the next Kubernetes version have to accept before an upgrade begins. Pure.

kubeadm upgrades a host with the settings that the cluster has, and those of the spec follow. So both must be accepted.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from sealcluster.api.conditions import Reason
from sealcluster.core.digest import digest
from sealcluster.core.flag_check import GATES, Question, Setting
from sealcluster.core.host_view import HostView
from sealcluster.core.images import version_numbers
from sealcluster.core.objects import field_at, printable
from sealcluster.core.plan import Problem
from sealcluster.core.state import FlagCheck
from sealcluster.core.view import ClusterView
from sealcluster.render.kubeadm.documents import init_documents
from sealcluster.render.kubeadm.inputs import KubeadmDocuments
from sealcluster.rules.kubeadm_inputs import cluster_inputs, node_inputs
from sealcluster.rules.rollout.progress import earlier_update_failed

CHECK_ACTION = "check-flags"
CHECK_JOB = "ask-programs"
MAX_STORED = 200
"""Settings that are taken from a cluster. Its tenant controls the answers."""
KUBELET_FLAGS = "/var/lib/kubelet/kubeadm-flags.env"

_INIT_FLAGS, _JOIN_FLAGS = (f"{document}.nodeRegistration.kubeletExtraArgs" for document in ("init", "join"))
_ETCD_FLAGS = "cluster.etcd.local.extraArgs"
_FLAG_FIELDS = {
    "cluster.apiServer.extraArgs": "kube-apiserver",
    "cluster.controllerManager.extraArgs": "kube-controller-manager",
    "cluster.scheduler.extraArgs": "kube-scheduler",
    _ETCD_FLAGS: "etcd",
    _INIT_FLAGS: "kubelet",
    _JOIN_FLAGS: "kubelet",
}
_GATE_FIELDS = {"cluster.featureGates": "kubeadm", "kubelet.featureGates": "kubelet", "kubeProxy.featureGates": "kube-proxy"}
_DROPPED_BY_UPGRADE = ("container-runtime", "pod-infra-container-image")
"""Flags that `KubeadmUpgrade` takes out of a host's `KUBELET_FLAGS`."""


def questions(view: ClusterView) -> tuple[Question, ...]:
    """Return what the programs have to accept; nothing unless an upgrade to another minor version is about to begin."""
    if not upgrade_is_ahead(view):
        return ()
    found: list[Question] = []
    running, stored = _running(view), view.cluster.stored_settings or ()
    for settings in (running, () if set(stored) <= set(running) else stored, _wanted(view)):
        programs = dict.fromkeys(setting.program for setting in settings)
        found += [tuple(setting for setting in settings if setting.program == program) for program in programs]
    return tuple(dict.fromkeys(found))


def stored_settings(view: ClusterView, documents: Mapping[str, Any]) -> tuple[Setting, ...]:
    """Return the settings in the documents that the cluster stores, without those that the next version gets anyway."""
    inputs = replace(cluster_inputs(view), user_documents=KubeadmDocuments())
    _, cluster, kubelet, proxy = init_documents(inputs, node_inputs(view, able_hosts(view)[0]))
    defaults = {(s.path, s.name) for s in _in_effect(view, {"cluster": cluster, "kubelet": kubelet, "kubeProxy": proxy}, ())}
    found = (setting for setting in _in_effect(view, documents, ()) if (setting.path, setting.name) not in defaults)
    return tuple(setting for setting in found if setting.name == printable(setting.name))[:MAX_STORED]


def lacks_stored_settings(view: ClusterView) -> bool:
    """Return True until it is known what there is to ask."""
    return view.cluster.stored_settings is None and upgrade_is_ahead(view)


def check_digest(view: ClusterView, asked: tuple[Question, ...]) -> str:
    """Return the identity of these questions to the programs of the images."""
    images = sorted(revision.digest for revision in view.updates.revisions.values())
    return digest(*images, *(digest(*(setting.key for setting in question)) for question in asked))


def result(view: ClusterView) -> FlagCheck | None:
    """Return what the programs have answered, which is empty if there is nothing to ask; None until they were asked."""
    asked = questions(view)
    if not asked:
        return FlagCheck()
    return view.state.flag_check if view.state.flag_check.digest == check_digest(view, asked) else None


def able_hosts(view: ClusterView) -> list[HostView]:
    """Return the hosts on which the programs can be asked."""
    return [host for host in view.joined_control_plane if host.facts is not None and not host.maintenance]


def summary(view: ClusterView) -> str:
    """Say what is to be checked."""
    names = list(dict.fromkeys(s.name if s.is_gate else f"--{s.name}" for question in questions(view) for s in question))
    more = f" and {len(names) - 3} more" if len(names) > 3 else ""
    return f"the cluster has {', '.join(names[:3])}{more}"


def refused_flags(view: ClusterView, phase: str) -> Iterator[Problem]:
    """Yield one problem for all flags and feature gates that the programs have refused, because a condition shows only one."""
    answered = result(view)
    if answered is None or not answered.refused:
        return
    refused = [setting for question in questions(view) for setting in question if setting.key in answered.refused]
    texts = dict.fromkeys(f"{s.program} {answered.refused[s.key]} {s.title} ({s.path})" for s in refused)
    running, wanted = (*_running(view), *(view.cluster.stored_settings or ())), _wanted(view)
    # The spec's flags for the kubelet reach only hosts that join, so one edit can remove them.
    joining = [_remedy(view, s, is_in_use=False) for s in refused if s in wanted and s.path.endswith(_JOIN_FLAGS)]
    remedies = dict.fromkeys([*(_remedy(view, setting, is_in_use=setting in running) for setting in refused), *joining])
    text = f"Kubernetes {view.version} would not start: {', '.join(texts)}"
    yield Problem(Reason.UPGRADE_NOT_SUPPORTED, text, phase=phase, remedy="; ".join(remedies), cluster=True)


def unchecked_flags(view: ClusterView) -> Iterator[str]:
    """Yield a warning for each program that has ended without accepting or refusing its settings."""
    answered = result(view)
    for program, error in sorted(answered.unanswered.items()) if answered is not None else ():
        yield f"the flags and feature gates of {program} could not be checked against {view.version}: {error}"


def _remedy(view: ClusterView, setting: Setting, *, is_in_use: bool) -> str:
    if not is_in_use:
        return f"correct {setting.name} in spec.kubeadm, or remove it"
    go_back = f"set spec.images back to {view.state.version}"
    if setting.path.endswith(_ETCD_FLAGS):
        return f"{go_back}, because the settings of etcd cannot be changed"
    if setting.path.endswith((_INIT_FLAGS, _JOIN_FLAGS)):
        return f"remove {setting.name} from {KUBELET_FLAGS} on the hosts that have it"
    return f"hosts are upgraded with the settings that they have, so {go_back} and remove what is named; upgrade when the cluster is Ready"


def upgrade_is_ahead(view: ClusterView) -> bool:
    """Return True until the first control plane has the next minor version.

    The check never holds up the repair of a host that an update has broken. And the hosts of another tool cannot pull the programs yet.
    """
    wanted = version_numbers(view.version)[:2]
    if not view.initialized or wanted <= version_numbers(view.state.version)[:2]:
        return False
    hosts = able_hosts(view)
    if not hosts or view.updates.updating:
        return False
    if any(host.foreign or earlier_update_failed(view, host) for host in hosts):
        return False
    return all(version_numbers(view.version_of(host))[:2] < wanted for host in hosts)


def _wanted(view: ClusterView) -> list[Setting]:
    """Return the settings that the spec gives to hosts. No host gets those of `kubeadm init` any more."""
    return _in_effect(view, view.spec.kubeadm.dump(), only_on_hosts=(_INIT_FLAGS,))


def _running(view: ClusterView) -> list[Setting]:
    """Return the settings that the hosts have. A dry run has not accepted its spec, so that of the record is the one that runs."""
    documents = (view.state.ran.spec or view.state.accepted).get("kubeadm", {})
    return _in_effect(view, documents, only_on_hosts=(_INIT_FLAGS, _JOIN_FLAGS))


def _in_effect(view: ClusterView, documents: Mapping[str, Any], only_on_hosts: tuple[str, ...]) -> list[Setting]:
    """Return the settings in the documents. Those in the fields `only_on_hosts` count only while a host's kubelet starts with them."""
    found = []
    for field, program in _GATE_FIELDS.items():
        gates = _pairs(field_at(documents, *field.split(".")))
        found += [Setting(program, name, value.lower(), True, f"spec.kubeadm.{field}") for name, value in gates]
    for field, program in _FLAG_FIELDS.items():
        flags = _pairs(field_at(documents, *field.split(".")))
        if field in only_on_hosts:
            flags = [(name, value) for name, value in flags if _a_kubelet_keeps(view, name, value)]
        found += [setting for name, value in flags for setting in _of_flag(program, name, value, f"spec.kubeadm.{field}")]
    has_pinned_etcd = bool(field_at(documents, "cluster", "etcd", "local", "imageTag"))
    return [setting for setting in found if not (has_pinned_etcd and setting.program == "etcd")]


def _a_kubelet_keeps(view: ClusterView, name: str, value: str) -> bool:
    flags = (host.facts.kubelet_flags for host in view.hosts.values() if host.facts is not None)
    return name not in _DROPPED_BY_UPGRADE and any(f" --{name}={value} " in f" {own} " for own in flags)


def _of_flag(program: str, name: str, value: str, path: str) -> list[Setting]:
    if name != GATES:
        return [Setting(program, name, value, False, path)]
    gates = (gate.partition("=") for gate in value.split(",") if gate.strip())
    return [Setting(program, gate.strip(), state.strip(), True, path) for gate, _, state in gates]


def _pairs(section: object) -> list[tuple[str, str]]:
    """Return the names and values of a map, or of a list as in v1beta4. The API server sorts maps, so they are sorted here too."""
    if isinstance(section, Mapping):
        return sorted((str(name), str(value)) for name, value in section.items() if value is not None)
    entries = section if isinstance(section, (list, tuple)) else ()
    return [(str(entry.get("name")), str(entry.get("value", ""))) for entry in entries if isinstance(entry, Mapping)]
