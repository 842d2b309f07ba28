"""Why an application must not be applied, or Kubernetes not be upgraded beneath an add-on. Pure."""

from __future__ import annotations

from collections.abc import Iterator

from sealcluster.api import ApplicationMode, ClusterImage
from sealcluster.api.built_in import add_on_name, add_on_sources
from sealcluster.api.conditions import Reason
from sealcluster.api.validation.add_ons import value_errors
from sealcluster.core.add_ons import SUPPORTED_KUBERNETES
from sealcluster.core.builtin import CILIUM
from sealcluster.core.errors import TerminalError
from sealcluster.core.images import ImageInfo, version_numbers
from sealcluster.core.objects import field_at
from sealcluster.core.observed_cluster import is_add_on
from sealcluster.core.plan import Problem
from sealcluster.core.view import ClusterView
from sealcluster.render.gotemplate.semver import satisfies
from sealcluster.render.gotemplate.values import ValueProblem
from sealcluster.rules.add_on_inputs import effective_values, given_values, wanted_add_on
from sealcluster.rules.kubeadm_inputs import cluster_inputs


def check_application(view: ClusterView, image: ImageInfo) -> None:
    """Raise TerminalError if what the spec asks of this application cannot be done."""
    entry = view.spec.image(image.name)
    assert entry is not None
    path = f"spec.images[{view.spec.images.index(entry)}]"
    if entry.is_removed:
        _check_removal(view, image, path)
        return
    _check_single_network(view, image)
    if not is_add_on(view.spec, image):
        if entry.values or entry.values_from:
            raise _invalid(f"{path}.values: image {image.name} has commands of its own, and takes no values", "use env or spec.configs")
        return
    if name := add_on_name(entry.ref):
        for error in value_errors(view.spec, name, given_values(view, entry), f"{path}.values"):
            raise _invalid(str(error), "correct the add-on's values")
        _check_cluster(view, entry, image)
    wanted_add_on(view, image.name)


def check_version(view: ClusterView, image: ImageInfo) -> None:
    """Raise TerminalError if this add-on does not support the spec's version of Kubernetes, unless it is only to be installed once."""
    entry = view.spec.image(image.name)
    if entry is None or entry.mode is ApplicationMode.INSTALL_ONCE:
        return
    version = view.destination or view.version
    constraint = image.labels.get(SUPPORTED_KUBERNETES, "")
    if _supports(constraint, version):
        return
    name = add_on_name(image.ref)
    fitting = release_for(name, version) if name else ""
    remedy = f"set its ref to {fitting}, which does" if fitting else "use another version of it or of Kubernetes"
    raise TerminalError(
        f"the add-on {image.name} ({image.ref}) supports Kubernetes {constraint[:80]}, but not {version}",
        reason=Reason.UPGRADE_NOT_SUPPORTED,
        remedy=f"{remedy}; or set its mode to InstallOnce or Remove, so that SealCluster does not answer for it",
    )


def check_new_cluster(view: ClusterView) -> None:
    """Raise TerminalError for the first application of a new cluster that would be refused later, when hosts were changed."""
    for image in view.applications:
        check_application(view, image)
        if is_add_on(view.spec, image):
            check_version(view, image)


def obstacles_to_upgrade(view: ClusterView, phase: str) -> Iterator[Problem]:
    """Yield a problem for each managed add-on that does not support the version to which the hosts are about to be upgraded."""
    if version_numbers(view.destination or view.version)[:2] <= version_numbers(view.state.version)[:2]:
        return
    for image in view.applications:
        if not is_add_on(view.spec, image):
            continue
        try:
            check_version(view, image)
        except TerminalError as error:
            yield Problem(error.reason, error.message, phase=phase, remedy=error.remedy, cluster=True)


def release_for(name: str, kubernetes: str) -> str:
    """Return the reference of the newest release of a built-in add-on that supports this version; empty if none does."""
    releases = add_on_sources(name)["releases"]
    fitting = [release for release, constraint in releases.items() if _supports(constraint, kubernetes)]
    return f"{name}:v{max(fitting, key=version_numbers)}" if fitting else ""


def _supports(constraint: str, version: str) -> bool:
    """Return False only if both can be read and do not match. Helm has the last word on a chart's own constraint."""
    try:
        return not constraint or satisfies(constraint, version)
    except ValueProblem:
        return True


def _check_removal(view: ClusterView, image: ImageInfo, path: str) -> None:
    if view.is_pod_network(image):
        raise _invalid(f"{path}.mode: {image.name} is the pod network, and all pods would lose theirs", "take mode: Remove back")
    if not is_add_on(view.spec, image):
        remedy = "delete its objects yourself, and then its entry"
        raise _invalid(f"{path}.mode: image {image.name} has commands of its own, so nobody knows what they have installed", remedy)


def _check_single_network(view: ClusterView, image: ImageInfo) -> None:
    """Refuse a second pod network before its first installation. The first of a new cluster goes ahead."""
    if not view.is_pod_network(image) or image.name in view.state.guests:
        return
    networks = [other.name for other in view.applications if view.is_pod_network(other)]
    first = next((name for name in networks if name in view.state.guests), networks[0])
    if first != image.name:
        remedy = f"remove one of them from spec.images; if {image.name} only adds to {first}, set podNetwork: false for it"
        raise _invalid(f"spec.images has two pod networks, {first} and {image.name}", remedy)


def _check_cluster(view: ClusterView, entry: ClusterImage, image: ImageInfo) -> None:
    """Refuse a built-in add-on that would start, but not work with the cluster's settings."""
    name, documents = add_on_name(entry.ref), view.spec.kubeadm
    if name == CILIUM and _goes_without_kube_proxy(view) and not effective_values(view, entry, image)["replaceKubeProxy"]:
        raise _invalid("spec.kubeadm leaves kube-proxy out, so no Service would answer", "set the value replaceKubeProxy of cilium to true")
    lacks_strict_arp = name == "metallb" and not field_at(documents.kube_proxy, "ipvs", "strictARP")
    if lacks_strict_arp and documents.kube_proxy.get("mode", cluster_inputs(view).proxy_mode) == "ipvs":
        problem = "with kube-proxy in IPVS mode, every host would answer for the addresses of metallb"
        raise _invalid(problem, "set spec.kubeadm.kubeProxy.ipvs.strictARP to true")
    if name == "metrics-server" and effective_values(view, entry, image)["verifyKubelets"] and not _kubelets_are_verifiable(view):
        problem = "the kubelets of this cluster sign their own certificates, so metrics-server cannot verify them"
        raise _invalid(problem, "to read their metrics all the same, set its value verifyKubelets to false")


def _goes_without_kube_proxy(view: ClusterView) -> bool:
    skipped = view.spec.kubeadm.init.get("skipPhases") or ()
    return "addon/kube-proxy" in skipped or bool(field_at(view.spec.kubeadm.cluster, "proxy", "disabled"))


def _kubelets_are_verifiable(view: ClusterView) -> bool:
    is_hardened = view.state.hardened or not (view.initialized or view.state.adopted or view.spec.adopt or view.state.rebuild)
    return bool(view.spec.kubeadm.kubelet.get("serverTLSBootstrap", is_hardened))


def _invalid(message: str, remedy: str) -> TerminalError:
    return TerminalError(message, reason=Reason.INVALID_SPEC, remedy=remedy)
