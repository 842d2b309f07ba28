"""Make the authorisations for all that cannot be undone. No other module does. Pure.

Each function asks the view itself, and returns None if it finds no basis there, whatever the calling phase has concluded.
`view.spec` is always an accepted spec, so one that waits or was refused authorises nothing.
"""

from sealcluster.core.etcd.quorum import etcd_state
from sealcluster.core.host_view import HostView
from sealcluster.core.journal_steps import INIT_JOB, JOIN_JOB
from sealcluster.core.safety.activities import running_restore
from sealcluster.core.safety.authorisation import Authorisation, Basis, Loss
from sealcluster.core.view import ClusterView
from sealcluster.rules.removal.host_removal import only_undoes_adoption, request_to_remove
from sealcluster.rules.repair.repair_evidence import reaches_a_registry
from sealcluster.rules.repair.treatment import is_asked


def to_clean(view: ClusterView, host: HostView) -> Authorisation | None:
    """Authorise the cleaning of a host whose removal a person has asked for."""
    request = request_to_remove(view, host)
    loss = Loss.RECORDS_ON_HOST if only_undoes_adoption(view) else Loss.HOST
    return _for_recorded_machine(host, Basis.REQUESTED, loss, request) if request else None


def to_remove_member(view: ClusterView, host: HostView) -> Authorisation | None:
    """Authorise the removal of the host's etcd member. Unless the host was asked to leave, the job must compare the others first."""
    if request := request_to_remove(view, host):
        return _for_recorded_machine(host, Basis.REQUESTED, Loss.MEMBER, request)
    return _for_recorded_machine(host, Basis.REPLACEABLE, Loss.COMPARED_MEMBER, "they have every write")


def to_set_data_aside(view: ClusterView, host: HostView) -> Authorisation | None:
    """Authorise that a host begins anew, and keeps its former data in another directory. It must have no vote in etcd."""
    if request := running_restore(view.state):
        return _for_recorded_machine(host, Basis.REQUESTED, Loss.MEMBER_DATA, f"the restore of {request}")
    if host.was_control_plane:
        voters = [voter.name for voter in etcd_state(view).voters]
        if not voters or host.name in voters:
            return None
    return _for_recorded_machine(host, Basis.REPLACEABLE, Loss.MEMBER_DATA, "it gets new ones from the cluster")


def to_restore(view: ClusterView, host: HostView) -> Authorisation | None:
    """Authorise that a snapshot becomes etcd's data, for an accepted restore or the recovery from a backup."""
    if request := running_restore(view.state):
        return _for_recorded_machine(host, Basis.REQUESTED, Loss.NEWER_WRITES, f"the restore of {request}")
    if view.rebuilding:
        return _for_recorded_machine(host, Basis.REQUESTED, Loss.NEWER_WRITES, "the recovery from a backup")
    return None


def to_undo_attempt(view: ClusterView, host: HostView) -> Authorisation | None:
    """Authorise the reset of a host whose own journal shows that its `kubeadm init` or `kubeadm join` has not succeeded."""
    step = JOIN_JOB if view.initialized else INIT_JOB
    if view.joined(host) or not host.unfinished(step):
        return None
    return _for_recorded_machine(host, Basis.REPLACEABLE, Loss.FAILED_ATTEMPT, "the next attempt makes it anew")


def to_rebuild_runtime(view: ClusterView, host: HostView) -> Authorisation | None:
    """Authorise the deletion of a host's container images. Unless a person has asked, the job must pull them first."""
    if is_asked(view, host):
        return _for_recorded_machine(host, Basis.REQUESTED, Loss.IMAGES, "the repair of this host")
    if reaches_a_registry(view, host):
        return _for_recorded_machine(host, Basis.REPLACEABLE, Loss.PULLED_IMAGES, "it reaches the registry")
    return None


def to_prune_images(host: HostView) -> Authorisation | None:
    """Authorise the deletion of former images that SealCluster has put into the host's registry or store."""
    return _by_retention(host, Loss.FORMER_IMAGES, "they stay while the spec, a pod or a snapshot needs them")


def to_prune_snapshots(view: ClusterView, host: HostView) -> Authorisation | None:
    """Authorise that a new snapshot, once it is verified, displaces old ones."""
    return _by_retention(host, Loss.SNAPSHOTS, f"spec.etcd.snapshots.keep is {view.spec.etcd.snapshots.keep}")


def to_prune_backups(view: ClusterView) -> Authorisation | None:
    """Authorise the deletion of old backups."""
    settings = view.spec.etcd.backup
    if settings is None:
        return None
    by_age = f", and maxAge is {settings.max_age}" if settings.max_age else ""
    return Authorisation(Basis.RETENTION, Loss.BACKUPS, "", f"spec.etcd.backup.keep is {settings.keep}{by_age}")


def to_prune_copies(view: ClusterView, host: HostView | None) -> Authorisation | None:
    """Authorise the deletion of backups on a worker or, without one, in the state directory."""
    why = "spec.etcd.automaticBackups is false" if view.spec.etcd.automatic_backups is False else "only the newest and the daily ones stay"
    return Authorisation(Basis.RETENTION, Loss.BACKUPS, "", why) if host is None else _by_retention(host, Loss.BACKUPS, why)


def _for_recorded_machine(host: HostView, basis: Basis, loss: Loss, why: str) -> Authorisation | None:
    """Return the authorisation for the machine that was claimed under the host's name, whichever answers at its address now."""
    return None if host.entry is None else Authorisation(basis, loss, host.entry.machine_id, why)


def _by_retention(host: HostView, loss: Loss, why: str) -> Authorisation | None:
    """Return the authorisation for the machine whose snapshots or images were observed."""
    return None if host.facts is None else Authorisation(Basis.RETENTION, loss, host.facts.machine_id, why)
