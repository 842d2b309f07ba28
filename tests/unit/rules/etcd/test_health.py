"""What etcd reports of its alarms, its size and its members."""

from sealcluster.core.facts import EtcdAlarm, EtcdDatabase, ObservedMember
from sealcluster.rules.etcd.health import CORRUPT, MIB, NOSPACE, alarms, member_differences, space_warning
from tables import table
from unit.core.situations import (
    ADOPTED,
    CONTROL_PLANE,
    RESTORING,
    Says,
    cluster,
    entry,
    etcd,
    etcd_stopped,
    host_spec,
    member_list,
    no_quorum,
    not_joined,
    treatment,
    unreachable,
)

ALARM = EtcdAlarm(NOSPACE, "1")


@table(
    "situation, expected",
    {
        "all members report it": (etcd(CONTROL_PLANE, alarms=(ALARM,)), [ALARM]),
        "it is another alarm": (etcd("m1", alarms=(EtcdAlarm(CORRUPT),)), []),
        "only a member without a quorum reports it": (etcd("m1", alarms=(ALARM,), members=()), []),
        "only another etcd reports it": (etcd("m1", alarms=(ALARM,), cluster_id="other"), []),
        "members do not answer": ([unreachable("m1"), etcd_stopped("m2")], []),
    },
)
def test_which_alarms_count(situation, expected):
    assert alarms(cluster(situation), NOSPACE) == expected


def database(name, size, quota):
    return etcd(name, database=EtcdDatabase(size * MIB, quota=quota * MIB))


@table(
    "situation, warning",
    {
        "below 80 %": (database("m2", 79, 100), None),
        "at 80 %": (database("m2", 80, 100), Says("80% of its quota of 100 MiB")),
        "the fullest is not the largest": ([database("m1", 500, 1000), database("m2", 80, 100)], Says("of 100 MiB")),
        "there is no quota": (database("m2", 80, 0), None),
        "no member answers": (etcd_stopped(CONTROL_PLANE), None),
    },
)
def test_when_people_are_warned_of_a_full_database(situation, warning):
    assert space_warning(cluster(situation)) == warning


def third_member(name, *addresses):
    member = ObservedMember("3", name, False, tuple(f"https://{address}:2380" for address in addresses))
    return etcd(CONTROL_PLANE, members=(*member_list("m1 m2"), member))


STRANGER = etcd("m1", members=member_list("m1 m2 m3 m9"))
WITHOUT_M3 = etcd(CONTROL_PLANE, members=member_list("m1 m2"))
UNLISTED = [WITHOUT_M3, etcd_stopped("m3")]


@table(
    "situation, differences",
    {
        "they match": ([], []),
        "a member has no host": (STRANGER, [Says("member m9", "host: run `etcdctl member remove 9`")]),
        "the same in an adopted cluster": ([STRANGER, ADOPTED], [Says("add its host to spec.hosts")]),
        "the same during a restore": ([STRANGER, RESTORING], []),
        "a member without a name has no host": (third_member("", "10.9.9.9"), [Says("the member 3 at")]),
        "a member is named like a worker": (third_member("w1"), [Says("the member w1")]),
        "its host is to become a worker": (host_spec("m3", roles=["worker"]), []),
        "a host has no member": (UNLISTED, [Says("no member for m3")]),
        "its member is only stopped": (etcd_stopped("m3"), []),
        "its member is being replaced": ([UNLISTED, treatment("m3", member="3")], []),
        "that host moves": ([UNLISTED, entry("m3", moved_from="10.9.9.9")], []),
        "that host has not joined": ([WITHOUT_M3, not_joined("m3")], []),
        "that host is unreachable": ([WITHOUT_M3, unreachable("m3")], []),
        "nobody has a list": (no_quorum(CONTROL_PLANE), []),
        "a member has a wrong address": (third_member("m3", "10.9.9.9"), [Says("member update 3 --peer-urls=https://10.0.0.3:2380")]),
        "it also has the right one": (third_member("m3", "10.9.9.9", "10.0.0.3"), []),
        "it has a DNS name": (third_member("m3", "m3.example"), []),
    },
)
def test_how_the_members_differ_from_the_hosts(situation, differences):
    assert member_differences(cluster(situation)) == differences
