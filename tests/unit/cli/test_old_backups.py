"""Copies of etcd reach back a week, and nobody relies on an old backup unawares."""

import asyncio
import json
import re
import shlex
from datetime import datetime

import pytest

from sealcluster.core.objects import ObjectId
from simulator.model.objects import ObjectApi

from . import conftest
from .test_rebuild import printed_command, reinstall

pytestmark = pytest.mark.scenarios

DAY = 86400.0
ORDERS = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "orders", "namespace": "default"}, "data": {"open": "7"}}


@pytest.fixture(autouse=True)
def _long_life(monkeypatch):
    monkeypatch.setattr(conftest, "LIMIT", 20 * DAY)


def wait(cli, seconds):
    cli.environment.run(asyncio.sleep(seconds))


def call(cli, method, argument):
    """Call the cluster's API as a person."""

    async def work():
        model = cli.environment.model
        return getattr(ObjectApi(model, model.control_planes.of(model.machine("a"))), method)(argument)

    return cli.environment.run(work())


def test_an_object_that_was_deleted_three_days_ago_can_be_restored(cli):
    cli.machines("a", "b")
    assert cli.run(nodes="10.0.0.12").code == 0
    call(cli, "apply", ORDERS)
    wait(cli, 2.3 * DAY)
    call(cli, "delete", ObjectId.of(ORDERS))
    deleted = cli.environment.now()
    wait(cli, 3 * DAY)
    listed = json.loads(cli("snapshots", "-o", "json").out)["snapshots"]
    ages = {deleted - datetime.fromisoformat(each["time"]).timestamp(): each["name"] for each in listed}
    age = min(age for age in ages if age > 0)
    assert age < DAY
    done = cli("restore", "--snapshot", ages[age], "--yes")
    assert done.code == 0, done.err
    assert call(cli, "find", ObjectId.of(ORDERS))["data"] == ORDERS["data"]


def test_the_status_warns_of_an_old_backup_and_even_a_short_command_renews_it(cli):
    cli.machines("a")
    assert cli.run().code == 0
    wait(cli, DAY)
    assert "the newest backup is old: that in the state directory" in " ".join(cli("status").out.split())
    assert cli("retry").code == 0
    assert "backup is old" not in cli("status").out


@pytest.mark.thorough
def test_a_remedy_has_newer_data_saved_before_it_lets_the_only_host_be_reinstalled(cli):
    machine = cli.machines("a")["a"]
    assert cli.run().code == 0
    wait(cli, 3600)
    call(cli, "apply", ORDERS)
    for path in machine.files.below("/var/lib/kubelet"):
        machine.files.remove(path)
    given_up = re.search(r"sealcluster (retry \S+ --acknowledge-data [^\s;]+)", " ".join(cli("retry").err.split()))
    remedy = " ".join(cli(*shlex.split(given_up[1])).err.split())
    saving = re.search(r"first save that with `sealcluster ([^`]+)`, and only then reinstall the host", remedy)
    assert saving is not None, remedy
    cli(*shlex.split(saving[1]))
    assert "first save" not in " ".join(cli("status").out.split())
    reinstall(cli, machine)
    assert cli("retry").code == 3
    assert cli(*printed_command(cli)).code == 0
    assert call(cli, "find", ObjectId.of(ORDERS)) is not None
