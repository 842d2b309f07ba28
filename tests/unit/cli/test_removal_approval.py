"""A command's question approves a removal, and no command carries out an edit that the operator has not accepted."""

from types import SimpleNamespace

import pytest
import yaml

from sealcluster.cli.input import removals
from sealcluster.core.paths import OPERATOR_NAMESPACE
from sealcluster.core.state import StateRecord
from sealcluster.kube.client import KubeClient
from sealcluster.kube.resources import SEALCLUSTERS

from .own_cluster import OwnCluster

pytestmark = pytest.mark.scenarios

WORKERS = "10.0.0.12,10.0.0.13"
ALL = ["default-m1", "default-w1", "default-w2"]
WITHOUT_WORKERS = [{"op": "remove", "path": "/spec/hosts/2"}, {"op": "remove", "path": "/spec/hosts/1"}]
LAST_MONTHS_FILE = [{"op": "remove", "path": "/spec/hosts/2"}, {"op": "remove", "path": "/spec/images/2"}]


@pytest.fixture
def own(cli, monkeypatch):
    monkeypatch.setenv("SEALCLUSTER_MIRROR", "https://mirror.invalid")  # that of all tests is local, and the model asks none
    cluster = OwnCluster(cli)
    cli.machines("a", "b", "c")
    assert cli.run("--self-managed", nodes=WORKERS).code == 0
    yield cluster
    cluster.end()


def only_first_host(cli, **fields):
    document = yaml.safe_load(cli("status", "-o", "yaml").out)
    del document["spec"]["hosts"][1:]
    document["spec"].update(fields)
    return yaml.safe_dump(document)


def test_a_script_must_say_yes_to_a_large_removal(cli):
    machines = cli.machines("a", "b", "c")
    assert cli.run(nodes=WORKERS).code == 0
    manifest = only_first_host(cli)
    assert "begin the removal" in cli("plan", "-f", "-", stdin=manifest).out
    refused = cli("apply", "-f", "-", stdin=manifest)
    assert refused.code == 2
    assert "would drain and reset default-w1, default-w2" in refused.err
    assert "--yes" in refused.err
    assert "nothing to do" in cli("retry").err
    assert cli("apply", "-f", "-", "--yes", stdin=manifest).code == 0
    assert machines["b"].owner is None


def test_a_loss_that_is_none_waits_and_the_remedy_approves_it(cli):
    machines = cli.machines("a", "b", "c")
    assert cli.run(nodes=WORKERS).code == 0
    lost = [f"--acknowledge-lost={name}={machines[key].machine_id}" for name, key in zip(ALL[1:], "bc", strict=True)]
    waiting = cli("apply", "-f", "-", *lost, stdin=only_first_host(cli))
    assert waiting.code == 3
    assert machines["b"].owner is not None
    assert "sealcluster status default -o yaml | sealcluster apply -f - --yes" in waiting.err
    assert cli("apply", "-f", "-", "--yes", stdin=cli("status", "default", "-o", "yaml").out).code == 0
    assert machines["b"].owner is None


def test_a_confirmed_command_does_not_wait_for_the_operator_inside(cli, own):
    done = cli("apply", "-f", "-", "--yes", stdin=only_first_host(cli))
    assert done.code == 0, done.err
    assert sorted(own.nodes()) == ["default-m1"]


@pytest.mark.parametrize("api_answers", [True, False])
@pytest.mark.parametrize("edit", [LAST_MONTHS_FILE, WITHOUT_WORKERS], ids=["refused", "waiting"])
def test_take_back_keeps_the_spec_that_is_in_force(cli, own, edit, api_answers):
    own.patch(edit)
    own.until("Stalled")
    cli("status")  # the state directory now has a copy of the edit
    first = cli.environment.model.machine("a")
    if not api_answers:
        cli.environment.power_off(first)
    taken = cli("take-back")
    assert taken.code == 0, taken.err
    assert "the operator has not accepted the last edit" in taken.err
    (kept,) = cli.state.rglob("refused-sealcluster*")
    assert "default-w2" not in kept.read_text()
    if not api_answers:
        cli.environment.run(powered_on(cli, first))
    done = cli("retry")
    assert done.code == 0, done.err
    assert sorted(own.nodes()) == ALL
    assert [host["name"] for host in own.body["spec"]["hosts"]] == ALL


async def powered_on(cli, machine):
    cli.environment.model.power_on(machine)


def test_run_does_not_complete_a_refused_edit(cli, own):
    own.patch(LAST_MONTHS_FILE)
    own.until("Stalled")
    done = cli("run", "--self-managed")
    assert done.code == 2
    assert "would reset default-w2" in done.err
    assert sorted(own.nodes()) == ALL


