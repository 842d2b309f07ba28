"""Builds the view that the engine would have of a healthy cluster right after an edit, from two manifests alone. Pure.

The hosts have all that the former manifest asks for, so the engine's own rules tell what they lack. What no file tells is assumed, in
several ways. What follows under all of `ASSUMPTIONS` is certain, and the rest may happen.
"""

import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from typing import NamedTuple

from sealcluster.api import ClusterImage, Host, Reboot, SealClusterSpec
from sealcluster.core.cluster_facts import ClusterFacts, NodeFacts
from sealcluster.core.digest import digest
from sealcluster.core.errors import TerminalError
from sealcluster.core.facts import HostFacts, JournalEntry, ManagedFile
from sealcluster.core.host_view import HostView
from sealcluster.core.images.builtin import KUBERNETES, is_built_in, is_chart
from sealcluster.core.images.resolved import ImageInfo, Part
from sealcluster.core.journal_steps import INIT_JOB, INIT_SCRIPT, JOIN_JOB, ROOTFS_FILES_JOB, ROOTFS_PARTS_JOB, SETTINGS_JOB
from sealcluster.core.kubeadm.api_server_files import digests
from sealcluster.core.network.network_plugins import network_entries
from sealcluster.core.state import StateRecord
from sealcluster.core.state.kubeadm import InitRecord
from sealcluster.core.view import ClusterView
from sealcluster.render.kubeadm.inputs import NEWEST_MINOR
from sealcluster.rules.hosts.distribute_rootfs import rootfs_digest
from sealcluster.rules.hosts.host_scripts import due_scripts
from sealcluster.rules.kubeadm.kubelet_settings import wanted_capacity
from sealcluster.rules.kubeadm.taints import wanted_taints
from sealcluster.rules.names import CONTROL_PLANE_TAINTS
from sealcluster.rules.versions.edit_steps import Manifest, staying_hosts
from sealcluster.rules.versions.releases import root_entry, version_in

RecipeFiles = Callable[[ClusterImage], ImageInfo | None]
"""Returns the variables, labels and files of an entry's built-in image, or None for any other image."""

_ARCH = "amd64"
_VERSION = f"v1.{NEWEST_MINOR}.0"
"""Another version shows in the image's digest. The same one in both views keeps kubeadm's documents comparable."""
_EVERY_VARIABLE = {"etc/unknown.tmpl": "{{ range $name, $value := .Env }}{{ $name }}={{ $value }}\n{{ end }}"}


class Assumption(NamedTuple):
    """Answers to what only the cluster knows."""

    is_worst: bool
    """True if all that is unknown has an effect: an image is a patch that uses every variable, a new tag is new content, and so on."""
    protects_hosts: bool
    memory_mib: int = 0
    cpus: int = 0


ASSUMPTIONS = (
    Assumption(is_worst=False, protects_hosts=False),
    Assumption(is_worst=False, protects_hosts=True, memory_mib=1 << 20, cpus=256),
    Assumption(is_worst=True, protects_hosts=True),
)
"""What a kubelet reserves by default is nothing in an old cluster, and otherwise depends on the host's size."""


