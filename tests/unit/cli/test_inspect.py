"""plan, preflight and status change no host, no record and no fencing number."""

import asyncio
import json

import pytest

from simulator.model.images import CNI, ROOTFS
from simulator.model.kube import NODE_GRACE


@pytest.fixture
def manifest(cli):
    file = cli.folder / "cluster.yaml"
    file.write_text(cli("gen", ROOTFS, CNI, "--masters", "10.0.0.11", "--nodes", "10.0.0.12").out)
    return str(file)


def test_plan_of_a_new_cluster(cli, manifest, golden):
    cli.machines("a", "b")
    done = cli("plan", "-f", manifest, "--password-file", str(cli.password))
    assert done.code == 0
    golden("plan-new.txt", done.out)
    assert not (cli.state / "default").exists()
    assert [m.owner for m in cli.environment.model.machines.values()] == [None, None]


def test_plan_as_data(cli, manifest):
    cli.machines("a", "b")
    found = json.loads(cli("plan", "-f", manifest, "--password-file", str(cli.password), "-o", "json").out)
    assert found["cluster"] == "default"
    claim = next(s for s in found["steps"] if s["host"] == "default-w1")
    assert claim == {
        "host": "default-w1",
        "phase": "claim",
        "what": "claim",
        "why": "it belongs to no cluster",
        "waitingFor": None,
        "awaits": None,
        "blockedBy": None,
        "disruptive": False,
    }
    assert any(s["waitingFor"] for s in found["steps"])
    assert all(bool(s["waitingFor"]) == bool(s["awaits"]) for s in found["steps"])
    assert {"kind": "health", "host": None, "phase": None} in [s["awaits"] for s in found["steps"]]
    assert found["problems"] == []


def test_observing_does_not_change_the_fencing_number(cli):
    cli.machines("a")
    cli.run()
    before = (cli.state / "default/state.json").read_bytes()
    fence = cli.environment.model.machine("a").fence
    for words in (["plan"], ["status"], ["preflight"]):
        assert cli(*words).code == 0
    assert (cli.state / "default/state.json").read_bytes() == before
    assert cli.environment.model.machine("a").fence == fence


def test_exit_code_4_means_not_yet(cli, manifest):
    machines = cli.machines("a", "b")
    assert cli("plan", "-f", manifest, "--password-file", str(cli.password), "--exit-code").code == 4
    cli.run(nodes="10.0.0.12")
    assert cli("plan", "--exit-code").code == 0
    assert cli("status", "--exit-code").code == 0
    cli.environment.power_off(machines["b"])
    assert cli("status", "--exit-code").code == 4


def test_preflight_shows_every_check_of_every_host(cli, manifest, golden):
    machines = cli.machines("a", "b")
    machines["a"].hardware.cpus = 1
    machines["b"].skew = 90.0
    done = cli("preflight", "-f", manifest, "--password-file", str(cli.password))
    assert done.code == 3
    golden("preflight-failed.txt", done.out)
    assert cli.environment.images.resolved == []


def test_preflight_plan_and_apply_name_a_closed_port_and_change_no_host(cli, manifest):
    cli.machines("a", "b")
    cli.environment.model.network.closed_ports.add(6443)
    for command in ("preflight", "plan", "apply"):
        done = cli(command, "-f", manifest, "--password-file", str(cli.password))
        assert done.code == 3, command
        assert "default-w1 cannot connect to default-m1 at 10.0.0.11:6443 (API server): no answer" in done.out + done.err
    assert not cli.environment.model.ledger.starts


def test_preflight_reports_an_unreachable_host(cli, manifest):
    machines = cli.machines("a", "b")
    cli.environment.power_off(machines["b"])
    done = cli("preflight", "-f", manifest, "--password-file", str(cli.password), "-o", "json")
    assert done.code == 3
    found = json.loads(done.out)
    assert found["passed"] is False
    assert [c["id"] for c in found["checks"] if c["host"] == "default-w1" and c["blocks"]] == ["connect"]
    assert any(c["host"] == "default-m1" and c["id"] == "cpu" for c in found["checks"])


def test_an_image_that_does_not_exist_is_a_problem_of_the_plan(cli):
    cli.machines("a")
    file = cli.folder / "cluster.yaml"
    file.write_text(cli("gen", "registry.example/kubernetes:v9", "--masters", "10.0.0.11").out)
    done = cli("plan", "-f", str(file), "--password-file", str(cli.password))
    assert done.code == 3
    assert "ImageNotFound: pulling registry.example/kubernetes:v9: no such image\n    remedy: correct the reference" in done.out


def test_status_of_a_degraded_cluster_shows_the_problem(cli, golden):
    machines = cli.machines("a", "b")
    cli.run(nodes="10.0.0.12")
    cli.environment.power_off(machines["b"])
    cli.environment.run(asyncio.sleep(NODE_GRACE))  # on the model's clock: Kubernetes must have missed the Node
    golden("status-degraded.txt", cli("status").out)


def test_status_without_a_name_lists_the_clusters_without_connecting(cli):
    cli.machines("a", "b")
    cli.run("--name", "one")
    cli.run("--name", "two", masters="10.0.0.12")
    calls = dict(cli.environment.model.ledger.calls)
    done = cli("status")
    assert [line.split()[:4] for line in done.out.splitlines()] == [
        ["CLUSTER", "HOSTS", "VERSION", "LAST"],
        ["one", "1", "v1.34.4", "Ready"],
        ["two", "1", "v1.34.4", "Ready"],
    ]
    assert dict(cli.environment.model.ledger.calls) == calls
    refused = cli("plan")
    assert refused.code == 2
    assert "name one of one, two" in refused.err


def test_plan_does_not_store_credentials(cli, manifest):
    cli.machines("a", "b")
    cli("plan", "-f", manifest, "--password-file", str(cli.password))
    assert not list(cli.state.rglob("secrets"))
    unknown = cli("plan", "-f", manifest)
    assert unknown.code == 3
    assert "there is neither a key nor a password" in unknown.err
