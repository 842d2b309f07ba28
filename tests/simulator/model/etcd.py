"""Members, learners and quorum of one etcd cluster. The machine's model decides whether a member runs."""

from __future__ import annotations

import hashlib
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from sealcluster.core.etcd.data_identity import DataMark
from sealcluster.core.facts import EtcdAlarm, EtcdDatabase
from sealcluster.core.facts import ObservedMember as MemberFacts

MIB = 1 << 20
WRITES_PER_SECOND = 10
NO_SPACE = "etcdserver: mvcc: database space exceeded"


class EtcdRefused(Exception):
    """etcd rejected the request. The message is etcd's own."""


@dataclass
class Member:
    """One etcd member."""

    id: str
    name: str
    peer_url: str
    machine: str
    learner: bool = False
    started: bool = False
    """True once the member has run. It can then never start again with an empty data directory."""
    size: int = 0
    """Bytes to which its database has grown. A new member has only what etcd holds."""
    used: int = 0
    """What it reports as in use. It finds that out only when it writes."""
    busy_until: float = 0.0
    """End of its defragmentation. Until then it votes, but answers no client."""
    crash: str = ""
    """A fault: the words with which it ends at every start, because its data are damaged."""
    diverged: bool = False
    """A fault: it runs with other values than the rest."""
    stray: bool = False
    """True if it runs on the data that its machine has in place of the cluster's. It has the ID of the true member."""


@dataclass(frozen=True)
class Space:
    """What a copy of a member's database has beside the objects. A restore keeps all of it."""

    objects: int
    history: int
    size: int
    alarms: frozenset[EtcdAlarm]


