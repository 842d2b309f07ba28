"""The operation that leaves a host able to do without the cluster's manager."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from sealcluster.core.ops.declaration import Op, operation
from sealcluster.core.ops.inputs import Inputs, Program, Value, word, words
from sealcluster.core.paths import PATH, RECORDS_COPY, SNAPSHOT_TIMER
from sealcluster.core.safety.authorisation import Loss

COPIES_REPOSITORY = "sealcluster/backup"
"""Where the registry of a control-plane host offers its newest backup."""
FETCH_TICK = 60
"""Seconds between two requests of a worker for a newer one."""
_NAME = SNAPSHOT_TIMER.removesuffix(".timer")
_SCRIPT = f"/var/lib/sealcluster/{_NAME}.sh"
_SEALING = "/var/lib/sealcluster/sealing"
# The levels keep the script's output in the host's log, and systemd's lines about each check out of it.
_SERVICE = f"""\
[Unit]
Description=SealCluster: {{task}}
ConditionPathExists={_SCRIPT}

[Service]
Type=oneshot
Environment=PATH={PATH}
ExecStart={{interpreter}} {_SCRIPT}
TimeoutStartSec=3600
SyslogLevel=notice
LogLevelMax=notice
"""
_TIMER = """\
[Unit]
Description=SealCluster: snapshots of etcd

[Timer]
OnCalendar={calendar}
AccuracySec=1s

[Install]
WantedBy=timers.target
"""


@dataclass(frozen=True, slots=True)
class SnapshotSchedule:
    """What the timer of one host goes by.

    Its `repr` enters the digest of a job, so hosts run that job again if the class or a field gets another name.
    """

    cluster_id: str
    manager: str
    """The timer does nothing once the host has seen another manager."""
    interval: int
    """Seconds between two snapshots."""
    tick: int
    """Seconds between two checks whether one is due: whole minutes that divide an hour."""
    offset: int
    """Seconds into each tick at which this host has its turn."""
    version: str
    keep: int
    spared: tuple[int, ...] = ()
    """As in `TakeSnapshot`."""
    spared_until: int = 0
    """When these may be deleted too, by the host's clock; 0: not before a command says so."""
    reserve_mib: int = 0
    """As in `TakeSnapshot`."""
    lead: int = 0
    """Seconds for which it leaves a due snapshot to the manager, unless that has run no job since the timer's last one."""
    offers_all: bool = False
    """If True, it also offers the snapshots of a manager, which may end before it has copied them."""


@dataclass(frozen=True, slots=True)
class CopyOffer:
    """What the timer of a control-plane host needs to make a backup of its snapshot, and to offer it in the host's registry."""

    tree: str
    """The directory with the registry's content."""
    file_prefix: str
    """What stands before the backup's name in that of its file."""
    series: tuple[int, ...]
    """It signs a name for each of these."""
    about: str
    """The fields of the manifest that name the cluster, as JSON without the braces."""
    listing: str
    """The same for the sizes and digests of `members`."""
    members: Mapping[str, bytes] = field(repr=False)
    """The records, as members of the archive."""
    passphrase: str = field(repr=False)
    signer: str = field(repr=False)
    own_keys: str = ""
    """Path of the user's own keys for Secrets, which each backup takes as they are then."""
    settled: int = 0
    """The number of a snapshot that is not to be offered: the workers have it or a better one, or these keys may not fit it."""


@dataclass(frozen=True, slots=True)
class CopyFetch:
    """What the timer of a worker needs to fetch these backups. Its `repr` enters the digest of a job."""

    cluster_id: str
    sources: tuple[str, ...]
    """Addresses of the registries that offer them."""
    domain: str
    plain_port: int
    """The port of these registries for a host without the files for TLS."""
    key_id: str
    verifier: str
    """The public key that verifies them."""
    keep: int
    spared: tuple[str, ...]
    """Files that stay, whatever their age."""
    reserve_mib: int
    plain_login: str = field(default="", repr=False)
    """``user:password`` at `plain_port`."""


