"""Rebuilds the records of a running cluster from its hosts, after the records were lost and no backup has them."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace

from sealcluster.api import InvalidSealCluster, SealClusterSpec, made_from
from sealcluster.api.scalars import is_ipv4_network
from sealcluster.api.subnets import SUBNET_FLAGS, subnet_errors, with_subnets
from sealcluster.api.validation.immutable_fields import CONVERTED
from sealcluster.core import paths
from sealcluster.core.errors import TerminalError, invalid_spec
from sealcluster.core.facts import HostFacts
from sealcluster.core.host_view import HostView
from sealcluster.core.images.resolved import VERSION
from sealcluster.core.journal_steps import INIT_JOB, INIT_SCRIPT, JOIN_JOB
from sealcluster.core.keys.key_files import ENCRYPTION_FILE, OWN_FILES, SERVICE_ACCOUNT_FILES, registry_password_in
from sealcluster.core.ports import PKI
from sealcluster.core.records.generation import Generation
from sealcluster.core.records.records_copy import RecordsCopy
from sealcluster.core.requests import IMPORTED, with_served_digests
from sealcluster.core.rotation.authorities import rotating
from sealcluster.core.safety.activities import has_existed
from sealcluster.core.state import StateRecord
from sealcluster.core.state.add_ons import GuestRecord
from sealcluster.core.state.hosts import UNKNOWN_MACHINE, InventoryEntry
from sealcluster.core.state.keys import RotationRecord
from sealcluster.core.state.kubeadm import InitRecord
from sealcluster.core.view import ClusterView
from sealcluster.engine.keys.keys_of_hosts import Files, Succeeds, with_keys_of_hosts
from sealcluster.rules.names import SAFEGUARDS_JOB
from sealcluster.rules.records.creation_flags import Traces, with_recovered_flags
from sealcluster.rules.records.generations import keys_digest, rotations_served_in, spec_parts
from sealcluster.rules.registry.distribute_registry import COPY_JOB, REGISTRY_JOB
from sealcluster.rules.registry.registry_access import with_kept_salt
from sealcluster.rules.rollout.progress import held_back

MAX_READ = 50
"""Rendered files in which the registry's password is looked for."""
CONTROLLER_MANAGER = f"{paths.MANIFESTS}/kube-controller-manager.yaml"
"""The static pod whose flags have both networks."""
_PASSWORD = re.compile(r"""(?m)^\s*password\s*[:=]\s*["']?([^\s"']+)""")
_ROOTFS = re.compile(rf"{paths.DATA_ROOT}/data/([^/]+)/rootfs/")


def former_cluster(view: ClusterView) -> HostView | None:
    """Returns a control-plane host of another cluster if these records have no host yet, and no control-plane host is free."""
    if view.state.inventory or has_existed(view.state) or view.deleting:
        return None
    answering = [(host, host.facts.owner) for host in view.control_plane if host.facts is not None]
    taken = [host for host, owner in answering if owner is not None and owner.cluster_id != view.state.cluster_id]
    return taken[0] if taken and len(taken) == len(answering) else None


def refusal(why: str, remedy: str) -> TerminalError:
    """Returns the error with which the recovery ends before anything is written."""
    return invalid_spec(f"recovering the records: {why}", remedy)


def is_member(facts: HostFacts) -> bool:
    """True if the host has joined the cluster that owns it."""
    return facts.owner is not None and (facts.done(JOIN_JOB) or facts.done(INIT_JOB))


def keys_in(files: Files, password: str, succeeds: Succeeds) -> PKI:
    """Returns the keys in the files of a control-plane host. Raises TerminalError if one is missing."""
    if missing := [path for path in OWN_FILES if not files.get(path)]:
        raise refusal(why=f"the host lacks {', '.join(missing)}", remedy="name another control-plane host of the cluster")
    public, private = (files[path] for path in SERVICE_ACCOUNT_FILES)
    unknown = ("", "")
    known = PKI(unknown, unknown, unknown, (public, private), password, files.get(ENCRYPTION_FILE, ""))
    return with_keys_of_hosts(known, [files], succeeds)


