"""--self-managed: the command line speaks to the operator inside the cluster, and does from outside what that cannot do."""

import json
import random
import re
import shlex

import pytest
import yaml

from sampling import rotating
from sealcluster.cli.input import own_operator
from sealcluster.cli.self_managed import transfer
from sealcluster.core.paths import OPERATOR_NAMESPACE, RECORDS_COPY
from sealcluster.kube.client import KubeClient
from sealcluster.kube.pivot import Handover, put_text
from sealcluster.kube.resources import SEALCLUSTERS
from sealcluster.kube.secret_data import AGENT, IDENTITY
from simulator.custom_cas import ROOT, issue
from simulator.model.images import FAR, HELLO, NEWER, ModelImages
from simulator.model.objects import ObjectApi
from simulator.model.volumes import add_local_volume

from .own_cluster import OPERATOR, OwnCluster, operator_image
from .test_custom_cas import FIRST, NEXT, chain_on, option

pytestmark = pytest.mark.scenarios

READY = "default is ready and manages itself"
THREE = "10.0.0.11-10.0.0.13"
WORKER = {"op": "add", "path": "/spec/hosts/-", "value": {"name": "w", "address": "10.0.0.14", "roles": ["worker"]}}


@pytest.fixture
def own(cli, monkeypatch):
    """Four machines, which have no cluster yet."""
    monkeypatch.setenv("SEALCLUSTER_MIRROR", "https://mirror.invalid")  # that of all tests is local, and the model asks none
    cluster = OwnCluster(cli)
    cluster.machines = cli.machines("a", "b", "c", "d")
    yield cluster
    cluster.end()


def succeeds(done):
    assert done.code == 0, done.err
    assert READY in done.err
    return done


@pytest.fixture
def lone(own):
    succeeds(own.cli.run("--self-managed"))
    return own


@pytest.fixture
def three(own):
    succeeds(own.cli.run("--self-managed", masters=THREE))
    return own


def commands_in(message):
    return [shlex.split(words) for words in re.findall(r"sealcluster ((?:take-back|restore|delete|edit) [^,;\n]+)", message)]


def jobs(own):
    return dict(own.model.ledger.starts)


def test_run_hands_over_and_later_commands_speak_to_the_operator(lone):
    cli = lone.cli
    assert json.loads(lone.secret("default-state", "state.json"))["holder"].startswith("operator-")
    done = succeeds(cli("run", "--nodes", "10.0.0.12"))
    assert "default-w1: join" in done.err
    assert [host["name"] for host in lone.body["spec"]["hosts"]] == ["default-m1", "default-w1"]
    assert json.loads(lone.secret("default-state", "state.json"))["holder"].startswith("operator-")
    lone.patch([WORKER])
    lone.until("Ready")
    assert "it manages itself" in cli("status").out
    assert json.loads(cli("status", "-o", "json").out)["status"]["nodes"]["ready"] == 3
    assert "w " in cli("exec", "--hosts", "w", "--", "true").out.replace(":", " ")
    assert "manages itself" in cli("list").out
    assert "nothing to do" in cli("plan").out
    generation = lone.body["metadata"]["generation"]
    succeeds(cli.run("--self-managed"))
    assert lone.body["metadata"]["generation"] == generation


def test_a_spec_from_git_is_changed_only_in_its_file(lone):
    cli = lone.cli
    lone.patch({"metadata": {"labels": {"kustomize.toolkit.fluxcd.io/name": "clusters"}}})
    succeeds(cli.run("--self-managed"))
    spec = lone.body["spec"]
    for done in (
        cli("run", "--nodes", "10.0.0.12"),
        cli("edit", "--yes", env={"EDITOR": "sed -i 's/deletionPolicy: .*/deletionPolicy: Reset/'"}),
    ):
        assert (done.code, "Flux writes this SealCluster" in done.err, lone.body["spec"]) == (2, True, spec), done.err

    document = yaml.safe_load(cli("gen", "--self-managed").out)
    assert "paused" not in document["spec"], "in Git, it would end every pause"
    document["spec"]["hosts"][0]["labels"] = {"rack": "1"}
    succeeds(cli("apply", "-f", "-", stdin=yaml.safe_dump(document)))
    cli("edit", "--yes", env={"EDITOR": "sed -i -e '/^  paused:/d' -e 's/^spec:/spec:\\n  paused: true/'"})
    assert lone.body["spec"]["paused"] is True