def _loss(op: SetSafeguards) -> Loss | None:
    if op.fetch is not None:
        return Loss.BACKUPS
    return Loss.SNAPSHOTS if op.schedule else None


@operation(script="op_set_safeguards", repeatable=True, secrets={"records": lambda _records: ()}, unit="", destroys=_loss)
class SetSafeguards(Op):
    """Keep a copy of the cluster's records on the host, and run its timer. What is not given is removed.

    The timer of a control-plane host has a `schedule` and may have an `offer`. That of a worker has a `fetch`.
    """

    records: str = field(default="", repr=False)
    """The script never prints them, nor any of the keys."""
    schedule: SnapshotSchedule | None = None
    offer: CopyOffer | None = None
    fetch: CopyFetch | None = None

    def inputs(self) -> Inputs:
        is_timed = self.schedule is not None or self.fetch is not None
        inputs = Inputs({"timed": is_timed, "copied": bool(self.records), "seals": self.offer is not None}).put_files(())
        if self.records:
            inputs.place(RECORDS_COPY, self.records)
        if self.offer is not None:
            keys = {"passphrase": self.offer.passphrase.encode(), "signing.key": self.offer.signer.encode()}
            for name, content in {**self.offer.members, **keys}.items():
                inputs.place(f"{_SEALING}/{name}", content)
        if self.schedule is not None:
            service = _SERVICE.format(task="snapshot of etcd, if one is due", interpreter="/bin/sh")
            _place_timer(inputs, _snapshots(self.schedule, self.offer), service, self.schedule.tick, self.schedule.offset)
        elif self.fetch is not None:
            service = _SERVICE.format(task="backup of etcd, if there is a newer one", interpreter="/bin/bash")
            _place_timer(inputs, _fetches(self.fetch), service, FETCH_TICK, FETCH_TICK // 2)
        return inputs


def _place_timer(inputs: Inputs, program: Program, service: str, tick: int, offset: int) -> None:
    minute, second = divmod(offset, 60)
    inputs.place(_SCRIPT, program)
    inputs.place(f"/etc/systemd/system/{_NAME}.service", service, 0o644)
    inputs.place(f"/etc/systemd/system/{SNAPSHOT_TIMER}", _TIMER.format(calendar=f"*:{minute:02}/{tick // 60}:{second:02}"), 0o644)


def _snapshots(schedule: SnapshotSchedule, offer: CopyOffer | None) -> Program:
    offer = offer or CopyOffer("", "", (), "", "", {}, "", "")
    values: dict[str, Value] = {
        "R": "",
        "cluster": schedule.cluster_id,
        "manager": schedule.manager,
        "interval": schedule.interval,
        "tick": schedule.tick,
        "lead": schedule.lead,
        "offers_all": schedule.offers_all,
        "keep": schedule.keep,
        "version": word(schedule.version),
        "spared": " ".join(map(str, schedule.spared)),
        "spared_until": schedule.spared_until,
        "reserve_mib": schedule.reserve_mib,
        "tree": offer.tree,
        "repository": COPIES_REPOSITORY,
        "file_prefix": offer.file_prefix,
        "all_series": " ".join(map(str, offer.series)),
        "members": words(offer.members),
        "about": offer.about,
        "listing": offer.listing,
        "own_keys": offer.own_keys,
        "settled": offer.settled,
    }
    return Program("timed_snapshot", values)


def _fetches(fetch: CopyFetch) -> Program:
    values: dict[str, Value] = {
        "R": "",
        "cluster": fetch.cluster_id,
        "sources": words(fetch.sources),
        "domain": fetch.domain,
        "plain_port": fetch.plain_port,
        "plain_login": fetch.plain_login,
        "repository": COPIES_REPOSITORY,
        "key_id": fetch.key_id,
        "verifier": fetch.verifier,
        "keep": fetch.keep,
        "spared": words(fetch.spared),
        "reserve_mib": fetch.reserve_mib,
    }
    return Program("timed_fetch", values)
