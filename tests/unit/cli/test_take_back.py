"""Take-back and handover: the newer side wins, and no cluster is left without its manager by accident."""

import asyncio
import base64
import copy
import json
import re
import shlex
from dataclasses import replace

import pytest
import yaml

from sealcluster.cli.input import own_operator
from sealcluster.core.objects import ObjectId
from sealcluster.core.paths import OPERATOR_NAMESPACE, RECORDS_COPY
from sealcluster.core.state import StateRecord
from sealcluster.core.state.etcd import DataRecord
from sealcluster.kube.client import KubeClient
from sealcluster.kube.own_records import OwnRecords
from sealcluster.kube.pivot import put_text
from sealcluster.kube.records import secret
from sealcluster.kube.resources import DEPLOYMENTS, SEALCLUSTERS, SECRETS
from simulator import add_ons
from simulator.clock import VirtualClock
from simulator.fake_kube import FakeKube
from simulator.lost_data import start_empty
from simulator.model.objects import ObjectApi

from .conftest import CRD, ModelConnections
from .own_cluster import OPERATOR, OwnCluster, operator_image

pytestmark = pytest.mark.scenarios

NEWER_OPERATOR = "sealcluster:v99.0.0"
REGISTRY = {"name": "git.example", "credentialsSecretRef": {"name": "login"}}
MARK = "sealcluster.io/taken-back"
SILENT_WORKER = {"name": "w", "address": "10.0.0.99", "roles": ["worker"]}


@pytest.fixture
def own(cli, monkeypatch):
    """A cluster of one host that manages itself."""
    monkeypatch.setenv("SEALCLUSTER_MIRROR", "https://mirror.invalid")  # that of all tests is local, and the model asks none
    cluster = OwnCluster(cli)
    cluster.machines = cli.machines("a", "b")
    assert cli.run("--self-managed").code == 0
    yield cluster
    cluster.end()


def put_secret(own, name, **data):
    own.run(put_text(KubeClient(own.kube), OPERATOR_NAMESPACE, "Secret", name, data))


def set_password(own, password):
    put_secret(own, "login", username="puller", password=password)


def host_has(own, password):
    text = own.machines["a"].files.text("/etc/containerd/certs.d/git.example/hosts.toml") or ""
    return base64.b64encode(f"puller:{password}".encode()).decode() in text


def use_registry(own, password):
    set_password(own, password)
    own.patch({"spec": {"registries": [REGISTRY]}})
    own.until("Ready")
    own.pass_time(120)


def break_api_server(own):
    async def remove():
        own.machines["a"].files.remove("/etc/kubernetes/manifests/kube-apiserver.yaml")

    own.run(remove())
    own.wait(lambda: own.kube.down)
    own.pass_time(400)


def is_managed_inside(own):
    holder = json.loads(own.secret("default-state", "state.json"))["holder"]
    return holder.startswith("operator-") and MARK not in own.body["metadata"].get("annotations", {})


def comes_back(own, code=0):
    said = own.cli("take-back")
    done = own.cli("retry")
    assert (said.code, done.code) == (0, code), said.err + done.err
    assert is_managed_inside(own)
    return said.err + done.err


def secrets(own):
    return {each["metadata"]["name"] for each in own.kube.store.listed("secrets", OPERATOR_NAMESPACE)}


def edit(own, expression):
    return own.cli("edit", stdin="y\n", env={"VISUAL": f"sed -i '{expression}'"})


def model_api(own):
    (kube,) = own.model.control_planes.by_ca.values()
    return ObjectApi(own.model, kube)


def update_operator(own, monkeypatch):
    own.environment.images.add(operator_image(NEWER_OPERATOR))
    with monkeypatch.context() as patched:
        patched.setattr(own_operator, "own_version", lambda: "99.0.0")
        return own.cli("run", "--self-managed")


def lose_worker(own):
    assert own.cli("run", "--nodes", "10.0.0.12").code == 0
    own.environment.power_off(own.machines["b"])
    own.pass_time(120)


def restore_after_an_outage(own, snapshot):
    break_api_server(own)
    assert own.cli("take-back").code == 0
    return own.cli("restore", "--snapshot", snapshot, "--yes")


def manifest_file(own):
    file = own.cli.folder / "cluster.yaml"
    file.write_text((own.cli.state / "default/cluster.yaml").read_text())
    return file