def test_take_back_sets_aside_an_edit_that_was_refused_for_a_value_of_the_wrong_type(cli, own):
    own.patch([WITHOUT_WORKERS[0], {"op": "add", "path": "/spec/kubeadm", "value": {"kubelet": {"maxPods": "200"}}}])
    own.until("Stalled")
    assert "the operator has not accepted the last edit" in cli("take-back").err
    assert [host["name"] for host in own.local_spec()["hosts"]] == ALL


@pytest.mark.parametrize("rollout", [{}, {"removalApproval": "Never"}])
def test_a_script_cannot_shrink_the_cluster_of_run_with_a_manifest_of_its_own(cli, rollout):
    machines = cli.machines("a", "b", "c", "d", "e")
    assert cli.run(masters="10.0.0.11-10.0.0.13", nodes="10.0.0.14,10.0.0.15").code == 0
    manifest = yaml.safe_load(only_first_host(cli))
    manifest["spec"] = {name: manifest["spec"][name] for name in ("images", "hosts", "ssh")} | ({"rollout": rollout} if rollout else {})
    refused = cli("apply", "-f", "-", stdin=yaml.safe_dump(manifest))
    assert (refused.code, "needs an approval" in refused.err) == (2, True)
    assert all(machine.owner for machine in machines.values())


def test_a_script_needs_the_approval_in_a_self_managed_cluster_too(cli, own):
    assert cli("apply", "-f", "-", stdin=only_first_host(cli, rollout={})).code == 2
    assert sorted(own.nodes()) == ALL


def test_yes_does_not_rename_the_only_control_plane_host(cli):
    cli.machines("a", "b", "c")
    assert cli.run(nodes=WORKERS).code == 0
    refused = cli("apply", "-f", "-", "--yes", stdin=cli("status", "-o", "yaml").out.replace("name: default-", "name: prod-"))
    assert (refused.code, "spec.hosts[0].name: a new name would reset default-m1" in refused.err) == (2, True)
    assert "nothing to do" in cli("retry").err


def test_delete_takes_no_policy_from_a_manifest_that_waits(cli):
    machines = cli.machines("a", "b", "c")
    assert cli.run(nodes=WORKERS).code == 0
    lost = [f"--acknowledge-lost={name}={machines[key].machine_id}" for name, key in zip(ALL[1:], "bc", strict=True)]
    assert cli("apply", "-f", "-", *lost, stdin=only_first_host(cli, deletionPolicy="Reset")).code == 3
    refused = cli("delete", "--yes")
    assert (refused.code, "--reset to clean default-m1, default-w1" in refused.err) == (2, True)
    assert cli("delete", "--reset", "--yes").code == 0
    assert [machine.owner for machine in machines.values()] == [None] * 3


def test_the_operator_inside_retains_a_cluster_whose_reset_is_part_of_a_waiting_edit(cli, own):
    own.patch([*WITHOUT_WORKERS, {"op": "add", "path": "/spec/deletionPolicy", "value": "Reset"}])
    own.until("Stalled")
    client = KubeClient(own.kube)
    own.run(client.delete(SEALCLUSTERS, "default", OPERATOR_NAMESPACE))
    own.pass_time(30)
    assert own.run(client.find(SEALCLUSTERS, "default", OPERATOR_NAMESPACE)) is None
    assert cli("take-back").code == 0
    assert "keeps running" in cli("delete", "--yes").err
    assert sorted(own.nodes()) == ALL


@pytest.fixture
def rejoining(cli):
    """The machine of a worker whose rejoin was interrupted after its first step."""
    machines = cli.machines("a", "b")
    assert cli.run(nodes="10.0.0.12").code == 0
    (kube,) = cli.environment.model.control_planes.by_ca.values()
    del kube.nodes["default-w1"]
    file = cli.state / "default/state.json"
    file.write_text(StateRecord.loads(file.read_text()).with_changed_host("default-w1", leaving=True, rejoining=True).dumps())
    return machines["b"]


def test_dropping_a_host_in_its_rejoin_asks_on_a_terminal(cli, rejoining, monkeypatch, tmp_path):
    manifest = tmp_path / "smaller.yaml"
    manifest.write_text(only_first_host(cli))
    monkeypatch.setattr(removals, "sys", SimpleNamespace(stdin=SimpleNamespace(isatty=lambda: True)))
    assert "not confirmed" in cli("apply", "-f", str(manifest), stdin="n\n").err
    assert rejoining.owner is not None


def test_yes_approves_dropping_a_host_in_its_rejoin(cli, rejoining):
    assert cli("apply", "-f", "-", "--yes", stdin=only_first_host(cli, rollout={"removalApproval": "Always"})).code == 0
    assert rejoining.owner is None


def test_apply_does_not_say_that_a_rejoin_cleans(cli, rejoining):
    done = cli("apply", "-f", "-", stdin=cli("status", "-o", "yaml").out)
    assert done.code == 0
    assert "and cleaned" not in done.err
