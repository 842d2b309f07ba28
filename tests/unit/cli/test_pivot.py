"""sealcluster pivot: an operator takes over a cluster, and nothing changes on its hosts."""

import base64
import json
import shutil

import pytest

from sealcluster.controller.manager import Manager
from sealcluster.core.state import StateRecord
from sealcluster.kube.client import KubeClient
from simulator.clock import VirtualClock
from simulator.fake_store import FakeFolder

from .conftest import ModelConnections

pytestmark = pytest.mark.scenarios

PIVOT = ("pivot", "default", "-n", "clusters")


class ModelAdapters(ModelConnections):
    """What a manager needs of `wiring.Adapters`, on the same machines."""

    clock = VirtualClock()

    def backup_folder(self, _namespace, _name):
        return FakeFolder()

    async def close(self):
        pass


@pytest.fixture
def made(cli):
    """A cluster of one machine, made here."""
    cli.machines("a")
    assert cli.run().code == 0
    return cli


def objects(cli, plural="secrets", namespace="clusters"):
    return {key[2]: value for key, value in cli.environment.kube.store.objects.items() if key[:2] == (plural, namespace)}


def secret(cli, name, key):
    return base64.b64decode(objects(cli)[name]["data"][key]).decode()


def operate(cli, until, seconds=3000.0, afterwards=0.0):
    """An operator looks after the plane's SealCluster until its status says so, and for some seconds afterwards; the status."""

    async def work():
        manager = Manager(KubeClient(cli.environment.kube), ModelAdapters(cli.environment), "operator-1")
        events = cli.environment.kube.watch("sealclusters", "clusters")
        clock = VirtualClock()
        deadline = clock.now() + seconds
        try:
            async for kind, body in events:
                manager.on_event(kind, body)
                assert manager.healthy
                if until(body.get("status") or {}):
                    await clock.sleep(afterwards)
                    return body["status"]
                assert clock.now() < deadline, body.get("status")
        finally:
            await manager.close()

    return cli.environment.loop.run_until_complete(work())


def assert_only_the_timer_changed(cli, starts):
    model = cli.environment.model
    new = [key[:2] for key, count in model.ledger.starts.items() if count != starts.get(key)]
    assert new == [("a/0", "fence"), ("a/0", "safeguards")]


def is_ready(status):
    return any(c["type"] == "Ready" and c["status"] == "True" for c in status.get("conditions", ()))


def test_the_operator_takes_over_and_only_removes_the_timer(cli):
    cli.machines("a", "b")
    assert cli.run(nodes="10.0.0.12").code == 0
    fence = json.loads((cli.state / "default/state.json").read_text())["fence"]
    ledger, machines = cli.environment.model.ledger, cli.environment.model.machines.values()
    starts = dict(ledger.starts)
    before = {m.name: (dict(m.journal), m.fence) for m in machines}
    done = cli(*PIVOT)
    assert done.code == 0, done.err
    assert "default is handed over" in done.err
    assert json.loads(secret(cli, "default-state", "state.json"))["fence"] == fence + 1  # what still runs elsewhere is superseded
    status = operate(cli, is_ready, afterwards=60)  # the timers follow Ready
    assert status["nodes"]["ready"] == 2
    assert status.get("plan") is None
    assert_only_the_timer_changed(cli, starts)
    assert [(dict(m.journal), m.fence) for m in machines if m.name == "b"] == [before["b"]]
    assert ledger.violations == []
    assert json.loads(secret(cli, "default-state", "state.json"))["fence"] == fence + 2
    version = cli.environment.kube.store.version
    again = cli(*PIVOT)
    assert again.code == 0
    assert {line.split()[0] for line in again.out.splitlines()[1:]} == {"keep"}
    assert cli.environment.kube.store.version == version


def test_pivot_copies_every_record_and_a_dry_run_none(made):
    before = {path: path.read_bytes() for path in (made.state / "default").rglob("*") if path.is_file() and path.name != "busy"}
    version = made.environment.kube.store.version
    done = made(*PIVOT, "--dry-run")
    assert done.code == 0
    assert done.out.splitlines()[0] == "default to SealCluster clusters/default at https://fake.invalid"
    rows = [line.split()[:3] for line in done.out.splitlines()[1:]]
    assert rows[0] == ["create", "Secret", "clusters/default-ssh"]
    assert rows[-2:] == [["create", "Secret", "clusters/default-state"], ["create", "SealCluster", "clusters/default"]]
    assert made.environment.kube.store.version == version
    assert {path: path.read_bytes() for path in before} == before
    assert made(*PIVOT).code == 0
    assert sorted(objects(made)) == sorted(
        [f"default-{suffix}" for suffix in ("ca", "etcd", "proxy", "sa", "registry", "encryption", "state", "kubeconfig", "ssh")]
    )
    assert secret(made, "default-ca", "tls.key") == (made.state / "default/pki/ca.key").read_text()
    assert secret(made, "default-kubeconfig", "value") == (made.state / "default/kubeconfig").read_text()
    assert secret(made, "default-ssh", "password") == "secret"
    there, here = json.loads(secret(made, "default-state", "state.json")), json.loads((made.state / "default/state.json").read_text())
    assert {row.pop("credentials_secret") for row in there["inventory"].values()} == {"default-ssh"}
    assert {row.pop("credentials_secret") for row in here["inventory"].values()} == {"cli"}
    assert there == here
    assert there["holder"] == "pivot to clusters/default"
    (document,) = objects(made, "sealclusters").values()
    assert document["spec"]["ssh"]["credentialsSecretRef"] == {"name": "default-ssh"}
    assert "sealcluster.io/finalizer" in objects(made)["default-state"]["metadata"]["finalizers"]