def test_the_remedy_for_a_dead_host_of_a_spec_from_git_is_a_commit(three):
    three.patch(
        {"metadata": {"annotations": {"argocd.argoproj.io/tracking-id": "own:sealcluster.io/SealCluster:sealcluster-system/default"}}}
    )
    three.environment.power_off(three.machines["c"])
    three.pass_time(60)
    three.patch([WORKER | {"value": WORKER["value"] | {"roles": ["control-plane"]}}])
    three.wait(lambda: "lost for good" in json.dumps(three.body["status"]), 300)
    for said in (json.dumps(three.body["status"]), " ".join(three.cli("status").out.split())):
        assert ("in Git or wherever Argo CD reads" in said, "kubectl patch" in said) == (True, False), said


def test_an_object_without_networks_keeps_those_of_the_cluster_also_when_that_is_taken_back(own):
    cli = own.cli
    succeeds(cli.run("--self-managed", "--pod-subnet", "100.64.0.0/10"))
    own.patch([{"op": "remove", "path": f"/spec/network/{name}"} for name in ("podSubnet", "serviceSubnet")])
    own.until("Ready")
    generation, started = own.body["metadata"]["generation"], jobs(own)
    document = yaml.safe_load(cli("gen", "--self-managed").out)
    assert document["spec"].pop("network")["podSubnet"] == own.body["status"]["network"]["podSubnet"] == "100.64.0.0/10"
    succeeds(cli("apply", "-f", "-", stdin=yaml.safe_dump(document)))
    assert (own.body["metadata"]["generation"], jobs(own)) == (generation, started)
    taken = cli("take-back")
    assert (taken.code, "network" in taken.err) == (0, False), taken.err
    assert "podSubnet: 100.64.0.0/10" in (cli.state / "default/cluster.yaml").read_text()


def test_it_works_on_an_existing_cluster_and_with_a_manifest(own):
    cli, file = own.cli, own.cli.folder / "cluster.yaml"
    assert cli.run().code == 0
    file.write_text(cli("gen", "--self-managed").out)
    succeeds(cli("apply", "-f", str(file)))
    document = yaml.safe_load(file.read_text())
    document["spec"]["hosts"][0]["labels"] = {"rack": "1"}
    file.write_text(yaml.safe_dump(document))
    succeeds(cli("apply", "-f", str(file)))
    assert own.nodes()["default-m1"].labels["rack"] == "1"
    assert own.body["spec"]["ssh"]["credentialsSecretRef"] == {"name": "default-ssh"}


def test_edit_changes_the_operators_object(lone):
    editor = "sed -i s/deletionPolicy:.*/deletionPolicy:\\ Reset/"
    succeeds(lone.cli("edit", stdin="y\n", env={"VISUAL": editor}))
    assert lone.body["spec"]["deletionPolicy"] == "Reset"


def test_new_credentials_reach_the_operator(lone):
    lone.machines["a"].login.password = "another"
    lone.cli.password.write_text("another")
    succeeds(lone.cli("retry", "--password-file", str(lone.cli.password)))
    assert lone.secret("default-ssh", "password") == "another"


def test_the_cluster_cannot_name_key_files_of_this_computer(lone):
    data = {"password": "secret", AGENT: "true", IDENTITY: "{}"}
    lone.run(put_text(KubeClient(lone.kube), OPERATOR_NAMESPACE, "Secret", "default-ssh", data))
    assert lone.cli("status").code == 0
    assert json.loads((lone.cli.state / "default/secrets/default-ssh.json").read_text()) == {"password": "secret"}


def test_an_interrupted_handover_resumes(own, monkeypatch):
    async def interrupted(self, parcel):
        raise OSError("the link went down")

    with monkeypatch.context() as patched:
        patched.setattr(Handover, "write", interrupted)
        assert own.cli.run("--self-managed").code == 1
    succeeds(own.cli.run("--self-managed"))


def test_its_only_control_plane_host_is_replaced(lone):
    file = lone.cli.folder / "cluster.yaml"
    document = yaml.safe_load(lone.cli("gen", "--self-managed").out)
    document["spec"]["hosts"][0] |= {"name": "new", "address": "10.0.0.12"}
    file.write_text(yaml.safe_dump(document))
    assert "new: join" in succeeds(lone.cli("apply", "-f", str(file), "--yes")).err
    assert set(lone.nodes()) == {"new"}