# --- the newer side wins ---------------------------------------------------------------------------------------------
def test_a_former_password_of_the_state_directory_never_reaches_the_hosts(own):
    use_registry(own, "former")
    own.cli("status")
    set_password(own, "newer")
    own.pass_time(400)
    break_api_server(own)
    before = own.model.ledger.starts.copy()
    said = comes_back(own)
    assert ("the copies of Secret login may be out of date" in said, "taken from there: Secret login" in said) == (True, True)
    assert (own.secret("login", "password"), host_has(own, "newer")) == ("newer", True)
    assert not [key for key, count in own.model.ledger.starts.items() if key[1] == "registries" and count != before.get(key)]


def test_a_secret_that_only_the_cluster_has_does_not_hold_up_its_repair(own):
    use_registry(own, "only in the cluster")
    break_api_server(own)
    assert "stopped" not in comes_back(own)
    assert host_has(own, "only in the cluster")


def test_a_copy_that_the_hosts_confirm_is_used(own):
    use_registry(own, "the same")
    own.cli("status")
    break_api_server(own)
    assert "Secret login" not in comes_back(own)


def test_a_secret_that_no_host_gets_is_compared_too(own):
    put_secret(own, "pull", **{".dockerconfigjson": '{"auths": {}}'})
    own.patch({"spec": {"pullSecretRefs": [{"name": "pull"}]}})
    own.until("Ready")
    own.cli("status")
    put_secret(own, "pull", **{".dockerconfigjson": '{"auths":{}}'})
    break_api_server(own)
    comes_back(own)
    assert own.secret("pull", ".dockerconfigjson") == '{"auths":{}}'


def test_an_api_that_refuses_writes_does_not_hold_up_the_work(own):
    assert own.cli("take-back").code == 0
    own.kube.forbidden.add(("PATCH", "sealclusters"))
    own.kube.forbidden.add(("PATCH", "secrets"))
    own.cli.password.write_text("another")
    own.machines["a"].login.password = "another"
    done = own.cli("retry", "--password-file", str(own.cli.password))
    assert (done.code, "default is ready" in done.err, "handing over default" in done.err) == (1, True, True), done.err
    own.kube.forbidden.clear()
    assert (own.cli("retry").code, own.secret("default-ssh", "password")) == (0, "another")


def test_edits_of_both_sides_are_merged(own):
    assert own.cli("take-back").code == 0
    own.patch([{"op": "add", "path": "/spec/hosts/0/labels", "value": {"rack": "1"}}])
    own.patch({"metadata": {"labels": {"team": "a"}}})
    done = edit(own, "s/deletionPolicy:.*/deletionPolicy: Reset/")
    assert (done.code, "taken from there: labels.team, spec.hosts.default-m1.labels" in done.err) == (0, True), done.err
    assert (own.body["spec"]["deletionPolicy"], own.body["metadata"]["labels"]) == ("Reset", {"team": "a"})
    assert own.nodes()["default-m1"].labels["rack"] == "1"


def test_an_edit_that_contradicts_the_command_is_named_and_kept_in_a_file(own):
    assert own.cli("take-back").code == 0
    own.patch({"spec": {"etcd": {"snapshots": {"keep": 11}}}})
    done = edit(own, "s/ keep: .*/ keep: 12/")
    assert (done.code, "replaces what the cluster has for spec.etcd.snapshots.keep" in done.err) == (0, True), done.err
    (file,) = own.cli.state.glob("default/set-aside/*/sealcluster.json")
    assert (json.loads(file.read_text())["spec"]["etcd"]["snapshots"]["keep"], str(file.parent) in done.err) == (11, True)
    assert own.body["spec"]["etcd"]["snapshots"]["keep"] == 12


def test_what_a_restore_brings_back_is_not_taken_for_an_edit(own):
    use_registry(own, "former")
    snapshot = own.take_snapshot()
    set_password(own, "newer")
    own.pass_time(400)
    assert own.cli("take-back").code == 0
    done = own.cli("restore", "--snapshot", snapshot, "--yes")
    assert (done.code, own.snapshot, own.secret("login", "password"), host_has(own, "newer")) == (0, None, "newer", True), done.err


