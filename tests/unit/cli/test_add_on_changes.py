"""`plan` and `edit` show what the change of an add-on deletes, and the command in a refusal lets it go on."""

import json
import re

import pytest
import yaml

from sealcluster.core.objects import CLAIM
from simulator.add_ons import push_chart, stateful_set
from simulator.model.images import HELLO

pytestmark = pytest.mark.scenarios


def push_shrinking_database(cli):
    log = stateful_set("", "log")
    del log["spec"]["persistentVolumeClaimRetentionPolicy"]
    push_chart(cli.environment, "registry.example/db:v1", [stateful_set("", "db", 2), log])
    push_chart(cli.environment, "registry.example/db:v2", [stateful_set("", "db")])


def test_a_change_is_shown_refused_and_acknowledged(cli):
    cli.machines("a")
    push_shrinking_database(cli)
    assert cli.run("registry.example/db:v1").code == 0
    model = cli.environment.model
    objects = model.control_planes.of(model.machine("a")).objects
    edited = (cli.state / "default/cluster.yaml").read_text().replace("db:v1", "db:v2")
    jobs = dict(model.ledger.starts)

    planned = cli("plan", "-f", "-", "-o", "json", stdin=edited)
    assert planned.out, planned.err
    details = [line for step in json.loads(planned.out)["steps"] for line in step["details"]]
    assert details == [
        "deletes StatefulSet db/log",
        "keeps PersistentVolumeClaim db/data-log-0",
        "loses data: PersistentVolumeClaim db/data-db-1 is deleted because StatefulSet db/db gets fewer pods",
    ]
    shown = cli("edit", stdin="n\n", env={"VISUAL": "sed -i s/db:v1/db:v2/"}).out
    assert all(line in shown for line in details)
    assert model.ledger.starts == jobs

    refused = cli("apply", "-f", "-", stdin=edited)
    assert refused.code == planned.code != 0
    assert details[0] in cli("logs").out
    next(stored for key, stored in objects.items() if key.name == "data-db-1").given_up = True
    assert cli(*re.search(r"sealcluster (retry default --acknowledge-data add-on/db@\w+)", refused.err)[1].split()).code == 0
    assert sorted(key.name for key in objects if key.kind == CLAIM) == ["data-db-0", "data-log-0"]


def test_the_plan_says_that_it_cannot_tell_while_its_host_first_needs_helm(cli):
    cli.machines("a", "b", "c")
    push_shrinking_database(cli)
    assert cli.run(masters="10.0.0.11-10.0.0.13").code == 0
    document = yaml.safe_load((cli.state / "default/cluster.yaml").read_text())
    document["spec"]["images"] += [{"name": "helm", "ref": HELLO}, {"name": "db", "ref": "registry.example/db:v1"}]
    assert cli("apply", "-f", "-", stdin=yaml.safe_dump(document)).code == 0
    document["spec"]["hosts"][0]["maintenance"] = True
    shown = cli("plan", "-f", "-", stdin=yaml.safe_dump(document).replace("db:v1", "db:v2")).out
    assert "is not known yet" in shown, shown
