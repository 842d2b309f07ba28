"""Tell which edits by hand kubeadm is about to overwrite in CoreDNS's Deployment and in kube-proxy's ConfigMap, and how to keep them.

An upgrade writes the Deployment anew, and a change of settings both objects. The API server notes who has set each field, so no copy of
kubeadm's templates is needed to tell an edit.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from sealcluster.core.cluster_facts import HandEdits
from sealcluster.core.images.resolved import version_numbers
from sealcluster.core.objects import Object, field_at, printable, short_list
from sealcluster.core.view import ClusterView
from sealcluster.render.kubeadm.inputs import FieldError
from sealcluster.render.kubeadm_changes import Documents, kube_proxy_changes
from sealcluster.rules.kubeadm.dns_patch import PATCHED_SINCE
from sealcluster.rules.kubeadm.kubeadm_inputs import cluster_inputs, has_addon
from sealcluster.rules.kubeadm.kubernetes_versions import needs_kubeadm

_OWN_MANAGERS = ("kubeadm", "kubectl-create")
"""The second one is that of a repair, which creates what kubeadm prints."""
_NO_LOSS = ("replicas", "restartedAt")
"""kubeadm keeps the first, and the second is the trace of `kubectl rollout restart`."""
_RESOURCES = {"limits": {"memory": "170Mi"}, "requests": {"cpu": "100m", "memory": "70Mi"}}
"""What kubeadm gives CoreDNS. A field that somebody has set back to these stays theirs."""
_DEEPEST = 12


def kubeadm_is_ahead(view: ClusterView) -> bool:
    """Return True if a control-plane host has yet to get an upgrade or other settings."""
    return _settings_are_ahead(view) or any(needs_kubeadm(view, host) for host in view.joined_control_plane if host.facts and view.images)


def _settings_are_ahead(view: ClusterView) -> bool:
    return any(host.name in view.updates.unconfigured for host in view.control_plane)


def hand_edits(view: ClusterView, deployment: Object, config_map: Object, proxy_settings: object) -> HandEdits:
    """Return what others than kubeadm have set in both objects, and the spec lacks. `proxy_settings` is the document in the ConfigMap."""
    dns = {".".join(path) for fields in _fields_of_others(deployment, "f:spec") for path in _paths(fields) if _is_lost(deployment, path)}
    proxy: list[str] = []
    if any(_fields_of_others(config_map, "f:data")) and isinstance(proxy_settings, Mapping):
        proxy = _lost_proxy_settings(view, proxy_settings)
    return HandEdits(tuple(printable(name, 80) for name in sorted(dns)), tuple(printable(name, 80) for name in proxy))


def _fields_of_others(found: Object, section: str) -> Iterator[Any]:
    """Yield for each other manager the tree of its fields in this section."""
    for entry in field_at(found, "metadata", "managedFields") or ():
        if field_at(entry, "manager") not in _OWN_MANAGERS and (fields := field_at(entry, "fieldsV1", section)):
            yield fields


def _paths(fields: object, above: tuple[str, ...] = ()) -> Iterator[tuple[str, ...]]:
    """Yield the names on the way to each field in such a tree, without the keys of list entries and the levels of the pod's template."""
    below = {key: child for key, child in fields.items() if key != "."} if isinstance(fields, Mapping) and len(above) < _DEEPEST else {}
    if not below:
        yield above
    for key, child in below.items():
        is_shown = key.startswith("f:") and key not in ("f:template", "f:spec")
        name = "restartedAt" if key == "f:kubectl.kubernetes.io/restartedAt" else key.removeprefix("f:")
        yield from _paths(child, (*above, name) if is_shown else above)


def _is_lost(deployment: Object, path: tuple[str, ...]) -> bool:
    """Return False for a field that kubeadm keeps or writes just so, and for one that only identifies a container."""
    if not path or path[-1] in _NO_LOSS or path == ("containers", "name"):
        return False
    if path[:2] != ("containers", "resources"):
        return True
    containers = field_at(deployment, "spec", "template", "spec", "containers") or ()
    return any(field_at(container, *path[1:]) != field_at(_RESOURCES, *path[2:]) for container in containers)


def _lost_proxy_settings(view: ClusterView, stored: Mapping[str, Any]) -> list[str]:
    """Return the fields whose values neither the spec has, nor the one before it."""
    try:
        changes = list(kube_proxy_changes(dict(stored), Documents.of(cluster_inputs(view))))
    except FieldError:  # no such settings are written, and the rollout says why
        return []
    former = (view.state.ran.spec or view.state.accepted).get("kubeadm", {}).get("kubeProxy", {})
    names = (change.name.partition("/")[2] for change in changes)
    return [name for name in names if field_at(former, *name.split(".")) != field_at(stored, *name.split("."))]


def overwrite_warnings(view: ClusterView) -> Iterator[str]:
    """Yield a warning for each of the two objects whose edits the waiting update overwrites."""
    edits = view.cluster.hand_edits
    if edits.dns and has_addon(view, "coredns") and kubeadm_is_ahead(view):
        way = ": put that into the kubeadm patch corednsdeployment.yaml, in patches.directory of spec.kubeadm.init and join"
        if any(each.patches for each in view.updates.registrations.values()):  # only the hosts have their content
            way = ", unless the kubeadm patch corednsdeployment.yaml has it, in patches.directory of spec.kubeadm.init and join"
        if version_numbers(view.version) < (1, PATCHED_SINCE):
            way = f": edit it again afterwards, because kubeadm takes a patch for it only from v1.{PATCHED_SINCE} on"
        yield f"the update overwrites what was edited in the Deployment kube-system/coredns ({short_list(edits.dns, 4)}){way}"
    if edits.proxy and has_addon(view, "kube-proxy") and _settings_are_ahead(view):
        fields = "spec.kubeadm.kubeProxy, and the mode in spec.network.proxyMode" if "mode" in edits.proxy else "spec.kubeadm.kubeProxy"
        what = f"the ConfigMap kube-system/kube-proxy ({short_list(edits.proxy, 4)})"
        yield f"the change of settings overwrites what was edited in {what}: to keep it, set it in {fields}"