@pytest.mark.parametrize("may_delete", [True, pytest.param(False, marks=pytest.mark.thorough)])
def test_the_password_of_a_snapshot_reaches_neither_the_hosts_nor_the_operator(own, may_delete):
    use_registry(own, "former")
    snapshot = own.take_snapshot()
    set_password(own, "newer")
    own.pass_time(400)
    if not may_delete:
        own.kube.forbidden.add(("DELETE", "secrets"))
    done = restore_after_an_outage(own, snapshot)
    if not may_delete:
        own.kube.forbidden.clear()
        done = own.cli("retry")
    own.pass_time(400)
    assert (done.code, "a restore has brought back Secret login" in done.err, is_managed_inside(own)) == (3, True, True), done.err
    assert (own.snapshot, host_has(own, "newer"), "login" in secrets(own)) == (None, True, False)
    assert {json.loads(file.read_text())["password"] for file in own.cli.state.glob("default/set-aside/*/restored-*")} == {"former"}
    set_password(own, "newer")
    own.until("Ready")


@pytest.mark.thorough
def test_the_password_of_a_snapshot_is_used_if_the_hosts_confirm_it(own):
    use_registry(own, "former")
    snapshot = own.take_snapshot()
    set_password(own, "newer")
    own.pass_time(400)
    own.snapshot = copy.deepcopy(own.kube.store.objects)  # as in a snapshot of the timer, of which the state directory knows nothing
    done = restore_after_an_outage(own, snapshot)
    assert (done.code, own.secret("login", "password"), host_has(own, "newer")) == (0, "newer", True), done.err


@pytest.mark.thorough
def test_a_restored_secret_that_no_host_gets_is_named_and_kept_in_a_file(own):
    put_secret(own, "pull", **{".dockerconfigjson": '{"auths": {}}'})
    own.patch({"spec": {"pullSecretRefs": [{"name": "pull"}]}})
    own.until("Ready")
    snapshot = own.take_snapshot()
    put_secret(own, "pull", **{".dockerconfigjson": '{"auths":{}}'})
    own.snapshot = copy.deepcopy(own.kube.store.objects)
    done = restore_after_an_outage(own, snapshot)
    assert (done.code, "replaces what the cluster has for Secret pull" in done.err) == (0, True), done.err
    (file,) = own.cli.state.glob("default/set-aside/*/secret-pull.json")
    assert json.loads(file.read_text()) == {".dockerconfigjson": '{"auths":{}}'}


def test_a_key_that_is_no_text_stays_as_it_is(own):
    binary = base64.b64encode(b"\x30\x82\xff\xfe").decode()
    own.run(KubeClient(own.kube).patch(SECRETS, "default-ssh", {"data": {"store.p12": binary}}, OPERATOR_NAMESPACE))
    assert own.cli("take-back").code == 0
    own.cli.password.write_text("another")
    own.machines["a"].login.password = "another"
    done = own.cli("retry", "--password-file", str(own.cli.password))
    assert (done.code, is_managed_inside(own), own.secret("default-ssh", "password")) == (0, True, "another"), done.err
    assert own.kube.store.get(("secrets", OPERATOR_NAMESPACE, "default-ssh"))["data"]["store.p12"] == binary


@pytest.mark.thorough
def test_a_handover_that_is_refused_leaves_the_records_in_the_cluster(own, monkeypatch):
    make_room = OwnRecords.make_room

    async def after_an_edit(inside, texts):
        await put_text(KubeClient(own.kube), OPERATOR_NAMESPACE, "Secret", "default-ssh", {**texts["Secret", "default-ssh"], "note": "new"})
        await make_room(inside, texts)

    assert own.cli("take-back").code == 0
    with monkeypatch.context() as patched:
        patched.setattr(OwnRecords, "make_room", after_an_edit)
        done = own.cli("retry")
    assert (done.code, "different content" in done.err, "default-state" in secrets(own)) == (2, True, True), done.err
    assert (own.cli("retry").code, own.secret("default-ssh", "note")) == (0, "new")


def test_a_host_that_the_request_lists_is_not_removed_by_an_edit_in_the_cluster(own):
    assert own.cli("run", "--nodes", "10.0.0.11,10.0.0.12").code == 0  # with pods on the first host, the edit needs no approval
    assert own.cli("take-back").code == 0
    own.patch([{"op": "remove", "path": "/spec/hosts/1"}])
    file, before = manifest_file(own), own.local_spec()
    file.write_text(file.read_text().replace("deletionPolicy: Retain", "deletionPolicy: Reset"))
    for done in (own.cli("plan", "-f", str(file)), own.cli("apply", "-f", str(file)), edit(own, "s/ keep: .*/ keep: 12/")):
        assert (done.code, "the request lists default-w1" in done.err) == (2, True), done.err
    assert (own.local_spec(), len(own.nodes())) == (before, 2)
    plan = own.cli("plan", "--exit-code")
    assert ("spec.hosts.default-w1" in plan.err, "default-w1" in plan.out, own.local_spec()) == (True, True, before), plan.out + plan.err
    assert own.cli("take-back").code == 0
    assert (own.cli("apply", "-f", str(file)).code, len(own.nodes()), len(own.body["spec"]["hosts"])) == (0, 2, 2)


