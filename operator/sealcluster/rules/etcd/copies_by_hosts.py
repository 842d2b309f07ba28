"""Decide how the hosts renew the backups while no manager runs, and tell when they cannot.

The timer of a control-plane host puts a backup of its snapshot into the host's own registry, and the timers of the workers that keep
copies fetch it from there. So no host needs a login that it does not have anyway.
"""

import json
from collections.abc import Iterator
from dataclasses import asdict, replace

from sealcluster.core import paths
from sealcluster.core.etcd import backup_content
from sealcluster.core.host_view import HostView
from sealcluster.core.objects import short_list
from sealcluster.core.ops import CopyFetch, CopyOffer
from sealcluster.core.ports import Records
from sealcluster.core.view import ClusterView
from sealcluster.pki.backup_key import backup_keys, timer_keys
from sealcluster.rules.etcd.backup_copies import keeps_copies, stored_copies, usable_in
from sealcluster.rules.etcd.backup_places import KEPT_ON_WORKER, awaits_copy, holders, missing_copies, reserve_mib
from sealcluster.rules.etcd.backups import last_before_steps_back, records_of_backup
from sealcluster.rules.etcd.snapshots import has_healthy_member, newest_version, timer_failed
from sealcluster.rules.hosts.environment import registry_user
from sealcluster.rules.keys.encryption import own_key_file
from sealcluster.rules.records.generations import keys_digest
from sealcluster.rules.registry.registry_tls import keys_in_use

NEEDS_MANAGER = "the backups on workers are renewed only while SealCluster runs"


def offering_hosts(view: ClusterView) -> list[HostView]:
    """Return the control-plane hosts whose registries offer backups. An adopted cluster has no registry of ours."""
    has_workers = any(not host.is_control_plane for host in view.desired_hosts)
    if view.adopted or not keeps_copies(view) or not has_workers:
        return []
    return [host for host in view.joined_control_plane if not host.leaving and not host.foreign and view.has_registry(host)]


def series_in_use(view: ClusterView) -> tuple[int, ...]:
    """Return the series of each worker's newest copy. A name is signed for each, so that no worker decides that of another."""
    newest = (backup for place in stored_copies(view) if place for backup in usable_in(view, place)[:1])
    return tuple(sorted({0, *(backup.series for backup in newest)}))


def offer_of(view: ClusterView, host: HostView) -> CopyOffer:
    """Return what the timer of an offering host needs to make a backup."""
    records = replace(records_of_backup(view, newest_version(view)), kubeconfig="")  # it is issued anew from the CA
    snapshots = host.facts.snapshots if host.facts is not None else ()
    settled = snapshots[0].number if snapshots and not awaits_copy(view, host) else 0
    return replace(offer_with(records, series_in_use(view)), own_keys=own_key_file(view.spec, view.state), settled=settled)


def offer_with(records: Records, series: tuple[int, ...]) -> CopyOffer:
    """Return the offer of backups that hold these records."""
    key = backup_keys(records.pki)[0]
    about = {"format": backup_content.FORMAT, "cluster": records.name, "cluster_id": records.state.cluster_id}
    members = backup_content.record_members(records)
    listing = {name: asdict(backup_content.contents(content)) for name, content in members.items()}
    return CopyOffer(
        tree=paths.registry_tree(records.name),
        file_prefix=f"{key.id}-{keys_digest(records.pki)}-",
        series=series,
        about=_without_braces(about),
        listing=_without_braces(listing),
        members=members,
        passphrase=timer_keys(key).passphrase,
        signer=timer_keys(key).signer_pem,
    )


def _without_braces(fields: object) -> str:
    return json.dumps(fields)[1:-1]


def fetch_of(view: ClusterView, host: HostView) -> CopyFetch:
    """Return what the timer of a worker needs to fetch backups. Only a worker that pulls with the registry's password gets that."""
    assert view.pki is not None
    key = backup_keys(view.pki)[0]
    spared = last_before_steps_back(usable_in(view, host.name), view.state.steps_back[-1:])
    return CopyFetch(
        cluster_id=view.state.cluster_id,
        sources=tuple(each.node_ip for each in offering_hosts(view)),
        domain=str(view.spec.registry.domain),
        plain_port=int(view.spec.registry.port),
        key_id=key.id,
        verifier=timer_keys(key).verifier_pem,
        keep=KEPT_ON_WORKER,
        spared=tuple(sorted({backup.file for backup in spared})),
        reserve_mib=reserve_mib(view, host.name),
        plain_login="" if keys_in_use(view, host) else f"{registry_user(view)}:{view.registry_password}",
    )


def timer_warnings(view: ClusterView) -> Iterator[str]:
    """Yield a warning if the hosts cannot renew the backups by themselves, and one for each timer that fails to."""
    if view.deleting or view.pki is None or not any(map(has_healthy_member, view.joined_control_plane)):
        return
    for host in view.joined_control_plane:
        if host.facts is not None and host.facts.timer_failure and timer_failed(host):
            yield f"the timer on {host.name} has failed: {host.facts.timer_failure}"
    if not keeps_copies(view) or not holders(view):
        return
    if view.adopted:
        yield f"{NEEDS_MANAGER}: convert the adopted cluster, so that it has a registry that offers them"
        return
    workers = [view.hosts[name] for name in holders(view)]
    if not offering_hosts(view) and not any(host.foreign for host in view.joined_control_plane):
        yield f"{NEEDS_MANAGER}: give a control-plane host the role registry"
    elif lacking := [host.name for host in (*offering_hosts(view), *workers) if host.facts is not None and host.facts.lacks_openssl]:
        yield f"{NEEDS_MANAGER}: install openssl on {short_list(lacking)}"
    for host in workers:
        if host.facts is not None and host.facts.timer_failure and host.name in missing_copies(view):
            yield f"the timer on {host.name} has failed: {host.facts.timer_failure}"
