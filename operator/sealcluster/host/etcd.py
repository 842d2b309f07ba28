"""Parses the JSON output of etcd's HTTP gateway and of etcdctl."""

from __future__ import annotations

import json
from typing import Any

from sealcluster.core.facts import EtcdFacts, ObservedMember
from sealcluster.core.images import version_numbers


def parse_etcd(status: str, members: str) -> EtcdFacts | None:
    """Facts about the etcd member on this host; None if it does not answer.

    `status` and `members` come from the gateway (which writes 64-bit numbers as strings) or from etcdctl. etcd serves the member list
    only with quorum, so a member that returns it is healthy. The status describes the local member only.
    """
    try:
        return _read(_status(_load(status)), _load(members))
    except (AttributeError, TypeError, ValueError, OverflowError):
        return None  # not etcd's format: treat it like no answer


def _read(status: dict[str, Any], members: Any) -> EtcdFacts | None:
    members = members if isinstance(members, dict) else {}
    header = status.get("header", {}) or members.get("header", {})
    if not header:
        return None
    found = tuple(
        ObservedMember(
            id=format(int(member.get("ID", 0)), "x"),
            name=str(member.get("name", "")),
            learner=bool(member.get("isLearner", False)),
            peer_urls=tuple(str(url) for url in member.get("peerURLs", ())),
        )
        for member in members.get("members", ())
    )
    return EtcdFacts(
        cluster_id=format(int(header.get("cluster_id", 0)), "x"),
        member_id=format(int(header.get("member_id", 0)), "x"),
        healthy=bool(found) and not status.get("errors"),
        members=found,
        version=version_numbers(str(status.get("version", ""))[:32]),
    )


def _load(content: str) -> Any:
    try:
        return json.loads(content)
    except (ValueError, RecursionError):
        return None


def _status(value: Any) -> dict[str, Any]:
    """etcdctl wraps the status in a list with one entry per endpoint."""
    if isinstance(value, list):
        value = value[0].get("Status") if value and isinstance(value[0], dict) else None
    return value if isinstance(value, dict) else {}