@pytest.mark.sampled
def test_a_cluster_that_was_taken_back_is_not_pivoted(own):
    assert own.cli("take-back").code == 0
    done = own.cli("pivot", "-n", "clusters")
    assert (done.code, "first end self-management" in done.err, own.kube.store.listed("secrets", "clusters")) == (2, True, []), done.err
    assert edit(own, "s/enabled: true/enabled: false/").code == 0
    assert (own.cli("pivot", "-n", "clusters").code, secrets(own)) == (0, set())


@pytest.mark.parametrize("part", ["spec", pytest.param("format", marks=pytest.mark.thorough)])
@pytest.mark.sampled
def test_records_of_a_later_release_on_the_hosts_are_not_taken_back(own, part):
    own.pass_time(200)
    break_api_server(own)
    files = own.machines["a"].files
    found = json.loads(files.text(RECORDS_COPY))
    found["format"] += part == "format"
    found["cluster"]["spec"]["later"] = True

    async def write():
        files.write(RECORDS_COPY, json.dumps(found).encode())

    own.run(write())
    done = own.cli("take-back")
    assert (done.code != 0, "use the operator's version" in done.err) == (True, True), done.err
    assert [own.cli(command).code for command in ("status", "list", "kubeconfig")] == [0, 0, 0]


def test_an_older_command_line_leaves_the_newer_operator(own, monkeypatch):
    file = own.cli.folder / "older.yaml"
    file.write_text(own.cli("gen", "--self-managed").out)
    assert update_operator(own, monkeypatch).code == 0
    done = own.cli("run", "--self-managed")
    assert (done.code, f"the operator stays {NEWER_OPERATOR}" in done.err) == (0, True)
    refused = own.cli("apply", "-f", str(file))
    assert (refused.code, f"names the older {OPERATOR}" in refused.err) == (2, True)
    assert (own.body["spec"]["images"][2]["ref"], is_managed_inside(own)) == (NEWER_OPERATOR, True)
    assert f"the operator is {NEWER_OPERATOR}" in own.cli("take-back").err
    assert own.cli("apply", "-f", str(file)).code == 0
    assert own.body["spec"]["images"][2]["ref"] == OPERATOR


def test_a_spec_of_a_later_release_is_not_taken_back(own):
    own.enabled = False
    own.pass_time(10)
    state = json.loads(own.secret("default-state", "state.json"))
    state["accepted"]["later"] = True
    put_secret(own, "default-state", **{"state.json": json.dumps(state)})
    done = own.cli("take-back")
    assert (done.code != 0, "use the operator's version" in done.err, is_managed_inside(own)) == (True, True, True), done.err


def test_a_field_that_the_operators_definition_drops_stops_the_handover(own):
    del own.kube.store.kinds["sealclusters"].schema["properties"]["spec"]["properties"]["registries"]
    assert own.cli("take-back").code == 0
    done = edit(own, "s/^  paused: false/  registries: [{name: git.example}]/")
    assert (done.code, "does not take spec.registries" in done.err) == (2, True), done.err
    assert own.local_spec()["registries"][0]["name"] == "git.example"


# --- never without a manager -----------------------------------------------------------------------------------------
def test_a_crashing_application_does_not_end_self_management(own, monkeypatch):
    add_ons.push(own.environment)
    own.patch([{"op": "add", "path": "/spec/images/-", "value": add_ons.entry("blog")}])
    own.until("Ready")
    model_api(own).kube.crashing_workloads["blog"] = "no such database"
    done = update_operator(own, monkeypatch)
    assert (done.code, is_managed_inside(own), own.body["spec"]["images"][2]["ref"]) == (3, True, NEWER_OPERATOR), done.err


def test_a_worker_that_is_down_does_not_end_it(own):
    lose_worker(own)
    comes_back(own, code=3)


