"""Decide which flags and feature gates the programs of the next Kubernetes version must accept before an upgrade.

kubeadm upgrades a host with the settings that the cluster has, and those of the spec follow. So both must be accepted.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import chain
from typing import Any

from sealcluster.api.conditions import Reason
from sealcluster.api.kubeadm import ETCD_TUNING
from sealcluster.api.registration import JOIN_ONLY_FLAGS, flag_name
from sealcluster.core.digest import digest
from sealcluster.core.host_view import HostView
from sealcluster.core.images.resolved import version_numbers
from sealcluster.core.objects import field_at, printable, short_list
from sealcluster.core.plan import Problem
from sealcluster.core.rollout.flag_check import GATES, Question, Setting
from sealcluster.core.state.rollout import FlagCheck
from sealcluster.core.view import ClusterView
from sealcluster.render.kubeadm.components import NFTABLES_GATE
from sealcluster.render.kubeadm.documents import init_documents
from sealcluster.render.kubeadm.inputs import KubeadmDocuments
from sealcluster.rules.kubeadm.kubeadm_inputs import cluster_inputs, node_inputs
from sealcluster.rules.kubeadm.kubelet_settings import applied_own_settings, own_settings
from sealcluster.rules.rollout.progress import earlier_update_failed

CHECK_ACTION = "check-flags"
CHECK_JOB = "ask-programs"
MAX_STORED = 200
"""The most settings that are read from a cluster. There is a limit because its tenant controls the answers."""
KUBELET_FLAGS = "/var/lib/kubelet/kubeadm-flags.env"

_INIT_FLAGS = "init.nodeRegistration.kubeletExtraArgs"
_JOIN_FLAGS = "join.nodeRegistration.kubeletExtraArgs"
_ETCD_FLAGS = "cluster.etcd.local.extraArgs"
_FLAG_FIELDS = {
    "cluster.apiServer.extraArgs": "kube-apiserver",
    "cluster.controllerManager.extraArgs": "kube-controller-manager",
    "cluster.scheduler.extraArgs": "kube-scheduler",
    _ETCD_FLAGS: "etcd",
    _INIT_FLAGS: "kubelet",
    _JOIN_FLAGS: "kubelet",
}
_GATE_FIELDS = {
    "cluster.featureGates": "kubeadm",
    "kubelet.featureGates": "kubelet",
    "kubeProxy.featureGates": "kube-proxy",
}
_KUBELET_GATES = "spec.kubeadm.kubelet.featureGates"
_HOST_GATES = "spec.hosts[].kubelet.featureGates"
_DROPPED_BY_UPGRADE = ("container-runtime", "pod-infra-container-image")
"""Flags that `KubeadmUpgrade` takes out of a host's `KUBELET_FLAGS`."""


def questions(view: ClusterView) -> tuple[Question, ...]:
    """Return the sets of settings that the programs have to accept, each for one program.

    There are none unless an upgrade to another minor version is about to begin.
    """
    if not upgrade_is_ahead(view):
        return ()
    running = _running_settings(view)
    stored = view.cluster.stored_settings or ()
    found = _by_program(running)
    if not set(stored) <= set(running):
        found += _by_program(stored)
    found += _by_program(_wanted_settings(view))
    found += _gates_of_hosts(view)
    return tuple(dict.fromkeys(found))


def _gates_of_hosts(view: ClusterView) -> list[Question]:
    """Return the feature gates of each host that has its own, or is to get them, together with those of the cluster.

    Gates depend on each other, so each host's are a question of their own. Hosts with the same gates share it.
    """
    found = []
    for host in view.desired_hosts:
        for own, shared in ((applied_own_settings(host), _running_settings), (own_settings(host), _wanted_settings)):
            gates = _own_gates(own)
            if not gates:
                continue
            of_cluster = {setting.name: setting for setting in shared(view) if setting.path == _KUBELET_GATES}
            found.append(tuple((of_cluster | {gate.name: gate for gate in gates}).values()))
    return found


def _own_gates(settings: Mapping[str, Any]) -> list[Setting]:
    """Return the feature gates in a host's own settings. The host may have written them, so only plain words count."""
    pairs = [(name, value) for name, value in _pairs(settings.get("featureGates")) if f"{name}{value}".isalnum()]
    return [Setting("kubelet", name, value.lower(), True, _HOST_GATES) for name, value in pairs[:MAX_STORED]]


def _by_program(settings: Sequence[Setting]) -> list[Question]:
    """Group the settings by their program, in the order in which the programs first appear."""
    groups: dict[str, list[Setting]] = {}
    for setting in settings:
        groups.setdefault(setting.program, []).append(setting)
    return [tuple(group) for group in groups.values()]


