"""Tell an update of the pod network, which restarts it on every host, from its first installation and its repair. Pure."""

import json
from collections.abc import Iterator, Mapping

from sealcluster.core.digest import digest, digest_items
from sealcluster.core.errors import TerminalError
from sealcluster.core.images.resolved import ImageInfo
from sealcluster.core.network.network_plugins import network_entries
from sealcluster.core.observed_cluster import is_add_on
from sealcluster.core.state.add_ons import STARTED
from sealcluster.core.view import ClusterView
from sealcluster.rules.add_ons.commands import digests_of_all_architectures
from sealcluster.rules.add_ons.configs import configs_digest
from sealcluster.rules.add_ons.inputs import FILES, wanted_add_on
from sealcluster.rules.add_ons.state import Need, current_facts, is_left_alone, judge_add_on
from sealcluster.rules.hosts.environment import entry_env
from sealcluster.rules.missing_inputs import is_held


def is_network(view: ClusterView, image: ImageInfo) -> bool:
    """Return True if the application is the pod network. In a spec that declares none, a well-known name is enough."""
    if any(view.is_pod_network(other) for other in view.applications):
        return view.is_pod_network(image)
    return any(entry.name == image.name for entry in network_entries(view.spec))


def is_network_update(view: ClusterView, image: ImageInfo) -> bool:
    """Return True if the spec asks for a change of the installed pod network, and that change has not begun."""
    if not is_network(view, image) or is_left_alone(view, image.name) or is_held(view, image.name):
        return False
    if image.name not in view.state.guests and _has_lost_its_record(view, image):
        return True
    if image.name not in view.state.guests:  # under another name, it may be installed all the same
        former_names = view.state.pod_networks.keys() - {entry.name for entry in view.spec.images}
        return any(view.state.guests[name].rc == 0 for name in former_names if name in view.state.guests)
    try:
        return has_other_inputs(view, image) and (not is_add_on(view.spec, image) or judge_add_on(view, image).need is Need.APPLY)
    except TerminalError:  # the phase reports values that cannot be read, and applies nothing
        return False


def _has_lost_its_record(view: ClusterView, image: ImageInfo) -> bool:
    """Return True if another version of this pod network was applied last. A restore drops the records that are newer than its snapshot."""
    network = view.state.pod_networks.get(image.name)
    return network is not None and (network.ref != image.ref or network.settings not in ("", settings_digest(view, image)))


def has_network_update(view: ClusterView) -> bool:
    """Return True if an update of the pod network has yet to begin."""
    return any(is_network_update(view, image) for image in view.applications)


def has_other_inputs(view: ClusterView, image: ImageInfo) -> bool:
    """Return True if the spec has another image, or other values, variables or configs than the application was last applied with.

    Files that only follow the cluster do not count: a template must get the address of another control-plane host at once.
    Raises TerminalError if the values or templates of an add-on cannot be read.
    """
    record = view.state.guests[image.name]
    if not is_add_on(view.spec, image):
        return record.digest not in digests_of_all_architectures(view, image) or record.configs not in ("", configs_digest(view, image))
    wanted = wanted_add_on(view, image.name)
    if _without_files(record.inputs) != _without_files(wanted.inputs):
        return True
    network = view.state.pod_networks.get(image.name)
    has_other_settings = network is not None and network.settings not in ("", settings_digest(view, image))
    return has_other_settings and record.digest != wanted.digest


def settings_digest(view: ClusterView, image: ImageInfo) -> str:
    """Return the digest of the spec's configs for this application, and of the spec's variables that its templates mention."""
    env = {**entry_env(view, image), **view.spec.env}
    used = ((name, value) for name, value in env.items() if any(name in text for text in image.templates.values()))
    return digest(configs_digest(view, image), digest_items(used))


def network_to_approve(view: ClusterView) -> Iterator[str]:
    """Yield what an approval of the pod network covers, besides variables and configs. It stays the same when the network is applied."""
    # People who can read the status must not be able to try out passwords in the values against it.
    yield view.state.first_registry_password or view.registry_password
    for image in view.images[min(view.images)] if view.images else ():
        entry = view.spec.image(image.name)
        if entry is not None and is_network(view, image):
            yield from (image.digest, json.dumps(entry.dump(), sort_keys=True))
            yield from (view.config_texts.get(source.place, "") for source in entry.values_from or ())


def is_out_of_order(view: ClusterView, image: ImageInfo) -> bool:
    """Return True if the pod network is half applied, has lost objects for good, or works on no host: its update cannot wait for a window.

    A fault of some hosts is not enough: the update would restart the network on all the others.
    """
    record = view.state.guests.get(image.name)
    if record is not None and record.rc != 0:
        return True
    facts = current_facts(view, image.name)
    if facts is not None and facts.missing and not facts.keeps_manifests:
        return True
    nodes = view.cluster.nodes
    failing = view.network.broken_on.union(view.network.without_agent if view.network.faults else ())
    return bool(nodes) and all(name in failing or not node.ready for name, node in nodes.items())


def needs_repair(view: ClusterView, image: ImageInfo) -> bool:
    """Return True if this pod network's objects are gone, and a person has asked to retry since it was applied.

    The objects of a pod network that is not built in are not known for sure, so the cluster must also be unhealthy,
    or an earlier repair must have failed. One that was interrupted goes on.
    """
    record = view.state.guests.get(image.name)
    if view.retried_at is None or record is None or (record.time >= view.retried_at and record.rc != STARTED):
        return False
    if not view.is_pod_network(image) or not view.network.lacks_objects:
        return False
    return view.network.built_in or record.rc != 0 or not view.healthy or bool(view.network.remark)


def _without_files(inputs: Mapping[str, str]) -> dict[str, str]:
    return {key: value for key, value in inputs.items() if key != FILES}