def is_handed_over_at_once(own):
    assert own.cli("take-back").code == 0
    done = own.cli("retry", "--timeout", "5m")
    assert (is_managed_inside(own), "the operator goes on" in done.err) == (True, True), done.err


@pytest.mark.thorough
def test_a_change_that_waits_for_a_worker_is_left_to_the_operator(own):
    lose_worker(own)
    own.patch({"spec": {"kubeadm": {"kubelet": {"maxPods": 100}}}})
    own.pass_time(300)
    is_handed_over_at_once(own)


def test_a_new_worker_that_does_not_answer_is_left_to_the_operator(own):
    own.patch([{"op": "add", "path": "/spec/hosts/-", "value": SILENT_WORKER}])
    own.pass_time(60)
    is_handed_over_at_once(own)


@pytest.mark.thorough
def test_a_command_hands_the_cluster_over_when_its_time_is_up(own):
    own.patch([{"op": "add", "path": "/spec/hosts/-", "value": SILENT_WORKER}])
    assert own.cli("take-back").code == 0
    done = own.cli("retry", "--timeout", "55s")  # no step runs then
    own.pass_time(30)
    assert (done.code, "the same command again" in done.err, is_managed_inside(own)) == (1, True, True), done.err


@pytest.mark.thorough
def test_a_request_that_waits_for_a_worker_goes_to_the_operator(own):
    lose_worker(own)
    assert own.cli("take-back").code == 0
    done = own.cli("rotate-authorities", "--yes", "--timeout", "5m")
    assert (is_managed_inside(own), "sealcluster.io/rotate-authorities" in own.body["metadata"]["annotations"]) == (True, True), done.err


@pytest.mark.thorough
def test_the_wait_for_the_operator_ends_with_the_timeout(own):
    own.run(
        KubeClient(own.kube).create(DEPLOYMENTS, add_ons.with_metadata(deployment(0), namespace=OPERATOR_NAMESPACE), OPERATOR_NAMESPACE)
    )
    assert own.cli("take-back").code == 0
    began = own.environment.now()
    assert "was scaled to zero" in own.cli("retry", "--timeout", "30s").err
    assert own.environment.now() - began < 120


def test_an_operator_that_crashes_does_not_get_the_cluster_and_the_command_says_so(own):
    chart = {"Chart.yaml": "name: sealcluster\n", "templates/operator.yaml": json.dumps(deployment())}
    own.environment.images.add(
        add_ons.add_on("example.org/operator:v1", "sealcluster", {f"charts/sealcluster/{k}": v for k, v in chart.items()})
    )
    model_api(own).kube.crashing_workloads["sealcluster"] = "no such setting"
    assert own.cli("take-back").code == 0
    done = edit(own, f"s|{OPERATOR}|example.org/operator:v1|")
    assert (done.code, "is not handed over to its operator: its operator does not run" in done.err) == (3, True), done.err
    model_api(own).kube.crashing_workloads.clear()
    assert (own.cli("retry").code, is_managed_inside(own)) == (0, True)


def deployment(replicas=1):
    labels = {"app.kubernetes.io/name": "sealcluster"}
    found = add_ons.manifest("apps/v1", "Deployment", "sealcluster", "sealcluster", spec={"replicas": replicas})
    return add_ons.with_metadata(found, labels=labels)


async def until_true(look):
    for _ in range(1000):
        if look():
            return True
        await asyncio.sleep(3)
    return False


def test_an_operator_that_was_scaled_to_zero_is_started(own):
    client, key = KubeClient(own.kube), ("deployments", OPERATOR_NAMESPACE, "sealcluster")
    own.run(client.create(DEPLOYMENTS, add_ons.with_metadata(deployment(0), namespace=OPERATOR_NAMESPACE), OPERATOR_NAMESPACE))
    own.enabled = False

    async def controller():
        assert await until_true(lambda: own.kube.store.get(key)["spec"]["replicas"])
        await asyncio.sleep(30)
        own.enabled = True
        await client.patch(DEPLOYMENTS, "sealcluster", {"status": {"availableReplicas": 1}}, OPERATOR_NAMESPACE)

    task = own.environment.loop.create_task(controller())
    assert "was scaled to zero" in comes_back(own)
    assert task.done()


