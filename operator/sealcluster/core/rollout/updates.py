"""Which hosts run something else than the spec asks for: images, files, settings. A host changes only when its update begins."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass

from sealcluster import api
from sealcluster.api.registration import DOCUMENTS, Registration
from sealcluster.core.digest import digest, digest_items
from sealcluster.core.disruption.drain_purpose import Purpose, drained_for
from sealcluster.core.facts import HostFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.images.resolved import Revision, image_set, version_numbers
from sealcluster.core.journal_steps import (
    INIT_SCRIPT,
    RETURN_JOB,
    ROOTFS_FILES_JOB,
    ROOTFS_PARTS_JOB,
    SETTINGS_JOB,
    UPDATE_JOB,
    UPGRADE_JOB,
)
from sealcluster.core.kubeadm.api_server_files import digests, present_digests, wanted_files
from sealcluster.core.observed_cluster import ObservedCluster
from sealcluster.core.ops import KUBELET_REFUSED, File
from sealcluster.core.paths import API_SERVER_MANIFEST, ETCD_MANIFEST
from sealcluster.core.reuse import cached_property


@dataclass(frozen=True)
class Updates:
    """What differs in one view of a cluster."""

    view: ObservedCluster
    rootfs_digest: Callable[[HostView], str]
    """Returns a host's entry of `rootfs_digests`. It takes rendered files, which this layer cannot make."""

    @cached_property
    def revisions(self) -> Mapping[str, Revision]:
        """What the spec's rootfs and patch images install, by architecture."""
        return {arch: Revision(image_set(images)) for arch, images in self.view.images.items()}

    def revision(self, host: HostView) -> Revision:
        """What the spec's images install on this host."""
        return self.revisions.get(host.facts.arch if host.facts is not None else "", Revision(()))

    @cached_property
    def outdated(self) -> frozenset[str]:
        """Joined hosts that run other images than the spec's, or files rendered from other settings. Nothing on them changes until their update
        begins."""
        return frozenset(name for name, begun in self._not_updated.items() if not begun)

    @cached_property
    def updating(self) -> frozenset[str]:
        """Joined hosts whose update to the spec's images has begun and not ended."""
        return frozenset(name for name, begun in self._not_updated.items() if begun)

    @cached_property
    def spec_settings(self) -> Mapping[str, str]:
        """The spec's settings that the cluster keeps in its own configuration, by path."""
        return api.settings(self.view.spec)

    @cached_property
    def settings(self) -> str:
        """Identity of these settings."""
        return digest_items(self.spec_settings.items())

    @cached_property
    def recorded_settings(self) -> str:
        """Identity of the last settings that all hosts had."""
        return digest_items((path, self.view.state.made_from.get(path, value)) for path, value in self.spec_settings.items())

    @cached_property
    def api_server_files(self) -> Mapping[str, File]:
        """The files of `spec.apiServer`, by the flag that names them."""
        return wanted_files(self.view.spec, self.view.config_texts)

    @cached_property
    def control_plane_settings(self) -> str:
        """Identity of the settings together with these files."""
        paths = [file.path for file in self.api_server_files.values()]
        return digest(self.settings, *paths) if paths else self.settings

    @cached_property
    def registrations(self) -> Mapping[str, Registration]:
        """The spec's flags for the kubelet and its patches, by document."""
        return {key: Registration.of(getattr(self.view.spec.kubeadm, key)) for key in DOCUMENTS}

    @cached_property
    def first_registrations(self) -> Mapping[str, Registration]:
        """The same before their first change. A dry run has not accepted its spec, so that change may be the one that it plans."""
        state = self.view.state
        if not state.accepted:
            return self.registrations
        documents = state.first_documents or state.accepted.get("kubeadm", {})
        return {key: Registration.of(documents.get(key)) for key in DOCUMENTS}

    def registration(self, host: HostView) -> Registration:
        """The flags and patches that this joined host needs. One that was removed from the spec keeps those that it has."""
        return self.given_registration(host) if host.spec is None else self.registrations[host.kubeadm_document]

    def given_registration(self, host: HostView) -> Registration:
        """Those that it has got. A host without a note counts as having the first ones, so that a new release alone restarts no kubelet."""
        noted = host.facts.registration if host.facts is not None else None
        return self.first_registrations[host.kubeadm_document] if noted is None else noted

    def settings_of(self, host: HostView) -> str:
        """Identity of the settings that this host needs."""
        documents, registration = self._documents_of(host), self.registration(host)
        return documents if registration.is_empty else digest(documents, registration.text)

    def _documents_of(self, host: HostView) -> str:
        """Identity of its settings without flags and patches, as earlier releases had it. The API server's files do not concern workers."""
        shared = self.control_plane_settings if host.is_control_plane else self.settings
        return digest(shared, host.kubelet_text) if host.kubelet_text else shared

    @cached_property
    def unconfigured(self) -> frozenset[str]:
        """Joined hosts that have other settings than the spec's."""
        found = set()
        for host in self.view.hosts.values() if self.view.initialized else ():
            if host.facts is None or not self.view.joined(host):
                continue
            entry = host.facts.journal.get(SETTINGS_JOB)
            # A restore has replaced the static pods, and with them the settings.
            lost = RETURN_JOB in host.facts.journal and not host.facts.after(SETTINGS_JOB, RETURN_JOB)
            lost |= host.foreign and entry is None and bool(self.view.images)  # it has another tool's defaults
            if lost or not self._is_configured(host, host.facts):
                found.add(host.name)
        return frozenset(found)

    @cached_property
    def refusing_kubelets(self) -> tuple[HostView, ...]:
        """Unconfigured hosts of the spec whose kubelet has refused the settings that it tried last. Those in maintenance are left out."""
        hosts = (host for host in self.view.desired_hosts if host.name in self.unconfigured and not host.set_aside)
        entries = ((host, host.facts.journal.get(SETTINGS_JOB)) for host in hosts if host.facts is not None)
        return tuple(host for host, entry in entries if entry is not None and entry.rc == KUBELET_REFUSED)

    @cached_property
    def narrowing_settings(self) -> dict[str, list[str]]:
        """By host: what `rules.kubeadm.kubelet_settings` has found in this view. A plan asks several times for each unconfigured host."""
        return {}

    def _is_configured(self, host: HostView, facts: HostFacts) -> bool:
        """True unless the host is known to have other settings. While a file of the API server is missing, nobody can compare those files."""
        if facts.kubelet_patch != host.kubelet_text or self.given_registration(host) != self.registration(host):
            return False
        lacks_a_file = len(self.api_server_files) < len(self.view.spec.api_server_places())
        is_unknown = host.is_control_plane and lacks_a_file
        if host.is_control_plane and not is_unknown and self._has_other_api_server_files(facts):
            return False
        if SETTINGS_JOB not in facts.journal:
            own = host.entry.joined_settings if host.entry is not None else ""
            return (own or self.recorded_settings) == self.settings
        if is_unknown:
            return host.done(SETTINGS_JOB)
        return host.done(SETTINGS_JOB, self.settings_of(host)) or host.done(SETTINGS_JOB, self._documents_of(host))

    def _has_other_api_server_files(self, facts: HostFacts) -> bool:
        """True if a file of the spec is missing or changed on a control-plane host, or if the host has joined with others."""
        wanted, present = digests(self.api_server_files), present_digests(facts)
        if SETTINGS_JOB not in facts.journal:
            return present != wanted
        return not wanted.items() <= present.items()  # former files stay for the return to an earlier version

    @cached_property
    def outdated_control_plane(self) -> str:
        """A control-plane host that does not run the spec's images yet; empty: none. New members and applications may need another API server."""
        return next((h.name for h in self.view.control_plane if h.name in self.other_images or h.name in self.ahead), "")

    @cached_property
    def awaited_by_new_workers(self) -> str:
        """A control-plane host whose update has to end before a worker joins; empty: none.

        A worker needs a control plane of its own Kubernetes version that is ours, and that is not being updated just now.
        An update to other images of the same version may wait for days, so it keeps no worker out.
        """
        if not self.outdated_control_plane:
            return ""
        for host in self.view.control_plane:
            needs_more_than_images = host.foreign or self.view.version_of(host) != self.view.version
            if host.name in self.ahead or (host.name in self.other_images and needs_more_than_images):
                return host.name
        return self.updating_control_plane

    @cached_property
    def updating_control_plane(self) -> str:
        """A control-plane host whose update has begun and not ended, and which may therefore stop at any time; empty: none."""
        hosts = (h for h in self.view.control_plane if not h.set_aside)
        return next((h.name for h in hosts if h.name in self.updating or drained_for(h.entry) is Purpose.UPDATE), "")

    @cached_property
    def other_images(self) -> frozenset[str]:
        """Joined hosts that do not run the spec's images."""
        found = set()
        for host in self.view.hosts.values() if self.view.initialized else ():
            revision = self.revision(host)
            if host.facts is not None and revision.images and self.view.joined(host) and not _runs(host.facts, revision):
                found.add(host.name)
        return frozenset(found)

    @cached_property
    def _not_updated(self) -> Mapping[str, bool]:
        """Joined hosts that do not run the spec's images with the files that the spec wants, and whether their update has begun."""
        found = {}
        for host in self.view.hosts.values() if self.view.initialized else ():
            if host.facts is None or not self.revision(host).images or not self.view.joined(host):
                continue
            wanted, entry = self.rootfs_digests[host.name], host.facts.journal.get(ROOTFS_FILES_JOB)
            # Files that are not on record are written again without an update.
            other_files = bool(wanted) and entry is not None and entry.state == "done" and entry.digest != wanted
            # The permission may be older: the spec went back before the update changed anything, and the host took pods again.
            begun = drained_for(host.entry) is Purpose.UPDATE and host.facts.done(UPDATE_JOB, self.update_digest(host))
            if host.name in self.other_images or other_files or (begun and not host.facts.after(INIT_SCRIPT, UPDATE_JOB)):
                found[host.name] = begun
        return found

    def update_digest(self, host: HostView) -> str:
        """Identity of the update that brings the spec's images and files to the host."""
        return digest(self.revision(host).digest, self.rootfs_digests[host.name])

    @cached_property
    def rootfs_digests(self) -> Mapping[str, str]:
        """By host: the digest with which its journal has `ROOTFS_FILES_JOB` once its root file system is the spec's; empty while that is unknown."""
        return {name: self.rootfs_digest(host) if host.facts is not None else "" for name, host in self.view.hosts.items()}

    @cached_property
    def ahead(self) -> frozenset[str]:
        """Joined control-plane hosts with newer static pods than those of the images. kubeadm cannot take them back."""
        hosts = self.view.control_plane if self.view.images else ()
        return frozenset(h.name for h in hosts if h.facts is not None and self.view.joined(h) and self._ahead(h, h.facts))

    def _ahead(self, host: HostView, facts: HostFacts) -> bool:
        wanted, running = version_numbers(self.view.version), version_numbers(self.view.version_of(host))
        if running == wanted:  # an upgrade that was interrupted may have replaced etcd alone: kubeadm begins with it
            changed = {name for name, pod in facts.static_pods.items() if pod.actual not in (None, pod.written)}
            interrupted = UPGRADE_JOB in facts.journal and not facts.done(UPGRADE_JOB)
            return interrupted and ETCD_MANIFEST in changed and API_SERVER_MANIFEST not in changed
        # Somebody may have installed another patch by hand. It matters only if we replace it, or if we installed it.
        parts = 3 if host.name in self.outdated or self.view.version in facts.previous_versions else 2
        return running[:parts] > wanted[:parts]


def _runs(facts: HostFacts, revision: Revision) -> bool:
    """True if the images' init script ran after their files were installed."""
    return (
        facts.done(ROOTFS_PARTS_JOB, revision.parts)
        and facts.done(INIT_SCRIPT, revision.init)
        and facts.after(INIT_SCRIPT, ROOTFS_PARTS_JOB)
    )