def test_commands_refuse_to_change_a_cluster_after_pivot(made):
    made(*PIVOT)
    before = (made.state / "default/state.json").read_bytes()
    for words in (["retry", "default"], ["delete", "default", "--reset", "--yes"], ["delete", "default", "--retain", "--yes"]):
        refused = made(*words)
        assert refused.code == 2
        assert "it was handed over to SealCluster clusters/default at https://fake.invalid" in refused.err
        assert "kubectl -n clusters edit sealcluster default" in refused.err
    assert made.run().code == 2
    assert (made.state / "default/state.json").read_bytes() == before
    assert made("kubeconfig", "default").code == 0
    assert "it was handed over to SealCluster clusters/default" in made("status", "default").out


async def post(cli, plural, body):
    prefix = "apis/sealcluster.io/v1alpha1" if plural == "sealclusters" else "api/v1"
    path = f"{cli.environment.kube.server}/{prefix}/namespaces/clusters/{plural}"
    answer = await cli.environment.kube.request("POST", path, doing="creating", body=body)
    assert answer.status == 201, answer.body


@pytest.mark.sampled
def test_pivot_refuses_objects_of_another_cluster_before_it_writes(made):
    spec = json.loads(made("status", "default", "-o", "json").out)["spec"]
    record = {"state.json": base64.b64encode(StateRecord("other", fence=3).dumps().encode()).decode()}
    state = (made.state / "default/state.json").read_bytes()
    for plural, name, body, says in (
        ("sealclusters", "default", {"spec": spec}, "SealCluster clusters/default exists but describes another cluster"),
        ("secrets", "default-state", {"data": record}, "Secret clusters/default-state is the state record of another cluster"),
        ("secrets", "default-ssh", {"data": {"password": "b3RoZXI="}}, "Secret clusters/default-ssh exists with a different content"),
    ):
        made.environment.loop.run_until_complete(post(made, plural, {"metadata": {"name": name}, **body}))
        version = made.environment.kube.store.version
        refused = made(*PIVOT)
        assert refused.code == 2
        assert says in refused.err
        assert made.environment.kube.store.version == version
        assert (made.state / "default/state.json").read_bytes() == state
        del made.environment.kube.store.objects[plural, "clusters", name]
    assert made(*PIVOT).code == 0


def test_pivot_refuses_while_the_operator_has_other_records(made, tmp_path):
    shutil.copytree(made.state / "default", tmp_path / "copy")
    assert made(*PIVOT).code == 0
    shutil.rmtree(made.state / "default")
    shutil.copytree(tmp_path / "copy", made.state / "default")
    version = made.environment.kube.store.version
    refused = made(*PIVOT)
    assert (refused.code, "the records there are not these" in refused.err) == (2, True)
    assert made.environment.kube.store.version == version
    assert made("retry").code == 0  # the cluster still belongs to the command line
    del made.environment.kube.store.objects["sealclusters", "clusters", "default"]
    assert made(*PIVOT).code == 0
    assert operate(made, is_ready, afterwards=60)["nodes"]["ready"] == 1


def test_pivot_resumes_after_any_outage(made):
    """Each pivot goes on where the last one broke off; in between nobody here may change the cluster once something was written."""
    server = made.environment.kube
    real = server.request
    broken = 0
    for requests in range(1, 60, 3):
        seen = []

        async def breaking(*args, seen=seen, requests=requests, **named):
            seen.append(args)
            server.down = len(seen) >= requests
            return await real(*args, **named)

        server.request = breaking
        tried = made(*PIVOT)
        server.request, server.down = real, False
        if tried.code == 0:
            break
        assert tried.code == 1
        if (made.state / "default/handed-over.json").exists():
            broken += 1
            refused = made("retry", "default")
            assert (refused.code, "is not finished" in refused.err) == (2, True)
        else:
            assert objects(made) == {}
    assert broken > 3
    assert tried.code == 0
    starts = dict(made.environment.model.ledger.starts)
    operate(made, is_ready, afterwards=60)
    assert_only_the_timer_changed(made, starts)


@pytest.mark.parametrize("plural", ["sealclusters", "secrets"])
def test_a_refused_object_cancels_the_handover(made, plural):
    made.environment.kube.forbidden = {("POST", plural)}
    refused = made(*PIVOT)
    assert refused.code == 3
    assert "forbidden" in refused.err
    made.environment.kube.forbidden = set()
    assert made.run().code == 0
    assert made(*PIVOT).code == 0
    starts = dict(made.environment.model.ledger.starts)
    operate(made, is_ready, afterwards=60)
    assert_only_the_timer_changed(made, starts)
    del made.environment.kube.store.objects["sealclusters", "clusters", "default"]
    stale = made(*PIVOT)  # an operator has worked on it since
    assert stale.code == 2
    assert "newer state record of this cluster" in stale.err


def test_the_operator_finishes_a_cluster_that_run_began(cli):
    cli.machines("a")
    assert "there are no records" in cli(*PIVOT).err
    cli.environment.interrupt_after = 30.0
    assert cli.run().code == 130
    assert cli(*PIVOT).code == 0
    operate(cli, is_ready, afterwards=60)
    assert cli.environment.model.ledger.violations == []
    assert set(cli.environment.model.ledger.init_successes.values()) == {1}