def delete_namespace(own):
    """`kubectl delete namespace`: the operator ends, and the namespace stays while a finalizer holds anything in it."""
    store, client = own.kube.store, KubeClient(own.kube)
    key, settings = ("namespaces", "", OPERATOR_NAMESPACE), ObjectId("v1", "ConfigMap", "sealcluster", "operator")

    async def controller():
        own.enabled = False
        await asyncio.sleep(5)
        store.objects[key] = {"metadata": {"name": OPERATOR_NAMESPACE, "deletionTimestamp": "2026-01-01T00:00:00Z"}}
        own.kube.terminating.add(OPERATOR_NAMESPACE)
        model_api(own).delete(settings)
        for resource in (SEALCLUSTERS, SECRETS):
            for found in store.listed(resource.plural, OPERATOR_NAMESPACE):
                await client.delete(resource, found["metadata"]["name"], OPERATOR_NAMESPACE)
        assert await until_true(lambda: not secrets(own) and not store.listed("sealclusters", OPERATOR_NAMESPACE))
        del store.objects[key]
        own.kube.terminating.clear()
        assert await until_true(lambda: model_api(own).find(settings))
        own.enabled = True

    task = own.environment.loop.create_task(controller())
    own.pass_time(60)
    return task


def test_a_deleted_namespace_has_a_way_back_that_cleans_no_host(own):
    use_registry(own, "the same")
    own.patch({"spec": {"deletionPolicy": "Reset"}})
    own.until("Ready")
    own.cli("status")
    node, task = own.nodes()["default-m1"], delete_namespace(own)
    assert "was deleted, so the operator is installed again" in comes_back(own)
    assert (task.done(), own.nodes()["default-m1"] is node, own.body["spec"]["deletionPolicy"]) == (True, True, "Reset")
    assert own.secret("login", "password") == "the same"


def test_a_password_that_went_with_the_namespace_stays_on_the_hosts(own):
    use_registry(own, "former")
    own.cli("status")
    set_password(own, "newer")
    own.pass_time(400)
    delete_namespace(own)
    assert "Secret sealcluster-system/login" in comes_back(own, code=3)
    assert (host_has(own, "newer"), "login" in secrets(own)) == (True, False)


def test_the_records_of_other_clusters_in_a_deleted_namespace_stay(own):
    own.run(KubeClient(own.kube).create(SECRETS, secret("second", "ca", {}), OPERATOR_NAMESPACE))
    task = delete_namespace(own)
    assert own.cli("take-back").code == 0
    done = own.cli("retry")
    assert (done.code != 0, "waits for the records of second" in done.err, secrets(own)) == (True, True, {"second-ca"}), done.err
    own.run(KubeClient(own.kube).patch(SECRETS, "second-ca", {"metadata": {"finalizers": None}}, OPERATOR_NAMESPACE))
    assert (own.cli("retry").code, task.done()) == (0, True)


def test_the_end_of_self_management_takes_the_keys_out(own):
    use_registry(own, "stays")
    assert own.cli("take-back").code == 0
    done = edit(own, "s/enabled: true/enabled: false/")
    assert (done.code, "Secret default-ssh" in done.err, "Secret login" in done.err) == (0, True, True), done.err
    assert (secrets(own), own.kube.store.listed("sealclusters", None)) == ({"login"}, [])
    assert ("already manages" in own.cli("take-back").err, own.cli("retry").code) == (True, 0)


@pytest.mark.thorough
def test_the_keys_go_also_if_the_command_runs_out_of_time(own):
    lose_worker(own)
    assert own.cli("take-back").code == 0
    done = own.cli("edit", "--timeout", "5m", stdin="y\n", env={"VISUAL": "sed -i 's/enabled: true/enabled: false/'"})
    assert (done.code, "no longer manages itself" in done.err, secrets(own)) == (1, True, set()), done.err


def test_a_cluster_that_is_given_up_says_how_its_keys_go(own):
    assert own.cli("take-back").code == 0
    file = manifest_file(own)
    done = own.cli("delete", "--retain", "--yes")
    assert (done.code, "the SSH credentials of default and its records stay" in done.err) == (0, True), done.err
    file.write_text(file.read_text().replace("enabled: true", "enabled: false"))
    assert (own.cli("apply", "-f", str(file)).code, secrets(own)) == (0, set())