def test_a_host_with_data_leaves_once_the_command_acknowledges_it(lone):
    async def claim():
        (kube,) = lone.model.control_planes.by_ca.values()
        add_local_volume(ObjectApi(lone.model, kube), "w", "data")

    lone.patch([WORKER])
    lone.until("Ready")
    lone.run(claim())
    lone.patch([{"op": "remove", "path": "/spec/hosts/1"}])
    lone.until("Stalled")
    lone.annotate("approve-removal", lone.body["status"]["removal"]["digest"])
    held = lone.cli("retry")
    assert (held.code, "acknowledge-data=w" in held.err) == (3, True), held.err
    succeeds(lone.cli("retry", "--acknowledge-data", "w"))
    assert set(lone.nodes()) == {"default-m1"}


def test_the_replicas_follow_the_control_plane(lone):
    def replicas():
        (kube,) = lone.model.control_planes.by_ca.values()
        return next(found.body["data"]["values"] for key, found in kube.objects.items() if key.name == "operator")

    assert "'replicas': 1" in replicas()
    succeeds(lone.cli("run", "--masters", THREE))
    assert "'replicas': 2" in replicas()


@pytest.mark.parametrize("size", ["lone", "three"])
def test_a_restore_follows_the_messages_and_old_records_do_nothing(request, size):
    own = request.getfixturevalue(size)
    snapshot = own.take_snapshot()
    own.patch([WORKER])
    own.until("Ready")
    before = jobs(own)
    own.annotate("restore", snapshot)
    take_back, restore = commands_in(own.until("Stalled")["message"])
    assert commands_in(own.cli("restore", "--snapshot", snapshot).err) == [take_back, restore]
    assert own.cli(*take_back).code == 0
    own.wait(lambda: own.condition("Stalled")["reason"] == "NeedsCommandLine")
    assert {key[1] for key, count in jobs(own).items() if count != before.get(key)} <= {"safeguards", "fence"}
    succeeds(own.cli(*restore, "--yes"))
    assert own.snapshot is None, "the API had the old objects"
    assert "w" in own.nodes()
    assert own.body["spec"]["hosts"][-1]["name"] == "w"
    assert "sealcluster.io/restore" not in own.body["metadata"].get("annotations", {})


def test_an_operator_that_a_restore_brought_back_waits_for_the_command_line(lone, monkeypatch):
    snapshot = lone.take_snapshot()
    lone.patch([WORKER])
    lone.until("Ready")
    assert lone.cli("take-back").code == 0
    with monkeypatch.context() as patched:
        # As if the command ended just before it looks at the restored API.
        patched.setattr(transfer, "with_newest", lambda _context, _records, cluster, run, *_: (run(cluster), cluster))
        patched.setattr(transfer, "may_hand_over", lambda *_: False)
        assert "default is ready" in lone.cli("restore", "--snapshot", snapshot, "--yes").err
    before = jobs(lone)
    stalled = lone.until("Stalled")
    assert (stalled["reason"], "sealcluster retry default" in stalled["message"]) == ("RecordsOutdated", True)
    lone.annotate("snapshot", "now")
    lone.pass_time(900)
    assert jobs(lone) == before
    succeeds(lone.cli("retry"))


def test_a_cluster_without_a_quorum_is_taken_back_with_what_only_kubectl_knew(three):
    cli = three.cli
    three.patch([WORKER])
    three.annotate("rotate-encryption-key", "1")
    three.until("Ready")
    three.wait(lambda: '"w"' in (three.machines["c"].files.text(RECORDS_COPY) or ""))
    three.pass_time(60)
    lost = ",".join(f"default-m{number}={three.machines[name].machine_id}" for number, name in ((1, "a"), (2, "b")))
    for name in "ab":
        cli.environment.power_off(three.machines[name])
    three.pass_time(30)
    refused = cli("retry")
    assert (refused.code, "sealcluster take-back default" in refused.err) == (1, True)
    assert "using the last copy" in cli("status").err
    assert cli("take-back").code == 0
    assert three.local_spec()["hosts"][-1]["name"] == "w"
    succeeds(cli("restore", "--snapshot", "default-m3/data", "--acknowledge-lost", lost, "--yes"))
    assert set(three.nodes()) == {"default-m3", "w"}


def test_commands_find_the_cluster_after_kubectl_has_replaced_its_authorities(lone):
    before = lone.cli("kubeconfig").out
    for name in ("rotate-authorities", "retire-authorities"):
        lone.annotate(name, "1")
    lone.wait(lambda: [request["state"] for request in lone.body["status"].get("requests", ())] == ["Done"])
    lone.until("Ready")
    done = lone.cli("kubeconfig")
    assert (done.err, done.out != before) == ("", True)
    succeeds(lone.cli("rotate-authorities", "--retire", "--yes"))