def stored_settings(view: ClusterView, documents: Mapping[str, Any]) -> tuple[Setting, ...]:
    """Return the settings in the cluster's stored documents, without those that the next version gets anyway."""
    inputs = replace(cluster_inputs(view), user_documents=KubeadmDocuments())
    _, cluster, kubelet, proxy = init_documents(inputs, node_inputs(view, eligible_hosts(view)[0]))
    default_documents = {"cluster": cluster, "kubelet": kubelet, "kubeProxy": proxy}
    defaults = {(setting.path, setting.name) for setting in _settings_in(view, default_documents)}
    custom = [setting for setting in _settings_in(view, documents) if (setting.path, setting.name) not in defaults]
    return tuple(setting for setting in custom if setting.name == printable(setting.name))[:MAX_STORED]


def lacks_stored_settings(view: ClusterView) -> bool:
    """Return True if an upgrade is about to begin and the settings that the cluster stores were not read yet."""
    return view.cluster.stored_settings is None and upgrade_is_ahead(view)


def check_digest(view: ClusterView, asked: tuple[Question, ...]) -> str:
    """Return the identity of these questions to the programs of the images."""
    image_digests = sorted(revision.digest for revision in view.updates.revisions.values())
    question_digests = [digest(*(setting.key for setting in question)) for question in asked]
    return digest(*image_digests, *question_digests)


def result(view: ClusterView) -> FlagCheck | None:
    """Return what the programs have answered, or None until they were asked. Without questions, it is empty."""
    asked = questions(view)
    if not asked:
        return FlagCheck()
    recorded = view.state.flag_check
    return recorded if recorded.digest == check_digest(view, asked) else None


def eligible_hosts(view: ClusterView) -> list[HostView]:
    """Return the hosts on which the programs can be asked."""
    return [host for host in view.joined_control_plane if host.facts is not None and not host.set_aside]


def summary(view: ClusterView) -> str:
    """Return a text for people that names the first few flags and feature gates to check."""
    all_names = (setting.name if setting.is_gate else f"--{setting.name}" for setting in chain(*questions(view)))
    names = list(dict.fromkeys(all_names))
    return f"the cluster has {short_list(names)}"


def refused_flags(view: ClusterView, phase: str) -> Iterator[Problem]:
    """Yield one problem for all flags and feature gates that the programs have refused.

    They share a problem because a condition shows only one.
    """
    answers = result(view)
    if answers is None or not answers.refused:
        return
    refused = [setting for setting in chain(*questions(view)) if setting.key in answers.refused]
    of_hosts = (gate for host in view.desired_hosts for gate in _own_gates(applied_own_settings(host)))
    in_use = (*_running_settings(view), *(view.cluster.stored_settings or ()), *of_hosts)
    wanted = _wanted_settings(view)
    refusals = []
    remedies = []
    for setting in refused:
        refusals.append(f"{setting.program} {answers.refused[setting.key]} {setting.title} ({setting.path})")
        remedies.append(_remedy(view, setting, is_in_use=setting in in_use))
    for_new_hosts = [setting for setting in refused if setting in wanted and _is_only_for_joins(setting)]
    remedies += [_remedy(view, setting, is_in_use=False) for setting in for_new_hosts]
    text = f"Kubernetes {view.version} would not start: {', '.join(dict.fromkeys(refusals))}"
    remedy = "; ".join(dict.fromkeys(remedies))
    yield Problem(Reason.UPGRADE_NOT_SUPPORTED, text, phase=phase, remedy=remedy, cluster=True)


def unchecked_flags(view: ClusterView) -> Iterator[str]:
    """Yield a warning for each program that has ended without accepting or refusing its settings."""
    answers = result(view)
    if answers is None:
        return
    for program, error in sorted(answers.unanswered.items()):
        yield f"the flags and feature gates of {program} could not be checked against {view.version}: {error}"


def _remedy(view: ClusterView, setting: Setting, *, is_in_use: bool) -> str:
    """Return what a person can do about a refused setting. It is in use if the hosts already run with it."""
    if not is_in_use:
        field = "spec.hosts[].kubelet" if setting.path == _HOST_GATES else "spec.kubeadm"
        return f"correct {setting.name} in {field}, or remove it"
    is_our_own = (setting.program, setting.name) == ("kube-proxy", NFTABLES_GATE) and setting not in _running_settings(view)
    if is_our_own:  # a cluster that began with nftables before v1.31 has got it from us, so no edit of the spec names it
        return f"remove {setting.name} from featureGates in the ConfigMap kube-system/kube-proxy; nftables no longer needs it"
    go_back = f"set spec.images back to {view.state.version}"
    if setting.path.endswith(_ETCD_FLAGS) and setting.name not in ETCD_TUNING:
        return f"{go_back}, because the settings of etcd cannot be changed"
    if _is_only_for_joins(setting):
        return f"remove {setting.name} from {KUBELET_FLAGS} on the hosts that have it"
    return f"hosts are upgraded with the settings that they have, so {go_back} and remove what is named; upgrade when the cluster is Ready"


