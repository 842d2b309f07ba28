"""Texts from hosts, images and users are cut to the limits of the status. Otherwise the API server would reject it, and the engine would stop."""

from dataclasses import replace
from datetime import UTC, datetime

import pytest

from sealcluster.api import RETRY_ANNOTATION, SealClusterStatus
from sealcluster.api.conditions import Reason
from sealcluster.api.status import MAX_ARCH, MAX_BACKUPS, MAX_CLUSTERFILE, MAX_RETRY, MAX_SNAPSHOTS, MAX_VERSION
from sealcluster.core.cluster_facts import NodeFacts
from sealcluster.core.facts import Backup
from sealcluster.core.observed_cluster import BackupView
from sealcluster.core.plan import Failure, Problem
from sealcluster.status import builder
from sealcluster.status.report import make_report
from unit.core import situations as s
from unit.core.views import BY_NAME, running_view

LONG = "x" * 5000


def status(view):
    return builder.make_status(make_report(view, BY_NAME, {}, {}, {}), SealClusterStatus(), datetime(2026, 1, 31, tzinfo=UTC))


def handled_retry(value):
    return status(running_view(1, annotations={RETRY_ANNOTATION: value})).last_handled_retry_at


def test_texts_from_hosts_images_and_nodes_are_cut():
    cluster = running_view(1, 1)
    worker = cluster.hosts["w1"]
    long_texts = {
        "hosts": {**cluster.hosts, "w1": replace(worker, facts=replace(worker.facts, arch=LONG))},
        "cluster": replace(cluster.cluster, nodes={**cluster.cluster.nodes, "w1": NodeFacts("w1", "u", True, version=LONG)}),
        "state": replace(cluster.state, version=LONG),
        "failures": {"w1": Failure(1, Problem(Reason.SCRIPT_FAILED, LONG, "w1", "bootstrap", LONG), 0.0, LONG, 10**17, LONG * 9)},
    }
    result = status(replace(cluster, **long_texts))
    host_status = next(host for host in result.hosts if host.name == "w1")
    assert (len(host_status.arch), len(host_status.version), len(result.version)) == (MAX_ARCH, MAX_VERSION, MAX_VERSION)
    assert result.last_failure.exit_code == 2**31 - 1


def test_a_retry_annotation_within_the_limit_is_unchanged():
    assert handled_retry("x" * MAX_RETRY) == "x" * MAX_RETRY


def test_different_long_retry_annotations_stay_different():
    one, other = handled_retry(LONG + "1"), handled_retry(LONG + "2")
    assert one != other
    assert len(one) == len(other) == MAX_RETRY


@pytest.mark.parametrize(("size", "shown"), [(MAX_CLUSTERFILE, "x"), (MAX_CLUSTERFILE + 1, "# left out: it has 262145 characters")])
def test_a_clusterfile_that_is_too_large_is_replaced_by_a_comment(monkeypatch, size, shown):
    monkeypatch.setattr(builder, "clusterfile", lambda view, ready: "x" * size)
    assert status(running_view(1)).clusterfile.startswith(shown)


def test_the_number_of_hosts_is_limited():
    cluster = running_view(1, 1)
    many = {f"w{n}": replace(cluster.hosts["w1"], name=f"w{n}") for n in range(1, 4100)}
    result = status(replace(cluster, hosts={"m1": cluster.hosts["m1"], **many}))
    assert (len(result.hosts), result.hosts[0].name) == (4000, "m1")


def test_lists_that_are_cut_still_have_the_daily_snapshots_and_backups():
    ages = [*range(60), *range(s.DAY, 8 * s.DAY, s.DAY)]
    taken = [s.snapshot(10**6 - age, age) for age in ages]
    stored = tuple(Backup(str(each.revision), each.time, each.revision, s.VERSION, 1, each.time) for each in taken)
    result = status(s.cluster(s.snapshots("m1 m2 m3", *taken), s.having(backups=BackupView("s3://b/c", stored))))
    for listed, limit in ((result.snapshots, MAX_SNAPSHOTS), (result.backups, MAX_BACKUPS)):
        times = [each.time for each in listed]
        assert (len(times), len({time[:10] for time in times}), times) == (limit, 8, sorted(times, reverse=True))
