"""Keep a second pod network out of a cluster. Deleting an entry uninstalls nothing, so the state record remembers the first."""

from collections.abc import Mapping
from dataclasses import replace

from sealcluster.api import ClusterImage, SealClusterSpec
from sealcluster.api.field_errors import FieldError
from sealcluster.core.errors import invalid_spec
from sealcluster.core.images.resolved import ImageInfo
from sealcluster.core.network.network_plugins import continues, network_entries, plugin_of
from sealcluster.core.state import StateRecord
from sealcluster.core.state.add_ons import NetworkRecord
from sealcluster.core.view import ClusterView
from sealcluster.rules.add_ons.network_updates import has_other_inputs, is_network, settings_digest
from sealcluster.rules.records.running_spec import accepted_spec

Networks = Mapping[str, NetworkRecord]


def with_former_refs(state: StateRecord, spec: SealClusterSpec) -> StateRecord:
    """Return the record in which each changed application keeps its reference, if no pod network is on record. Call it before the spec is accepted.

    An earlier release may have installed one from an image that only its label makes a pod network. The spec does not tell which entry that is.
    """
    if state.pod_networks or state.accepted.get("images") == spec.dump().get("images"):
        return state
    for name, record in state.guests.items():
        entry, applied = spec.image(name), state.images.get(name)
        if applied is not None and not record.former_ref and (entry is None or entry.ref != applied.ref):
            state = state.with_guest(name, replace(record, former_ref=applied.ref))
    return state


def with_network_recorded(view: ClusterView, image: ImageInfo, state: StateRecord) -> StateRecord:
    """Return the record for an application that is being applied. A pod network takes the place of those that the spec lacks."""
    if not is_network(view, image):
        return state
    others = {name: record for name, record in view.state.pod_networks.items() if view.spec.image(name) is not None}
    return replace(state, pod_networks={**others, image.name: NetworkRecord(image.ref, settings_digest(view, image))})


def refused_networks(state: StateRecord, spec: SealClusterSpec) -> list[FieldError]:
    """Return an error for each entry that this edit would install beside a pod network, as far as the records alone show that.

    `check_single_network` judges the rest: images that only their label makes a pod network, and failed installations.
    """
    installed = {name: record for name, record in state.pod_networks.items() if not _has_failed(state, name)}
    errors = []
    for entry in network_entries(spec):
        first = rival_of(entry, installed, spec)
        if first and not _was_accepted(state, entry):
            errors.append(second_network_error(spec, entry, first, installed[first].ref))
    return errors


def check_single_network(view: ClusterView, image: ImageInfo) -> None:
    """Raise TerminalError for a pod network that would be installed beside another. If none is installed, the first in the spec passes."""
    entry = view.spec.image(image.name)
    if entry is None or not is_network(view, image):
        return
    if image.name in view.state.guests and not has_other_inputs(view, image):
        return
    networks = _observed_networks(view)
    if not networks:
        foremost = next(other for other in view.applications if is_network(view, other))
        networks = {} if foremost.name == image.name else {foremost.name: NetworkRecord(foremost.ref)}
    if first := rival_of(entry, networks, view.spec):
        raise invalid_spec(*_refusal(view.spec, entry, first, networks[first].ref))


def _observed_networks(view: ClusterView) -> Networks:
    """Return the pod networks of which the cluster has something. If none is stored, the images know better than the migration, which has only their names."""
    state = view.state
    networks = state.as_stored().pod_networks
    if not networks:
        applied = (image for image in view.applications if is_network(view, image) and image.name in state.guests)
        deleted = {name: record for name, record in state.pod_networks.items() if view.spec.image(name) is None}
        listed = {image.name: NetworkRecord(state.guests[image.name].former_ref or image.ref) for image in applied}
        networks = deleted | listed or _suspects(view)
    return {name: record for name, record in networks.items() if not _has_left_nothing(view, name)}


def _suspects(view: ClusterView) -> Networks:
    """Return the applications whose entries are deleted, if a pod network runs that no record explains.

    An earlier release may have installed it from an image that only its label makes a pod network.
    """
    state = view.state
    has_network = not view.network.lacks_objects and any(node.ready for node in view.cluster.nodes.values())
    if state.adopted or not has_network:
        return {}
    deleted = (name for name in state.guests if view.spec.image(name) is None and name in state.images)
    return {name: NetworkRecord(state.images[name].ref) for name in deleted}


def rival_of(entry: ClusterImage, networks: Networks, spec: SealClusterSpec) -> str:
    """Return the name of the pod network beside which this entry would be installed; empty if it is one of them, or they are none."""
    if any(continues(entry, name, record.ref, spec) for name, record in networks.items()):
        return ""
    disowned = {other.name for other in spec.images if other.pod_network is False}
    return next((name for name in networks if name not in disowned), "")


def second_network_error(spec: SealClusterSpec, entry: ClusterImage, first: str, first_ref: str) -> FieldError:
    """Return the error for an entry that would be installed beside the pod network of this name and reference."""
    message, remedy = _refusal(spec, entry, first, first_ref)
    return FieldError(f"spec.images[{spec.images.index(entry)}]", f"{message}: {remedy}")


def _refusal(spec: SealClusterSpec, entry: ClusterImage, first: str, first_ref: str) -> tuple[str, str]:
    """Return the message and the remedy for a second pod network."""
    kept = spec.image(first)
    if kept is not None and kept != entry:
        remedy = f"remove {entry.name} from spec.images; if it only adds to {first}, set podNetwork: false for it"
        return f"spec.images has two pod networks, {first} and {entry.name}", remedy
    message = f"{entry.name} ({entry.ref}) would be a second pod network, because {first} ({first_ref}) stays installed"
    return message, f"put the entry {first} with the ref {first_ref} back in its place; another pod network needs a new cluster"


def _was_accepted(state: StateRecord, entry: ClusterImage) -> bool:
    """Return True if the last accepted spec has this plugin under this name, and it was installed or counted as a pod network."""
    accepted = accepted_spec(state)
    former = accepted.image(entry.name) if accepted is not None else None
    if accepted is None or former is None or plugin_of(former.ref) != plugin_of(entry.ref):
        return False
    return entry.name in state.guests or former in network_entries(accepted)


def _has_failed(state: StateRecord, name: str) -> bool:
    """Return True if the last attempt to apply this application has not succeeded."""
    record = state.guests.get(name)
    return record is not None and record.rc != 0


def _has_left_nothing(view: ClusterView, name: str) -> bool:
    """Return True if this pod network has failed, and neither a Ready Node nor a DaemonSet shows that a part of it is installed."""
    if not _has_failed(view.state, name) or not view.cluster.reachable:
        return False
    is_running = any(action.subject == name for action in view.running.values())
    return not is_running and view.network.lacks_objects and not any(node.ready for node in view.cluster.nodes.values())