def with_newest_password(copy: RecordsCopy, files: Files) -> RecordsCopy:
    """Returns the copy with the host's password of the registry, which a rotation may have replaced since the copy was made."""
    password = registry_password_in(files)
    host_may_lag = copy.state.rotation.unfinished
    if host_may_lag or password in ("", copy.registry_password):
        return copy
    return replace(copy, state=with_kept_salt(copy.state, copy.registry_password), registry_password=password)


def password_files(facts: HostFacts) -> list[str]:
    """Returns the files that may have the registry's password. In sealos' format, `etc/registry.yml` does."""
    if paths.REGISTRY_PASSWORD in facts.files:
        return [paths.REGISTRY_PASSWORD]
    rendered = (path for path in facts.files if _ROOTFS.match(path) and path.split() == [path])
    return sorted(rendered, key=lambda path: (not path.endswith("/etc/registry.yml"), path))[:MAX_READ]


def password_in(texts: Iterable[str]) -> str:
    """Returns the first password in these texts; empty if there is none."""
    return next((found[1] for found in map(_PASSWORD.search, texts) if found), "")


def with_subnets_in_use(spec: SealClusterSpec, files: Files) -> SealClusterSpec:
    """Returns the spec with the networks of the host's `CONTROLLER_MANAGER` where it names none.

    Raises TerminalError if the host does not tell one of them, and InvalidSealCluster if the spec does not fit them.
    """
    made = {}
    for name, flag in SUBNET_FLAGS.items():
        values = re.findall(rf"--{flag}=([0-9./]+)", files.get(CONTROLLER_MANAGER, ""))
        if values and is_ipv4_network(values[-1]):
            made[f"spec.network.{name}"] = values[-1]
        elif name not in spec.network.given_subnets and not spec.adopt:  # kubeadm may not know the pod network of an adopted cluster
            raise refusal(why=f"{CONTROLLER_MANAGER} on the host has no --{flag}", remedy=f"set spec.network.{name} in the manifest")
    if errors := subnet_errors(spec, made):
        raise InvalidSealCluster(errors)
    return with_subnets(spec, made)


def rebuilt_state(name: str, spec: SealClusterSpec, hosts: Mapping[str, HostView], source: HostFacts, pki: PKI) -> StateRecord:
    """Returns the state record of a cluster whose hosts keep no copy of it. `source`: the host from which the keys are."""
    assert source.owner is not None
    cluster_id = source.owner.cluster_id
    _check_names(name, hosts, source)
    ours = {h.name: h.facts for h in hosts.values() if h.facts and h.facts.owner and h.facts.owner.cluster_id == cluster_id}
    silent = [h.name for h in hosts.values() if h.facts is None]
    converted = bool(spec.adopt and spec.images)
    version = VERSION.search(source.pod_images.get(paths.API_SERVER_MANIFEST, "").rpartition(":")[2])
    if version is None:
        raise refusal(why="the host has no static pod of an API server", remedy="name another control-plane host of the cluster")
    # The journal of the first host has no join, so it must be on record even if it does not answer now.
    first = [n for n, facts in ours.items() if facts.done(INIT_JOB)] or [n for n in silent if hosts[n].is_control_plane]
    etcd_ids = (facts.etcd.cluster_id for facts in (source, *ours.values()) if facts.etcd is not None)
    # With a generation that it never had, the record is held until a person takes the cluster over.
    newest = _newest_generation(ours.values())
    confirmed = newest.number > 0 and not _other_fields(spec, newest)
    state = StateRecord(
        cluster_id,
        fence=max(facts.fence for facts in (source, *ours.values())),
        init=InitRecord(attempt=1, host=next(iter(first), ""), etcd_cluster_id=next(etcd_ids, "unknown")),
        inventory={n: _entry(spec, hosts[n]) for n in (*ours, *silent)},
        guests=dict(_results(spec, ours)),
        version=version.group(),
        made_from=made_from(spec) | (CONVERTED if converted else {}),
        accepted=spec.dump(),
        adopted=bool(spec.adopt),
        converted=converted,
        safeguards=bool(spec.adopt) and any(SAFEGUARDS_JOB in facts.journal for facts in (source, *ours.values())),
        pki_created=True,
        backed_up_keys=keys_digest(pki),
        rotation=RotationRecord(IMPORTED, running=True) if rotating(pki) else RotationRecord(),
        generation=str(newest) if confirmed else "",
    )
    for annotation, digests in rotations_served_in(newest).items():  # the manifest may still have these requests
        state = with_served_digests(state, annotation, *digests)
    has_own_encryption = bool(pki.encryption) and not spec.adopt
    return with_recovered_flags(state, Traces((source, *ours.values()), has_own_encryption))