@dataclass
class EtcdCluster:
    """The replicated member list. `alive` returns whether a member's process answers its peers."""

    id: str
    alive: Callable[[Member], bool]
    members: dict[str, Member] = field(default_factory=dict)
    own_quota: Callable[[Member], int] = lambda _member: 0
    """Returns the quota in a member's manifest; 0 if it has none."""
    objects: int = 8 * MIB
    """Bytes of the present objects."""
    history: int = 0
    """Bytes of their former versions and of deleted ones, until a compaction."""
    revision: int = 1
    alarms: set[EtcdAlarm] = field(default_factory=set)
    """With any of them, etcd answers but refuses writes. None ends by itself."""
    leader: str = ""
    """ID of the member that led last."""
    version: tuple[int, ...] = ()
    """Major and minor version of its first member, if a restore has made it. Older members cannot join."""
    content: dict[str, Any] | None = None
    """What it held when a restore replaced it; None while it is the cluster's etcd."""
    uid: str = "uid-of-an-empty-etcd"
    """UID of its namespace kube-system."""
    lost_seconds: float = 0.0
    """The time whose writes it lacks."""
    _made: int = 0

    def mark(self, now: float) -> DataMark:
        """Return what a read of kube-system answers. The components of Kubernetes write all the time, also to an empty etcd."""
        return DataMark(self.uid, int((now - self.lost_seconds) * WRITES_PER_SECOND))

    @property
    def alarm(self) -> bool:
        """True while etcd is out of space. Setting it fills the quota with objects, or deletes them: the alarm then stays."""
        return any(alarm.name == "NOSPACE" for alarm in self.alarms)

    @alarm.setter
    def alarm(self, full: bool) -> None:
        if full:
            self._grow(min(map(self.quota, self.members.values())) - self.objects)
            self.alarms.add(EtcdAlarm("NOSPACE", min(self.members)))
        else:
            self.delete(self.objects - EtcdCluster.objects)

    def quota(self, member: Member) -> int:
        """Return the bytes to which this member limits its database."""
        return self.own_quota(member) or 2048 * MIB

    def write(self, size: int) -> None:
        """Add objects of this size. Unused space is taken first. A member that reaches the quota raises NOSPACE."""
        if self.alarms:
            raise EtcdRefused(NO_SPACE)
        self._grow(size)
        self.alarms |= {EtcdAlarm("NOSPACE", m.id) for m in self.members.values() if m.size >= self.quota(m) and self.alive(m)}

    def catch_up(self, member: Member) -> None:
        """Give a new member the database. Kubernetes writes all the time, so one whose quota is too low raises NOSPACE at once."""
        if self.database(member).size >= self.quota(member):
            self.alarms.add(EtcdAlarm("NOSPACE", member.id))

    def _grow(self, size: int) -> None:
        self.objects += size
        self.revision += 1
        for member in self.members.values():
            member.used = self.objects + self.history
            member.size = max(member.size, member.used)

    def delete(self, size: int) -> None:
        """Delete objects of this size, which also works without space. It frees nothing."""
        self.objects -= size
        self.history += size
        self.revision += 1

    def compact(self) -> None:
        """Drop the history. No database shrinks."""
        self.history = 0

    def defragment(self, member: Member) -> None:
        """Shrink the member's database to the objects and their history."""
        member.size = member.used = self.objects + self.history

    def space_of(self, machine: str) -> Space:
        """Return what a copy of the database on this machine has."""
        size = max((member.size for member in self.members.values() if member.machine == machine), default=0)
        return Space(self.objects, self.history, size, frozenset(self.alarms))

    def inherit(self, space: Space) -> None:
        """Give a restored etcd what its database has."""
        self.objects, self.history, self.alarms = space.objects, space.history, set(space.alarms)
        for member in self.members.values():
            member.size = space.size

    def admit_writes(self) -> None:
        """Do what the hosts' function of this name does. The next write raises the alarm again if the objects fill the quota."""
        self.alarms.clear()
        for member in self.members.values():
            if self.database(member).size >= self.quota(member) * 9 // 10:
                self.compact()
                self.defragment(member)
        self.write(0)

    def database(self, member: Member) -> EtcdDatabase:
        """``etcdctl endpoint status``."""
        held = self.objects + self.history
        return EtcdDatabase(max(member.size, held), max(member.used, held), self.quota(member), self.revision)

    def voters(self) -> list[Member]:
        """Voting members."""
        return [m for m in self.members.values() if not m.learner]

    def quorum(self) -> bool:
        """True if a majority of the voters runs."""
        voters = self.voters()
        return bool(voters) and sum(map(self.alive, voters)) > len(voters) // 2

    def add(self, name: str, peer_url: str, machine: str, *, learner: bool) -> Member:
        """Add a member. Returns the existing one with the same peer URL, as kubeadm does. Raises `EtcdRefused`."""
        self._need_quorum()
        for member in self.members.values():
            if member.peer_url == peer_url:
                return member
        if learner and any(m.learner for m in self.members.values()):
            raise EtcdRefused("etcdserver: too many learner members in cluster")
        if not learner and not all(map(self.alive, self.voters())):
            raise EtcdRefused("etcdserver: unhealthy cluster")
        self._made += 1
        identity = hashlib.sha256(f"{self.id}/{self._made}/{peer_url}".encode()).hexdigest()[:16]
        member = Member(identity, name, peer_url, machine, learner)
        self.members[identity] = member
        return member

    def found(self, name: str, peer_url: str, machine: str) -> Member:
        """Create the cluster with its first member."""
        self._made += 1
        member = Member(
            hashlib.sha256(f"{self.id}/{self._made}/{peer_url}".encode()).hexdigest()[:16], name, peer_url, machine, started=True
        )
        self.members = {member.id: member}
        return member

    def promote(self, member_id: str) -> None:
        """Make a learner a voter. Raises `EtcdRefused`."""
        self._need_quorum()
        member = self.members.get(member_id)
        if member is None:
            raise EtcdRefused("etcdserver: member not found")
        if not member.learner:
            raise EtcdRefused("etcdserver: can only promote a learner member")
        if not self.alive(member):
            raise EtcdRefused("etcdserver: can only promote a learner member which is in sync with leader")
        member.learner = False

    def update(self, member: Member, peer_url: str) -> None:
        """Change a member's URL. Raises `EtcdRefused`."""
        self._need_quorum()
        if any(other.peer_url == peer_url for other in self.members.values() if other is not member):
            raise EtcdRefused("etcdserver: Peer URLs already exists")
        member.peer_url = peer_url

    def remove(self, member_id: str) -> None:
        """Remove a member. Refused if it would cost the quorum, like etcd's strict reconfiguration check. Raises `EtcdRefused`."""
        self._need_quorum()
        member = self.members.get(member_id)
        if member is None:
            raise EtcdRefused("etcdserver: member not found")
        if not member.learner:
            rest = [m for m in self.voters() if m.id != member_id]
            if not rest or sum(map(self.alive, rest)) <= len(rest) // 2:
                raise EtcdRefused("etcdserver: re-configuration failed due to not enough started members")
        del self.members[member_id]

    def _need_quorum(self) -> None:
        if not self.quorum():
            raise EtcdRefused("context deadline exceeded")

    def member_list(self) -> tuple[MemberFacts, ...]:
        """``etcdctl member list``. A member that never started has no name yet."""
        return tuple(
            MemberFacts(m.id, m.name if m.started else "", m.learner, (m.peer_url,))
            for m in sorted(self.members.values(), key=lambda m: m.id)
        )
