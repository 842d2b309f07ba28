"""The operation that leaves a control-plane host able to do without the computer of the command line."""

from __future__ import annotations

from dataclasses import dataclass, field

from sealcluster.core.ops.declaration import Op, operation
from sealcluster.core.ops.inputs import Inputs, Program, Value, word
from sealcluster.core.paths import PATH, RECORDS_COPY, SNAPSHOT_TIMER
from sealcluster.core.safety.authorisation import Loss

_NAME = SNAPSHOT_TIMER.removesuffix(".timer")
_SCRIPT = f"/var/lib/sealcluster/{_NAME}.sh"
_SERVICE = f"""\
[Unit]
Description=SealCluster: snapshot of etcd, if one is due
ConditionPathExists={_SCRIPT}

[Service]
Type=oneshot
Environment=PATH={PATH}
ExecStart=/bin/sh {_SCRIPT}
TimeoutStartSec=3600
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


@operation(
    script="op_set_safeguards",
    repeatable=True,
    secrets={"records": lambda _records: ()},
    unit="",
    destroys=lambda op: Loss.SNAPSHOTS if op.schedule else None,
)
class SetSafeguards(Op):
    """Keep a copy of the cluster's records on the host, and run the timer that takes snapshots of etcd. What is not given is removed."""

    records: str = field(default="", repr=False)
    """The script never prints them."""
    schedule: SnapshotSchedule | None = None

    def inputs(self) -> Inputs:
        inputs, schedule = Inputs({"timed": self.schedule is not None, "copied": bool(self.records)}).put_files(()), self.schedule
        if self.records:
            inputs.place(RECORDS_COPY, self.records)
        if schedule is None:
            return inputs
        values: dict[str, Value] = {
            "R": "",
            "cluster": schedule.cluster_id,
            "manager": schedule.manager,
            "interval": schedule.interval,
            "keep": schedule.keep,
            "version": word(schedule.version),
            "spared": " ".join(map(str, schedule.spared)),
            "spared_until": schedule.spared_until,
            "reserve_mib": schedule.reserve_mib,
        }
        minute, second = divmod(schedule.offset, 60)
        timer = _TIMER.format(calendar=f"*:{minute:02}/{schedule.tick // 60}:{second:02}")
        inputs.place(_SCRIPT, Program("timed_snapshot", values))
        inputs.place(f"/etc/systemd/system/{_NAME}.service", _SERVICE, 0o644)
        return inputs.place(f"/etc/systemd/system/{SNAPSHOT_TIMER}", timer, 0o644)