def mismatches(view: ClusterView) -> list[str]:
    """Returns what the hosts run and the spec does not have, for people. A manifest from memory must not begin an update."""
    newest = _newest_generation(host.facts for host in view.hosts.values() if host.facts is not None and host.entry is not None)
    found = [f"another {field}" for field in _other_fields(view.spec, newest)]
    updates, held = view.updates, held_back(view)
    if other_images := updates.other_images - held:
        found.append(f"other images on {', '.join(sorted(other_images))}")
    if others := (updates.outdated | updates.unconfigured) - other_images - held:
        found.append(f"other settings on {', '.join(sorted(others))}")
    if strangers := view.cluster.nodes.keys() - view.hosts.keys():
        found.append(f"Nodes that it lacks ({', '.join(sorted(strangers))})")
    return found


def _newest_generation(hosts: Iterable[HostFacts]) -> Generation:
    return max((facts.generation for facts in hosts if facts.generation), key=lambda found: found.number, default=Generation())


def _other_fields(spec: SealClusterSpec, generation: Generation) -> list[str]:
    shown = dict(generation.parts)
    return [field for field, value in spec_parts(spec).items() if shown.get(field, value) != value]


def _check_names(name: str, hosts: Mapping[str, HostView], source: HostFacts) -> None:
    assert source.owner is not None
    names = {found[1] for found in map(_ROOTFS.match, source.files) if found}
    if names and name not in names:
        raise refusal(why=f"the cluster is called {min(names)}, not {name}", remedy=f"use the name {min(names)}")
    for host in hosts.values():
        owner = host.facts.owner if host.facts is not None else None
        if owner is not None and owner.cluster_id == source.owner.cluster_id and owner.name != host.name:
            why = f"{host.address} is called {owner.name} in the cluster, not {host.name}"
            raise refusal(why=why, remedy="pass a manifest with that name, and with all hosts, also lost ones: -f FILE")


def _entry(spec: SealClusterSpec, host: HostView) -> InventoryEntry:
    """The engine adds how to clean the host, once it has the images."""
    assert host.spec is not None
    own = host.spec.ssh
    secret = (own.credentials_secret_ref if own else None) or spec.ssh.credentials_secret_ref
    return InventoryEntry(
        name=host.name,
        address=host.address,
        port=host.spec.port or spec.ssh.port,
        roles=host.roles,
        machine_id=host.facts.machine_id if host.facts is not None else UNKNOWN_MACHINE,
        host_key=host.host_key,
        user=str((own.user if own else None) or spec.ssh.user),
        credentials_secret=str(secret.name) if secret else "",
        node_ip=host.node_ip,
        registry=host.done(REGISTRY_JOB) and host.last_run(COPY_JOB) is None,
        foreign=bool(spec.adopt) and not host.done(INIT_SCRIPT),
    )


def _results(spec: SealClusterSpec, hosts: Mapping[str, HostFacts]) -> Iterator[tuple[str, GuestRecord]]:
    """Yields what the journals tell of the images' commands, the latest last. Those that ran on a lost host run again."""
    for image in spec.images:
        step = f"guest-{image.name}"
        runs = ((name, facts.journal[step]) for name, facts in hosts.items() if facts.done(step))
        for name, entry in sorted(runs, key=lambda run: run[1].time):
            yield str(image.name), GuestRecord(entry.digest, 0, name, entry.time)