@dataclass(frozen=True)
class AssumedCluster:
    """The cluster to which one edit is made, under one assumption."""

    before: SealClusterSpec
    after: SealClusterSpec
    assumption: Assumption
    recipe_files: RecipeFiles

    def views(self, former: Manifest, edited: Manifest) -> tuple[ClusterView, ClusterView]:
        """Return the views of both manifests, which are those of the edit or of a step of it. Both have only the hosts that stay."""
        staying = staying_hosts(former.spec, edited.spec)
        blank = HostFacts("", "", "", _ARCH, 0.0, cpus=self.assumption.cpus, memory_mib=self.assumption.memory_mib)
        joined = {host.name: HostView(host.name, host, facts=replace(blank, journal=self._first_jobs(host))) for host, _ in staying}
        old = self._view(former, joined)
        has_ignored_reboots = self.assumption.is_worst and former.spec.rollout.reboot is not Reboot.IF_REQUIRED
        blank = replace(blank, reboot_required=has_ignored_reboots)
        hosts = {host.name: HostView(host.name, host, facts=_up_to_date(old, old.hosts[host.name], blank)) for _, host in staying}
        return old, self._view(edited, hosts)

    def _first_jobs(self, host: Host) -> dict[str, JournalEntry]:
        """Return the journal of a host that has just joined. Any control-plane host may be the one that ran `kubeadm init`, or none."""
        ran_init = host.is_control_plane and self.assumption.is_worst
        return _journal(dict.fromkeys((JOIN_JOB, INIT_JOB) if ran_init else (JOIN_JOB,), ""))

    def nodes(self) -> ClusterFacts:
        """Return the Nodes during the rollout. Hosts join, leave and get their taints meanwhile, so at worst all of that comes in time."""
        old, new = _nodes(self.before), _nodes(self.after)
        if self.assumption.is_worst:
            return ClusterFacts(nodes=old | new | {name: node for name, node in old.items() if not node.taints})
        staying = (host.name for host, _ in staying_hosts(self.before, self.after))
        return ClusterFacts(nodes={name: old[name] if old[name].taints else new[name] for name in staying})

    def _view(self, manifest: Manifest, hosts: Mapping[str, HostView]) -> ClusterView:
        spec = manifest.spec
        state = StateRecord("", init=InitRecord(etcd_cluster_id="assumed"), version=_VERSION, protects_hosts=self.assumption.protects_hosts)
        texts = {place: manifest.text(place) for place in spec.referenced_texts()}
        # The stand-in for an unknown text is a map in YAML, so that it also serves as values and for a merge.
        values = {place: text.value if text.is_known else f"unknown: x{digest(*place, text.value)}" for place, text in texts.items()}
        images = {_ARCH: tuple(self._image(spec, entry) for entry in spec.images)}
        return ClusterView("", "", 0, spec, state, hosts, images, config_texts=values, rootfs_digest=self._rootfs_digest)

    def _rootfs_digest(self, view: ClusterView, host: HostView) -> str:
        """Return the digest of a host's files. An unknown image may have a config's text already, or a template that replaces it."""
        has_known_files = view.rootfs is not None and is_built_in(view.rootfs.ref)
        if not has_known_files and not self.assumption.is_worst:
            return ""
        try:
            return rootfs_digest(view, host)
        except TerminalError:  # the real image may have the file that a config needs
            return digest(repr([config.dump() for config in view.spec.configs])) if self.assumption.is_worst else ""

    def _image(self, spec: SealClusterSpec, entry: ClusterImage) -> ImageInfo:
        """Return the image of an entry. Only a built-in one has known files."""
        kind, identity = self._type(spec, entry), self._identity(entry)
        templates = _EVERY_VARIABLE if self.assumption.is_worst else {}
        image = self.recipe_files(entry) or ImageInfo(entry.ref, entry.name, "", _ARCH, kind, templates=templates)
        return replace(image, ref=entry.ref, digest=identity, arch=_ARCH, type=kind, version=_VERSION, parts=(Part(identity, 0),))

    def _type(self, spec: SealClusterSpec, entry: ClusterImage) -> str:
        """Return the type of an entry's image. Unless a name says which one is Kubernetes, the first one that can be is."""
        applications = {each.name for revision in (self.before, self.after) for each in revision.images if _is_application(each)}
        applications |= {each.name for each in network_entries(spec)}
        others = (each for each in spec.images if each.name not in applications)
        if entry is (root_entry(spec) or next(others, None)):
            return "rootfs"
        return "patch" if self.assumption.is_worst and entry.name not in applications else "application"

    def _identity(self, entry: ClusterImage) -> str:
        """Return a digest that differs between the revisions if the image does."""
        if self.assumption.is_worst:
            return digest(entry.ref, entry.recipe or 0, json.dumps(entry.minimums, sort_keys=True))
        # A mirror may have the same content, and a cluster may run the recipe already that only one revision names.
        namesakes = (each.image(entry.name) for each in (self.before, self.after))
        has_recipes = all(each is not None and each.recipe for each in namesakes)
        return digest(version_in(entry.ref), (entry.recipe or 0) if has_recipes else 0)


def _is_application(entry: ClusterImage) -> bool:
    """Return True if the entry alone shows that its image changes no host."""
    has_fields_of_one = any((entry.values, entry.values_from, entry.mode, entry.pod_network, entry.take_over, entry.delete_hooks))
    return has_fields_of_one or is_chart(entry.ref) or (is_built_in(entry.ref) and not entry.ref.startswith(KUBERNETES))


def _up_to_date(view: ClusterView, host: HostView, blank: HostFacts) -> HostFacts:
    """Return the facts of a host that has all that this view's spec asks for."""
    updates = view.updates
    revision = updates.revision(host)
    done = {
        **dict.fromkeys(host.facts.journal if host.facts else (), ""),
        ROOTFS_PARTS_JOB: revision.parts,
        ROOTFS_FILES_JOB: updates.rootfs_digests[host.name],
        INIT_SCRIPT: revision.init,
        SETTINGS_JOB: updates.settings_of(host),
        **{script.step: script.digest for script in due_scripts(view, host)},
    }
    files = {path: ManagedFile(content or "", content) for path, content in digests(updates.api_server_files).items()}
    capacity = json.dumps(wanted_capacity(view, host), default=str)
    registration = updates.registration(host)
    blank = replace(blank, registration=registration, kubelet_flags=" ".join(registration.flags))
    return replace(blank, journal=_journal(done), files=files, kubelet_patch=host.kubelet_text, kubelet_capacity=capacity)


def _journal(done: Mapping[str, str]) -> dict[str, JournalEntry]:
    return {step: JournalEntry(step, identity, 1, "done") for step, identity in done.items()}


def _nodes(spec: SealClusterSpec) -> dict[str, NodeFacts]:
    """Return the Nodes of a cluster with this spec. Of their taints, they have only that of the control plane."""
    view = ClusterView("", "", 0, spec, StateRecord(""), {host.name: HostView(host.name, host) for host in spec.hosts})
    nodes = {}
    for host in view.desired_hosts:
        node = NodeFacts(host.name, "", ready=True, our_taints=frozenset())
        taints = (taint for taint in wanted_taints(view, host, node) or () if taint[0] in CONTROL_PLANE_TAINTS)
        nodes[host.name] = replace(node, taints=tuple(taints))
    return nodes
