"""Parsing the output of etcd 3.5 and 3.6, from the gateway and from etcdctl."""

import base64
import json

import pytest

from sealcluster.core.facts import EtcdAlarm, EtcdDatabase, ObservedMember
from sealcluster.host.etcd import parse_etcd

HEADER = {"cluster_id": 14841639068965178418, "member_id": 10276657743932975437, "raft_term": 2}
STATUS = json.dumps([{"Endpoint": "https://127.0.0.1:2379", "Status": {"header": HEADER, "version": "3.6.5", "leader": 1}}])
MEMBERS = json.dumps(
    {
        "header": HEADER,
        "members": [
            {"ID": 10276657743932975437, "name": "m1", "peerURLs": ["https://10.0.0.1:2380"], "clientURLs": ["https://10.0.0.1:2379"]},
            {"ID": 255, "name": "", "peerURLs": ["https://10.0.0.2:2380"], "isLearner": True},
        ],
    }
)


def test_a_member_that_returns_the_member_list_is_healthy():
    facts = parse_etcd(STATUS, MEMBERS)
    assert (facts.cluster_id, facts.member_id, facts.healthy) == ("cdf818194e3a8c32", "8e9e05c52164694d", True)
    assert facts.members[1] == ObservedMember("ff", "", True, ("https://10.0.0.2:2380",))


def test_ids_of_64_bits_are_exact():
    assert parse_etcd(STATUS, MEMBERS).members[0].id == format(10276657743932975437, "x")


def test_a_member_without_quorum_reports_its_id():
    facts = parse_etcd(STATUS, "")
    assert (facts.member_id, facts.healthy, facts.members) == ("8e9e05c52164694d", False, ())


def test_a_member_with_an_alarm_is_not_healthy():
    status = json.loads(STATUS)
    status[0]["Status"]["errors"] = ["alarm:NOSPACE"]
    assert parse_etcd(json.dumps(status), MEMBERS).healthy is False


def test_no_answer_is_none():
    assert parse_etcd("", "") is None
    assert parse_etcd("Error: context deadline exceeded", "[]") is None


def as_text(value):
    """The gateway's way with 64-bit numbers."""
    if isinstance(value, dict):
        return {k: as_text(v) for k, v in value.items()}
    if isinstance(value, list):
        return [as_text(v) for v in value]
    return str(value) if isinstance(value, int) and not isinstance(value, bool) else value


def test_gateway_and_etcdctl_give_the_same_facts():
    status = json.dumps(as_text(json.loads(STATUS)[0]["Status"]))
    members = json.dumps(as_text(json.loads(MEMBERS)))
    assert parse_etcd(status, members) == parse_etcd(STATUS, MEMBERS)
    assert parse_etcd(status, "") == parse_etcd(STATUS, "")


def test_a_member_with_an_alarm_from_the_gateway_is_not_healthy():
    status = as_text(json.loads(STATUS)[0]["Status"]) | {"errors": ["etcdserver: mvcc: database space exceeded"]}
    assert parse_etcd(json.dumps(status), MEMBERS).healthy is False


def status_with(**fields):
    return json.dumps(as_text({"header": {**HEADER, "revision": 7}, **fields}))


def test_alarms_are_named_with_their_members():
    errors = ["etcdserver: no leader", "memberID:255 alarm:NOSPACE ", "memberID:16  alarm:CORRUPT", "alarm:CORRUPT "]
    found = parse_etcd(status_with(errors=errors), MEMBERS).alarms
    assert found == (EtcdAlarm("NOSPACE", "ff"), EtcdAlarm("CORRUPT", "10"), EtcdAlarm("CORRUPT"))


@pytest.mark.parametrize(
    ("fields", "flags", "quota"),
    [
        ({}, "", 2 << 30),
        ({}, "    - --quota-backend-bytes=0", 2 << 30),
        ({}, '    - --quota-backend-bytes=1\n    - "--quota-backend-bytes=4096"', 4096),
        ({}, "    - --quota-backend-bytes=-1", 0),
        ({"dbSizeQuota": 8192}, "    - --quota-backend-bytes=4096", 8192),
    ],
)
def test_the_quota_is_that_of_the_status_else_of_the_manifest_else_the_default(fields, flags, quota):
    facts = parse_etcd(status_with(dbSize=300, dbSizeInUse=200, **fields), MEMBERS, flags)
    assert facts.database == EtcdDatabase(size=300, used=200, quota=quota, revision=7)


UID = "5d0c1b6e-8f0a-4c43-9d55-0b7a5c1e2f34"


@pytest.mark.parametrize(
    ("stored", "uid"),
    [
        (f'k8s\0\n\x0bkube-system\x12\0\x1a\0"\0*${UID}2\0', UID),
        (f'{{"metadata":{{"uid":"{UID}"}}}}', UID),
        ("k8s:enc:aescbc:v1:key:x", ""),
    ],
    ids=["protobuf", "json", "encrypted"],
)
def test_the_identity_of_the_data_is_read_from_kube_system(stored, uid):
    answer = {"header": {"revision": "812"}, "kvs": [{"value": base64.b64encode(stored.encode()).decode()}]}
    data = parse_etcd(STATUS, MEMBERS, data=json.dumps(answer)).data
    assert (data.uid, data.revision) == (uid, 812)


@pytest.mark.parametrize("answer", ["", '{"code":14,"message":"etcdserver: request timed out"}'])
def test_a_read_that_has_failed_is_no_evidence_of_lost_data(answer):
    assert parse_etcd(STATUS, MEMBERS, data=answer).data is None
