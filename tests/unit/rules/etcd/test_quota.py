"""The rows follow "Changes of etcd's flags" in docs/design/settings.md."""

from sealcluster.api.conditions import Reason
from sealcluster.core.facts import EtcdDatabase, StaticPod
from sealcluster.core.journal_steps import ETCD_QUOTA_JOB, SETTINGS_JOB, UPGRADE_JOB
from sealcluster.core.paths import ETCD_MANIFEST
from sealcluster.core.plan import Problem
from sealcluster.rules.etcd.quota import interrupted_raises, quota_of_new_member, quota_too_low, quota_with_room
from tables import table
from unit.core.situations import CONTROL_PLANE, Says, cluster, entry, etcd, facts, job, on, ran, spec, unconfigured, unreachable


def quota(text):
    local = {"extraArgs": [{"name": "quota-backend-bytes", "value": text}]}
    return spec(kubeadm={"cluster": {"apiVersion": "kubeadm.k8s.io/v1beta4", "etcd": {"local": local}}})


def database(size, limit):
    return etcd(CONTROL_PLANE, database=EtcdDatabase(size, quota=limit))


NEW_QUOTA = [quota("1000"), unconfigured("m1")]
CONFIGURED = ran("m1", SETTINGS_JOB, lambda view, m1: view.updates.settings_of(m1))
EDITED = facts("m1", static_pods={ETCD_MANIFEST: StaticPod("written", "written", "edited")})


@table(
    "size, situation, raised_to",
    {
        "it would be below 90 %": (899, [], 1000),
        "it would be at 90 %": (900, [], None),
        "the spec returns to the default": (899, quota("0"), 2 << 30),
        "the spec has no plain number": (899, quota("-1"), None),
        "a member does not answer": (899, unreachable("m2"), None),
        "the host has these settings": (899, CONFIGURED, None),
        "the host is not converted": (899, entry("m1", foreign=True), None),
        "somebody has edited its manifest": (899, EDITED, None),
    },
)
def test_when_a_full_member_gets_the_higher_quota(size, situation, raised_to):
    assert quota_with_room(*on("m1", NEW_QUOTA, situation), EtcdDatabase(size)) == raised_to


@table(
    "situation, quotas",
    {
        "a power cut has stopped it": ([], {"m1": 1000}),
        "it still runs": (job("m1", ETCD_QUOTA_JOB), {}),
        "it has ended": (ran("m1", ETCD_QUOTA_JOB), {}),
        "settings were applied since": (ran("m1", SETTINGS_JOB), {}),
        "the host was upgraded since": (ran("m1", UPGRADE_JOB), {}),
        "it has not changed the manifest": (facts("m1", static_pods={}), {}),
        "the member tells no quota": (database(1, 0), {}),
        "a member does not answer": (unreachable("m2"), {}),
    },
)
def test_which_raise_is_repeated(situation, quotas):
    assert interrupted_raises(cluster(database(1, 1000), EDITED, ran("m1", ETCD_QUOTA_JOB, outcome="started"), situation)) == quotas


@table(
    "situation, is_refused",
    {
        "it would be at 90 %": (database(900, 2000), True),
        "it would be below": (database(899, 2000), False),
        "it had no quota": (database(900, 0), True),
        "the quota stays": (database(900, 1000), False),
        "no settings change": ([database(900, 2000), CONFIGURED], False),
        "the quota is turned off": ([database(900, 2000), quota("-1")], False),
    },
)
def test_no_update_lowers_the_quota_until_etcd_is_full(situation, is_refused):
    problem = Problem(Reason.INVALID_SPEC, Says("on m1", "1000 bytes"), "", "rollout", Says("quota-backend-bytes"), cluster=True)
    assert list(quota_too_low(cluster(NEW_QUOTA, situation), "rollout")) == ([problem] if is_refused else [])


@table(
    "situation, given",
    {
        "the members have the spec's": ([], 0),
        "they have less": (database(1, 999), 0),
        "people have raised it": (database(1, 1001), 1001),
        "only on one member": (etcd("m2", database=EtcdDatabase(1, quota=5000)), 5000),
        "people have turned it off": (database(1, 0), -1),
        "the spec turns it off": ([database(1, 0), quota("-1")], 0),
        "no member answers": (unreachable(CONTROL_PLANE), 0),
    },
)
def test_a_new_member_gets_no_lower_quota_than_the_others_have(situation, given):
    assert quota_of_new_member(cluster(quota("1000"), database(1, 1000), situation)) == given