def test_keys_that_another_cluster_uses_stay_with_a_warning(own):
    other = {"metadata": {"name": "second"}, "spec": {**own.body["spec"], "paused": True}}
    own.enabled = False
    own.pass_time(10)
    own.run(KubeClient(own.kube).create(SEALCLUSTERS, other, OPERATOR_NAMESPACE))
    assert own.cli("take-back").code == 0
    document = yaml.safe_load((own.cli.state / "default/cluster.yaml").read_text())
    del document["spec"]["images"][2]
    (own.cli.folder / "cluster.yaml").write_text(yaml.safe_dump(document))
    done = own.cli("apply", "-f", str(own.cli.folder / "cluster.yaml"))
    assert (done.code, "SSH credentials stay in the cluster" in done.err, secrets(own)) == (0, True, {"default-ssh"}), done.err


@pytest.fixture
def three(cli, monkeypatch):
    """A cluster of three members that manages itself."""
    monkeypatch.setenv("SEALCLUSTER_MIRROR", "https://mirror.invalid")
    cluster = OwnCluster(cli)
    cli.machines("a", "b", "c")
    assert cli.run("--self-managed", masters="10.0.0.11-10.0.0.13").code == 0
    yield cluster
    cluster.end()


def empty_first_member(own, monkeypatch):
    """Starts the first member without its data. Returns the store of its API server, which has none of the operator's objects."""
    empty, real = FakeKube(VirtualClock(), CRD), ModelConnections.api
    uid = own.model.control_planes.of(own.model.machine("a")).etcd.uid

    async def api(connections, *arguments):
        facts = await own.environment.workloads.open(*arguments).facts()
        return KubeClient(empty) if facts.reachable and facts.data.uid != uid else await real(connections, *arguments)

    async def reboot():
        start_empty(own.model, own.model.machine("a"))
        await asyncio.sleep(90)

    monkeypatch.setattr(ModelConnections, "api", api)
    own.run(reboot())
    return empty.store


def local_state(cli):
    return StateRecord.loads((cli.state / "default/state.json").read_text())


def save_local_state(cli, state):
    (cli.state / "default/state.json").write_text(state.dumps())


def follow_remedy(cli, text):
    done = cli(*shlex.split(re.findall(r"sealcluster ((?:restore|repair) [^\n;`]+)", text)[-1]), "--yes")
    assert (done.code, "is ready and manages itself" in done.err) == (0, True), done.err


@pytest.mark.parametrize("knows_identity", [True, False])
def test_the_operator_is_found_beside_an_empty_member(cli, three, monkeypatch, knows_identity):
    if not knows_identity:
        save_local_state(cli, replace(local_state(cli), data=DataRecord()))
    empty = empty_first_member(three, monkeypatch)
    three.wait(lambda: "sealcluster repair" in str(three.condition("Stalled")), 900)
    status = cli("status")
    assert "warning" not in status.err
    follow_remedy(cli, status.out)
    assert empty.objects == {}


def test_the_handover_waits_until_an_empty_member_is_replaced(cli, three, monkeypatch):
    empty = empty_first_member(three, monkeypatch)
    assert cli("take-back").code == 0
    retry = cli("retry")
    assert "not handed over to its operator: etcd has lost its data on default-m1" in retry.err
    follow_remedy(cli, retry.err)
    assert empty.objects == {}


def test_take_back_from_an_empty_etcd_keeps_the_identity_and_leads_to_a_restore(cli, own, monkeypatch):
    own.take_snapshot()
    own.enabled = False
    uid = local_state(cli).data.uid
    empty = empty_first_member(own, monkeypatch)
    status = cli("status")
    assert "etcd has lost its data on default-m1" in status.err
    assert cli("take-back").code == 0
    assert local_state(cli).data.uid == uid != ""
    retry = cli("retry")
    own.enabled = True
    follow_remedy(cli, retry.err)
    assert empty.objects == {}


def test_take_back_keeps_mounts_that_the_copy_on_the_hosts_lacks(cli, own, monkeypatch):
    own.enabled = False
    mounts = {"/var/lib/etcd": "/"}
    save_local_state(cli, local_state(cli).with_mounts({"default-m1": mounts}))
    empty_first_member(own, monkeypatch)
    assert cli("take-back").code == 0
    assert local_state(cli).inventory["default-m1"].mounts == mounts


def test_an_identity_from_before_a_restore_raises_no_alarm(cli, own):
    state = local_state(cli)
    save_local_state(cli, replace(state, init=replace(state.init, etcd_cluster_id="former"), data=DataRecord("former", "other", 10**12)))
    assert "warning" not in cli("status").err
    assert local_state(cli).data.uid == state.data.uid