def test_the_operator_inside_rotates_to_the_ca_that_a_command_supplies(own, tmp_path):
    succeeds(own.cli.run("--self-managed", *option(tmp_path, FIRST)))
    succeeds(own.cli("run", *option(tmp_path, NEXT)))
    succeeds(own.cli("rotate-authorities", "--retire", "--yes"))
    assert chain_on(own.cli.environment.model.machine("a")) == NEXT.pair[0]
    refused = own.cli("rotate-authorities", "--retire", "--yes")
    assert refused.code and "needs the next CA" in refused.err
    third = issue("third", ROOT)
    succeeds(own.cli("run", *option(tmp_path, third)))
    assert chain_on(own.cli.environment.model.machine("a")) == third.pair[0], "the operator has kept the request"


@pytest.mark.sampled
def test_a_reset_is_refused_inside_and_done_from_outside(lone):
    lone.patch({"spec": {"deletionPolicy": "Reset"}})
    lone.run(KubeClient(lone.kube).delete(SEALCLUSTERS, "default", OPERATOR_NAMESPACE))
    take_back, delete = commands_in(lone.until("Stalled")["message"])
    assert set(lone.nodes()) == {"default-m1"}
    assert commands_in(lone.cli("delete", "--reset", "--yes").err) == [take_back, delete]
    assert lone.cli(*take_back).code == 0
    assert "default is deleted" in lone.cli(*delete, "--yes").err


def test_a_deleted_object_is_replaced(lone):
    lone.patch({"spec": {"deletionPolicy": "Retain"}})
    lone.run(KubeClient(lone.kube).delete(SEALCLUSTERS, "default", OPERATOR_NAMESPACE))
    lone.pass_time(30)
    assert "sealcluster take-back default" in lone.cli("retry").err
    assert lone.cli("take-back").code == 0
    succeeds(lone.cli("retry"))


@pytest.mark.parametrize(
    ("step", "said"),
    [
        ({"op": "add", "path": "/spec/hosts/0/nodeIP", "value": "10.0.0.99"}, "cannot move all of them"),
        ({"op": "remove", "path": "/spec/images/2"}, "cannot end its own management"),
        ({"op": "add", "path": "/spec/images/2/mode", "value": "Remove"}, "cannot end its own management"),
        ({"op": "add", "path": "/spec/images/2/values/operator", "value": {"replicas": 0}}, "set spec.paused"),
        ({"op": "add", "path": "/spec/images/2/ref", "value": "sealcluster:v99.0.0"}, "run --name default --self-managed"),
    ],
    ids=["move", "no entry", "removal", "no replica", "other version"],
)
def test_edits_that_would_stop_the_operator_are_refused(lone, step, said):
    lone.pass_time(60)
    before = jobs(lone)
    lone.patch([step])
    stalled = lone.until("Stalled")
    assert (stalled["reason"], said in stalled["message"]) == ("NeedsCommandLine", True)
    assert jobs(lone) == before


def test_the_command_line_refuses_such_an_edit_before_it_is_stored(lone):
    file = lone.cli.folder / "cluster.yaml"
    document = yaml.safe_load(lone.cli("gen", "--self-managed").out)
    del document["spec"]["images"][2]
    file.write_text(yaml.safe_dump(document))
    done = lone.cli("apply", "-f", str(file))
    assert (done.code, lone.body["metadata"]["generation"]) == (2, 1)
    assert lone.cli("take-back").code == 0
    done = lone.cli("apply", "-f", str(file))
    assert (done.code, READY in done.err) == (0, False)


def test_a_newer_command_line_updates_the_operator(lone, monkeypatch):
    newer = "sealcluster:v99.0.0"
    lone.environment.images.add(operator_image(newer))
    assert f"can only assemble {OPERATOR}" in lone.cli("run", newer).err
    monkeypatch.setattr(own_operator, "own_version", lambda: "99.0.0")
    succeeds(lone.cli("run", "--self-managed"))
    assert lone.body["spec"]["images"][2]["ref"] == newer


def test_a_lost_state_directory_is_recovered_from_a_host(lone):
    lone.patch([WORKER])
    lone.until("Ready")
    lone.pass_time(60)
    lone.cli.state = lone.cli.folder / "new"
    succeeds(lone.cli("recover", "--from-host", "10.0.0.11", "--password-file", str(lone.cli.password), "--yes"))
    assert lone.body["spec"]["hosts"][-1]["name"] == "w"