def _is_only_for_joins(setting: Setting) -> bool:
    """Return True for a flag of the kubelet that no edit of the spec takes from a joined host."""
    return setting.path.endswith((_INIT_FLAGS, _JOIN_FLAGS)) and flag_name(setting.name) in JOIN_ONLY_FLAGS


def upgrade_is_ahead(view: ClusterView) -> bool:
    """Return True if the spec asks for a later minor version and no control plane has begun to take it.

    It is False while a host is broken by an update, because the check must not hold up its repair. It is also False
    while a host is foreign, because such a host cannot pull the programs yet.
    """
    wanted = version_numbers(view.version)[:2]
    if not view.initialized or wanted <= version_numbers(view.state.version)[:2]:
        return False
    hosts = eligible_hosts(view)
    if not hosts or view.updates.updating:
        return False
    if any(host.foreign or earlier_update_failed(view, host) for host in hosts):
        return False
    return all(version_numbers(view.version_of(host))[:2] < wanted for host in hosts)


def _wanted_settings(view: ClusterView) -> list[Setting]:
    """Return the settings that the spec gives to hosts. Of `init`, those count that the first host gets with its next settings."""
    has_first_host = any(host.kubeadm_document == "init" for host in view.joined_control_plane)
    settings = _settings_in(view, view.spec.kubeadm.dump())
    return [each for each in settings if not each.path.endswith(_INIT_FLAGS) or (has_first_host and not _is_only_for_joins(each))]


def _running_settings(view: ClusterView) -> list[Setting]:
    """Return the settings that the hosts have.

    A dry run has not accepted its spec, so that of the record is the one that runs.
    """
    running_spec = view.state.ran.spec or view.state.accepted
    return _settings_in(view, running_spec.get("kubeadm", {}), only_on_hosts=(_INIT_FLAGS, _JOIN_FLAGS))


def _settings_in(view: ClusterView, documents: Mapping[str, Any], only_on_hosts: tuple[str, ...] = ()) -> list[Setting]:
    """Return the flags and feature gates in kubeadm's documents.

    Those in the fields `only_on_hosts` count only while a host's kubelet starts with them.
    """
    found = []
    for field, program in _GATE_FIELDS.items():
        for name, value in _pairs(field_at(documents, *field.split("."))):
            found.append(Setting(program, name, value.lower(), True, f"spec.kubeadm.{field}"))
    for field, program in _FLAG_FIELDS.items():
        for name, value in _pairs(field_at(documents, *field.split("."))):
            if field in only_on_hosts and not _any_kubelet_keeps(view, name, value):
                continue
            found += _settings_of_flag(program, name, value, f"spec.kubeadm.{field}")
    has_pinned_etcd = bool(field_at(documents, "cluster", "etcd", "local", "imageTag"))
    if has_pinned_etcd:
        return [setting for setting in found if setting.program != "etcd"]
    return found


def _any_kubelet_keeps(view: ClusterView, name: str, value: str) -> bool:
    """Return True if the kubelet of a host has this flag now, and would still have it after the upgrade."""
    if name in _DROPPED_BY_UPGRADE:
        return False
    command_lines = (host.facts.kubelet_flags for host in view.hosts.values() if host.facts is not None)
    return any(f" --{name}={value} " in f" {command_line} " for command_line in command_lines)


def _settings_of_flag(program: str, name: str, value: str, path: str) -> list[Setting]:
    """Return a flag as one setting, or `--feature-gates` as one setting for each gate."""
    if name != GATES:
        return [Setting(program, name, value, False, path)]
    gates = (gate.partition("=") for gate in value.split(",") if gate.strip())
    return [Setting(program, gate.strip(), state.strip(), True, path) for gate, _, state in gates]


def _pairs(section: object) -> list[tuple[str, str]]:
    """Return the names and values of a map, or of a list as in v1beta4.

    The API server sorts maps, so they are sorted here too.
    """
    if isinstance(section, Mapping):
        return sorted((str(name), str(value)) for name, value in section.items() if value is not None)
    if not isinstance(section, (list, tuple)):
        return []
    entries = [entry for entry in section if isinstance(entry, Mapping)]
    return [(str(entry.get("name")), str(entry.get("value", ""))) for entry in entries]