def cut_off_operator(own, monkeypatch):
    """Let the operator reach no source, and give the command line the file site.tar."""
    monkeypatch.chdir(own.cli.folder)
    (own.cli.folder / "site.tar").touch()
    own.images = ModelImages(own.model.timing)
    own.images.offline = True


@pytest.mark.parametrize("mirror", ["http://127.0.0.1:5081", "https://user:word@mirror.example", "site.tar"])
def test_a_mirror_that_only_this_computer_can_use_is_not_passed_on(own, mirror, monkeypatch):
    cut_off_operator(own, monkeypatch)
    succeeds(own.cli.run("--self-managed", "--mirror", mirror))
    assert own.body["spec"]["images"][2]["values"]["operator"] == {"mirror": ["none"]}
    assert own.images.requests == 0


@pytest.mark.sampled
def test_the_command_line_brings_the_images_with_which_the_operator_upgrades_and_installs(own, monkeypatch):
    cut_off_operator(own, monkeypatch)
    succeeds(own.cli.run("--self-managed", "--mirror", "site.tar"))
    done = succeeds(own.cli("run", FAR, HELLO, "--nodes", "10.0.0.12"))
    assert "upgrade the control plane to v1.35.2" in done.err
    assert {node.version for node in own.nodes().values()} == {"v1.36.1"}
    state = json.loads(own.secret("default-state", "state.json"))
    assert (state["holder"].startswith("operator-"), state["guests"]["hello"]["rc"], own.images.requests) == (True, 0, 0)


def test_an_edit_with_kubectl_goes_on_once_a_command_has_brought_its_image(own, monkeypatch):
    cut_off_operator(own, monkeypatch)
    succeeds(own.cli.run("--self-managed", "--mirror", "site.tar"))
    own.patch([{"op": "add", "path": "/spec/images/-", "value": {"name": "hello", "ref": HELLO}}])
    own.until("Stalled")
    succeeds(own.cli("retry"))


def test_the_operator_gets_the_mirror_and_registries(own):
    succeeds(own.cli.run("--self-managed", "--mirror", "https://mirror.example", "--insecure-registry", "10.0.0.5:5000"))
    wanted = {"mirror": ["https://mirror.example"], "insecureRegistries": ["10.0.0.5:5000"]}
    assert own.body["spec"]["images"][2]["values"] == {"operator": wanted, "selfManaged": {"enabled": True}}


def test_only_a_self_managed_cluster_can_be_taken_back(cli):
    cli.machines("a")
    assert cli.run().code == 0
    assert "already manages" in cli("take-back").err
    assert cli("pivot", "default", "-n", "clusters").code == 0
    assert cli("take-back").code == 2


@pytest.mark.thorough
@pytest.mark.parametrize("seed", rotating(range(50000, 50006)))
def test_it_is_taken_back_at_any_moment_of_other_work(three, seed):
    """kubectl begins something, a host may lose its power, and the command line takes the cluster back in the middle."""
    chance, cli = random.Random(seed), three.cli
    snapshot = three.take_snapshot()
    upgrade = {"op": "replace", "path": "/spec/images/0/ref", "value": NEWER}
    three.patch(chance.sample([upgrade, WORKER], chance.randint(1, 2)))
    three.pass_time(chance.uniform(5, 200))
    dead = chance.sample([three.machines[name] for name in "abc"], chance.randint(0, 2))
    for machine in dead:
        cli.environment.power_off(machine)
    three.pass_time(chance.uniform(0, 60))
    assert cli("take-back").code == 0

    async def switch_on():
        for machine in dead:
            three.model.power_on(machine)

    three.run(switch_on())
    three.pass_time(chance.uniform(60, 200))
    done = cli("retry")
    if "take-over" in done.err:  # the operator has gone on before the hosts heard of the command line
        done = cli("take-over", "--yes")
    succeeds(done)
    assert cli("take-back").code == 0
    succeeds(cli("restore", "--snapshot", snapshot, "--yes"))


def test_the_creation_and_a_new_snapshot_leave_a_backup_on_the_worker_and_in_the_state_directory(own):
    succeeds(own.cli.run("--self-managed", nodes="10.0.0.12"))
    for count in (1, 2):
        if count == 2:
            assert "state directory" in succeeds(own.cli("snapshots", "--take")).out
        snapshots = own.machines["a"].snapshots
        (in_directory,) = own.cli.state.glob("*/backups/*")
        assert len(snapshots) == count
        assert f"-{snapshots[0].revision}-" in in_directory.name
        assert in_directory.name in own.machines["b"].backups
