"""One table of commands and options, against all three managers. Each works, or gets a warning or a refusal with its reason."""

import asyncio
import json
import shlex

import pytest
import typer
import yaml

from sealcluster.cli.context import Context
from sealcluster.cli.input import own_operator
from sealcluster.cli.live_records import LiveRecords
from sealcluster.cli.main import app
from sealcluster.cli.options import CommonOptions
from sealcluster.controller.manager import Manager
from sealcluster.core.paths import OPERATOR_NAMESPACE
from sealcluster.kube.client import KubeClient
from sealcluster.kube.pivot import put_text
from sealcluster.kube.resources import DEPLOYMENTS, SEALCLUSTERS
from simulator.model.certificate_texts import key_ids
from simulator.model.images import CNI, ROOTFS

from .own_cluster import OwnCluster, operate
from .test_pivot import ModelAdapters

pytestmark = pytest.mark.scenarios

LEASE = ("operators", "sealcluster")
WORKER = {"name": "w", "address": "10.0.0.12", "roles": ["worker"]}


class Managed:
    """A Ready cluster of one host, with a spare machine. `options` select it."""

    def __init__(self, cli, manager):
        self.cli, self.manager, self.environment = cli, manager, cli.environment
        self.own = OwnCluster(cli) if manager == "own" else None
        self.machines, self.task, self.options = cli.machines("a", "b"), None, []
        self.namespace = OPERATOR_NAMESPACE if self.own else "clusters"

    def create(self):
        cli = self.cli
        done = cli.run(*(["--self-managed"] if self.own else []))
        assert done.code == 0, done.err
        if self.manager == "outside":
            assert cli("pivot", "-n", "clusters").code == 0
            cli.state, self.options = cli.folder / "another computer", ["-n", "clusters"]
            self.start_operator()
            assert self("retry --timeout 30m").code == 0

    def __call__(self, line, **how):
        command, *words = shlex.split(line.format(folder=self.cli.folder))
        subcommand = [words.pop(0)] if command == "power" else []
        return self.cli(command, *subcommand, *self.options, *words, **how)

    def start_operator(self):
        if self.own:
            self.own.enabled = True
        else:
            manager = Manager(KubeClient(self.environment.kube), ModelAdapters(self.environment), "operator-1")
            self.task = self.environment.loop.create_task(operate(self.environment, manager, LEASE))

    def kill_operator(self):
        if self.own:
            self.own.enabled = False
        elif self.task:
            self.task.cancel()
            self.environment.run(asyncio.wait([self.task]))
            self.task = None

    def pass_time(self, seconds):
        self.environment.run(asyncio.sleep(seconds))

    def patch(self, patch):
        self.environment.run(KubeClient(self.environment.kube).patch(SEALCLUSTERS, "default", patch, self.namespace))

    def put_secret(self, name, texts):
        self.environment.run(put_text(KubeClient(self.environment.kube), self.namespace, "Secret", name, texts))

    def write_manifest(self, name, change):
        document = yaml.safe_load(self("status -o yaml").out)
        document = {**document, "metadata": {"name": "default"}, "status": {}}
        change(document["spec"])
        (self.cli.folder / name).write_text(yaml.safe_dump(document))

    def change(self, edit, timeout):
        """Changes the spec in the usual way for the manager, and follows the work."""
        self.write_manifest("changed.yaml", edit)
        if self.manager != "outside":
            return self(f"apply -f {{folder}}/changed.yaml --timeout {timeout}")
        self.patch({"spec": yaml.safe_load((self.cli.folder / "changed.yaml").read_text())["spec"]})
        return self(f"retry --timeout {timeout}")

    def end(self):
        self.kill_operator()
        if self.own:
            self.own.end()


@pytest.fixture
def managed(cli, monkeypatch):
    monkeypatch.setenv("SEALCLUSTER_MIRROR", "https://mirror.invalid")  # the model asks none
    made = []

    def make(manager):
        made.append(Managed(cli, manager))
        made[-1].create()
        return made[-1]

    yield make
    for each in made:
        each.end()


def works(says):
    return 0, says


def refused(says):
    return 2, says


READY, ASKED = works("default is ready"), works("asked the operator")
NO_EFFECT = refused("it has no effect here, because")
IGNORED = works("has no effect here, because")
"""For what an earlier release accepted."""
# A command line, then what it ends with and prints: for the command line, an outside operator and the cluster's own. One stands for all.
TABLE = [
    ("status --exit-code", works("everything is applied and healthy")),
    ("status -o json", works('"phase": "Ready"')),
    ("status -w -o json", refused("--watch prints only text")),
    ("status -A", works("default")),
    ("list -o json", works('"lastSeen": "Ready"'), works('"operator": "present"'), works('"operator": "present"')),
    ("plan --exit-code", works("nothing to do")),
    ("plan --password-file {folder}/password", works("nothing to do"), IGNORED, works("nothing to do")),
    ("plan --mirror https://other.invalid", works("nothing to do"), IGNORED, works("nothing to do")),
    ("plan -f {folder}/same.yaml --exit-code", works("nothing to do")),
    ("plan -f {folder}/more.yaml --exit-code", (4, "w\n  +  claim")),
    ("plan -f {folder}/more.yaml -o json", works('"host": "w"')),
    ("plan -f {folder}/same.yaml --password-file {folder}/wrong", (3, "AuthenticationFailed")),
    ("plan -f {folder}/immutable.yaml", refused("spec.network.podSubnet: cannot be changed")),
    ("plan other -f {folder}/same.yaml", refused("cannot be combined")),
    ("plan -c default -f {folder}/same.yaml", works("nothing to do")),
    ("apply -c default -f {folder}/more.yaml --dry-run", works("w\n  +  claim")),
    ("apply -f {folder}/more.yaml --dry-run --timeout 1m", IGNORED),
    ("apply -f {folder}/same.yaml", READY, refused("run `kubectl apply`"), READY),
    ("run --masters 10.0.0.11", READY, refused("kubectl apply -f -"), READY),
    ("edit", works("nothing was changed"), refused("kubectl edit sealcluster"), works("nothing was changed")),
    ("upgrade --mirror none", works("found nothing to upgrade")),
    ("upgrade --mirror none --to v1.35 --check -o json", (4, '"result": "Available"')),
    ("upgrade --mirror none --to v1.35", refused("not confirmed")),
    ("upgrade --mirror none -f {folder}/same.yaml", works("found nothing to upgrade")),
    ("upgrade --check --timeout 1m", NO_EFFECT),
    ("upgrade -f {folder}/same.yaml --yes", NO_EFFECT),
    ("gen --nodes 10.0.0.12", works("kind: SealCluster"), refused("pass it to kubectl"), works("kind: SealCluster")),
    ("preflight -o json", works('"passed": true')),
    ("preflight --password-file {folder}/password", works("checks"), IGNORED, works("checks")),
    ("preflight -f {folder}/more.yaml", works("w  ")),
    ("power status", refused("has no bmc")),
    ("power on default-m1", (3, "has no bmc"), ASKED, (3, "has no bmc")),
    ("repair default-m1", refused("pass --yes")),
    ("repair nowhere --yes", refused("nowhere")),
    ("repair default-m1 --yes --timeout 10m", READY),
    ("logs", works("no failed steps")),
    ("logs -o json", works('"failures": []')),
    ("logs default-m1 --jobs 2 --step claim", works("jobs on default-m1"), IGNORED, works("jobs on default-m1")),
    ("logs --step claim", IGNORED),
    ("logs -o json --follow", IGNORED),
    ("logs default-m1 -o json --jobs 2", IGNORED),
    ("logs default", refused("pass -c default")),
    ("logs nowhere", refused("has no host nowhere")),
    ("exec -r control-plane -- uptime", works("ran uptime")),
    ("kubeconfig", works("BEGIN CERTIFICATE")),
    ("support --file {folder}/report.tar.gz", works("report.tar.gz")),
    ("snapshots", works("default-m1/")),
    ("snapshots --take", works("default-m1/"), ASKED, works("default-m1/")),
    ("snapshots --take -o json", works('"snapshots"'), IGNORED, works('"snapshots"')),
    ("snapshots --schedule", works("default-m1/"), NO_EFFECT, works("default-m1/")),
    ("snapshots --signing-key", works("MCowBQYDK2Vw"), refused("it has none yet"), works("MCowBQYDK2Vw")),
    ("snapshots --signing-key -o json", IGNORED, refused("it has none yet"), IGNORED),
    ("snapshots --signing-key --take", refused("cannot be combined")),
    ("backup {folder}/copy.age", works("copy.age.key, the only key that opens it")),
    ("backup {folder}/copy.age", refused("is never replaced")),
    ("retry", READY, ASKED, READY),
    ("retry --timeout 30m -o json", works('"phase": "Ready"')),
    ("retry -o json", works('"phase": "Ready"'), IGNORED, works('"phase": "Ready"')),
    ("retry --password-file {folder}/password", READY, IGNORED, READY),
    ("retry --insecure-registry 10.0.0.5:5000", READY, IGNORED, works("apply to this workstation")),
    ("retry --acknowledge-lost default-m1=x", refused("reading --acknowledge-lost default-m1=x")),
    ("take-over --yes", refused("no host that answers has newer")),
    ("rotate-encryption-key --timeout 1h", READY),
    ("rotate-authorities --retire --yes --timeout 1h", READY),
    (
        "restore --snapshot default-m1/1 --yes",
        refused("there is no snapshot"),
        refused("there is no snapshot"),
        refused("take-back default"),
    ),
    ("restore --abort", READY, ASKED, refused("take-back default")),
    ("pivot -n elsewhere --dry-run", works("dry run"), refused("there are none"), refused("take-back default")),
    ("take-back", works("already manages"), refused("only a self-managed"), works("manages default again")),
    ("status --exit-code", works("healthy"), works("healthy"), (3, "the command line has not handed it over")),
    ("delete --retain --yes --timeout 1m", IGNORED, refused("kubectl delete sealcluster"), IGNORED),
    ("apply -f {folder}/same.yaml", READY, refused("run `kubectl apply`"), READY),
    ("take-back", works("already manages"), refused("only a self-managed"), works("manages default again")),
    ("delete --reset --yes", works("is deleted"), refused("kubectl delete sealcluster"), works("is deleted")),
]
MANAGERS = ["command line", "outside", "own"]
WITHOUT_A_MANAGER = {"adopt", "convert", "help", "image", "recover", "schema", "validate", "version"}
UNTIL_INTERRUPTED = {"proxy", "ui"}


@pytest.mark.cheap
def test_the_table_has_every_command():
    listed = {line.split()[0] for line, *_ in TABLE}
    assert listed | WITHOUT_A_MANAGER | UNTIL_INTERRUPTED == set(typer.main.get_command(app).commands)


@pytest.mark.parametrize("manager", MANAGERS)
def test_every_command_and_option_works_or_is_refused_with_its_reason(managed, manager):
    cluster = managed(manager)
    (cluster.cli.folder / "wrong").write_text("wrong")
    cluster.write_manifest("same.yaml", lambda spec: None)
    cluster.write_manifest("more.yaml", lambda spec: spec["hosts"].append(WORKER))
    cluster.write_manifest("immutable.yaml", lambda spec: spec["network"].update(podSubnet="172.20.0.0/16"))
    wrong = []
    for line, *results in TABLE:
        code, says = results[MANAGERS.index(manager) % len(results)]
        done = cluster(line, env={"VISUAL": "true"})
        if (done.code, says in done.out + done.err) != (code, True):
            wrong.append(f"{line}: {done.code} {done.out[-300:]} {done.err[-500:]}")
    assert not wrong, "\n".join(wrong)


def test_a_plan_for_an_operators_cluster_writes_nothing_and_follows_the_manifests_namespace(managed):
    cluster = managed("outside")
    cluster.kill_operator()
    cluster.write_manifest("more.yaml", lambda spec: spec["hosts"].append(WORKER))
    file, kube = cluster.cli.folder / "more.yaml", cluster.environment.kube
    file.write_text(file.read_text().replace("metadata:\n", "metadata:\n  namespace: clusters\n"))
    jobs = dict(cluster.environment.model.ledger.starts)
    kube.requests.clear()
    done = cluster.cli("plan", "-f", str(file), "--context", "management", "-o", "json")
    assert {step["host"] for step in json.loads(done.out)["steps"] if step["phase"] == "claim"} == {"w"}
    assert ({method for method, _ in kube.requests}, dict(cluster.environment.model.ledger.starts)) == ({"GET"}, jobs)
    assert "has metadata.namespace: clusters" in cluster.cli("plan", "-f", str(file), "-n", "other").err
    assert "pass -n clusters" in cluster.cli("plan", "-f", str(file), "--password-file", str(cluster.cli.password)).err


@pytest.mark.parametrize("manager", ["outside", "own"])
@pytest.mark.sampled
def test_a_dead_operator_is_named_first_and_nobody_waits_for_it(managed, manager):
    cluster = managed(manager)
    cluster.kill_operator()
    cluster.pass_time(45)
    began = cluster.environment.now()
    done = cluster("status --exit-code")
    assert (done.code, done.out.startswith("no operator holds this cluster: nobody has renewed")) == (3, True), done.out
    assert "everything is applied and healthy" not in done.out
    assert cluster.environment.now() - began < 45
    conditions = {c["type"]: (c["status"], c["reason"]) for c in json.loads(cluster("status -o json").out)["status"]["conditions"]}
    assert (conditions["Ready"], conditions["Stalled"]) == (("Unknown", "NoOperator"), ("True", "NoOperator"))
    listed = cluster("list")
    assert ("default: no operator holds" in listed.err, listed.out.split()[-3:]) == (True, ["Stalled", "no", "operator"])
    began = cluster.environment.now()
    done = cluster("retry --timeout 1h")
    assert (done.code, "no operator holds" in done.err, cluster.environment.now() - began < 30) == (3, True, True)
    cluster.start_operator()
    cluster.pass_time(30)
    assert cluster("status --exit-code").code == 0


@pytest.mark.parametrize("manager", ["outside", "own"])
def test_a_command_waits_for_an_operator_whose_pod_is_being_replaced(managed, manager):
    cluster = managed(manager)
    namespace = OPERATOR_NAMESPACE if cluster.own else LEASE[0]
    deployment = {"metadata": {"name": "sealcluster"}, "spec": {"replicas": 1}}
    cluster.environment.run(KubeClient(cluster.environment.kube).create(DEPLOYMENTS, deployment, namespace))
    cluster.kill_operator()
    cluster.pass_time(45)
    cluster.environment.loop.call_later(90, cluster.start_operator)
    done = cluster("retry --timeout 1h")
    assert (done.code, "waiting for the operator to start" in done.err) == (0, True), done.err


def test_a_refused_update_of_the_operator_leaves_the_cluster_with_it(managed, monkeypatch):
    cluster = managed("own")
    monkeypatch.setattr(own_operator, "own_version", lambda: "99.0.0")

    def newer_and_invalid(spec):
        spec["images"][-1]["ref"] = "sealcluster:v99.0.0"
        spec["network"]["podSubnet"] = "172.20.0.0/16"

    assert cluster.change(newer_and_invalid, "1h").code == 2
    assert "it manages itself" in cluster("status").out


def test_a_later_releases_host_field_and_a_damaged_copy_stop_no_listing(managed):
    cluster = managed("own")
    cluster.environment.kube.store.objects["sealclusters", OPERATOR_NAMESPACE, "default"]["spec"]["hosts"][0]["later"] = 1
    assert [cluster(line).code for line in ("list", "status", "kubeconfig")] == [0, 0, 0]
    (cluster.cli.state / "default/cluster.yaml").write_text("{")
    done = cluster("list")
    assert (done.code, "default" in done.out, "cluster.yaml" in done.err) == (0, True, True)


@pytest.mark.sampled
def test_kubectl_seal_plans_a_file_for_the_command_line_unless_an_option_says_otherwise(cli):
    cli.machines("a")
    file = cli.folder / "new.yaml"
    file.write_text(cli("gen", ROOTFS, CNI, "--masters", "10.0.0.11").out)
    done = cli("plan", "-f", str(file), "--password-file", str(cli.password), program="kubectl-seal")
    assert (done.code, "pass -n NAMESPACE" in done.err, cli.environment.planes) == (0, True, [])


@pytest.mark.parametrize(("manager", "more"), [("outside", ["preflight", "retry"]), ("own", [])])
def test_other_commands_warn_first_of_a_dead_operator(managed, manager, more):
    cluster = managed(manager)
    cluster.kill_operator()
    cluster.pass_time(45)
    for line in ("plan", "logs", "snapshots", *more):
        done = cluster(line)
        assert (done.code, done.err.startswith("sealcluster: warning: no operator holds")) == (0, True), line
    assert cluster("plan --exit-code").code == 4


@pytest.mark.parametrize("line", ["status --exit-code", "status --exit-code --watch"])
def test_status_observes_a_self_managed_cluster_itself_and_leads_back_to_its_operator(managed, line):
    cluster = managed("own")
    assert cluster("run --nodes 10.0.0.12").code == 0
    cluster.kill_operator()
    cluster.environment.power_off(cluster.machines["b"])
    cluster.pass_time(85)
    cluster.environment.interrupt_after = 120.0 if "--watch" in line else None
    done = cluster(line)
    assert (done.code, "workers 0/1" in done.out, "workers 1/1" in done.out) == (3, True, False), done.out
    assert done.out.splitlines()[1] == "  remedy: run `sealcluster take-back default`, then `sealcluster retry default`"


@pytest.mark.parametrize("manager", ["outside", "own"])
def test_a_command_stops_waiting_for_an_operator_that_dies_meanwhile(managed, manager):
    cluster = managed(manager)
    cluster.patch([{"op": "add", "path": "/spec/hosts/-", "value": WORKER}])
    stop = (lambda: setattr(cluster.own, "enabled", False)) if cluster.own else cluster.task.cancel
    cluster.environment.loop.call_later(8, stop)
    began = cluster.environment.now()
    done = cluster("retry --timeout 1h")
    assert (done.code, "waiting for the operator to start" in done.err, cluster.environment.now() - began < 300) == (3, True, True), (
        done.err
    )


@pytest.mark.parametrize("manager", MANAGERS)
@pytest.mark.sampled
def test_progress_names_the_gate_that_holds_a_drain_also_at_the_timeout(managed, manager):
    cluster = managed(manager)
    assert cluster.change(lambda spec: spec["hosts"].append(WORKER), "30m").code == 0
    gate = {"apiVersion": "v1", "kind": "ConfigMap", "name": "health", "field": "data.state", "values": ["good"]}
    done = cluster.change(lambda spec: (spec["rollout"].update(gates=[gate]), spec["hosts"][1].update(maintenance=True)), "5m")
    *progress, timeout, _remedy = done.err.splitlines()
    assert (done.code, "not done within 300 s" in timeout, "ConfigMap named health" in timeout) == (1, True, True), done.err
    assert sum(line.startswith("still: ") and "ConfigMap named health" in line for line in progress) >= 4, done.err


@pytest.mark.parametrize("manager", MANAGERS)
def test_progress_names_a_failure_with_its_remedy_at_once(managed, manager):
    cluster = managed(manager)
    done = cluster.change(lambda spec: spec["hosts"].append({**WORKER, "address": "10.0.0.99"}), "3m")
    *progress, timeout, _remedy = done.err.splitlines()
    failure = next(number for number, line in enumerate(progress) if line.startswith("HostUnreachable: "))
    assert progress[failure + 1].startswith("  remedy: check that the host is up"), done.err
    assert (done.code, "timed out" in timeout) == (1, True), done.err


def test_a_user_who_may_not_read_the_lease_is_told_so(managed):
    cluster = managed("outside")
    cluster.kill_operator()
    cluster.pass_time(60)
    cluster.environment.kube.forbidden.add(("GET", "leases"))
    done = cluster("status --exit-code")
    assert (done.code, "not known whether an operator holds this cluster: you may not read the Lease" in done.out) == (0, True)
    assert json.loads(cluster("list -o json").out)["clusters"][0]["operator"] == "unknown"


def test_an_idle_cluster_gets_no_writes(managed):
    cluster = managed("outside")
    cluster.pass_time(300)
    cluster.environment.kube.requests.clear()
    cluster.pass_time(300)
    assert {path.partition("?")[0] for method, path in cluster.environment.kube.requests if method != "GET"} == {
        "/apis/coordination.k8s.io/v1/namespaces/operators/leases/sealcluster"
    }


@pytest.mark.sampled
def test_the_page_of_the_command_line_names_the_dead_operator_of_a_self_managed_cluster(managed):
    cluster = managed("own")
    records = LiveRecords(Context(cluster.environment, CommonOptions(state=cluster.cli.state), "sealcluster"))

    async def shown_after(seconds):
        await records.clusters()
        await asyncio.sleep(seconds)
        return (await records.clusters()).clusters["", "default"]

    assert cluster.environment.run(shown_after(10)).phase == "Ready"
    cluster.kill_operator()
    shown = cluster.environment.run(shown_after(60))
    assert (shown.tone, shown.headline.startswith("no operator holds"), "take-back default" in shown.headline) == ("bad", True, True)
    assert cluster.cli("take-back").code == 0
    assert "has not handed it over" in cluster.environment.run(shown_after(10)).headline


@pytest.mark.thorough
@pytest.mark.parametrize("manager", MANAGERS)
def test_a_rotation_of_all_keys_outlasts_interruptions_and_ends_with_the_users_list(managed, manager):
    cluster = managed(manager)
    files = cluster.environment.model.machine("a").files
    seen = [key_ids(files.text("/etc/kubernetes/pki/sa.pub"))]
    for seconds in (8, 15, 25, 40):
        assert cluster(f"rotate-authorities --all-keys --retire --yes --timeout {seconds}s").code != 0
        if manager in ("outside", "own"):
            cluster.kill_operator()
            cluster.pass_time(5)
            cluster.start_operator()
            cluster.pass_time(5)
        seen.append(key_ids(files.text("/etc/kubernetes/pki/sa.pub")))
    done = cluster("rotate-authorities --retire --yes --timeout 1h")
    assert (done.code, "replace the SSH keys" in done.err) == (0, True), done.err
    assert seen[0] + key_ids(files.text("/etc/kubernetes/pki/sa.pub")) == seen[-1], "one new key has replaced the old one"


def test_commands_go_on_with_the_spec_in_force_while_the_operator_refuses_a_selector_without_a_value(managed):
    cluster = managed("outside")
    cluster.patch([{"op": "add", "path": "/spec/hostScripts", "value": [{"name": "disk", "script": "true", "hostSelector": None}]}])
    cluster.pass_time(60)
    shown = cluster("status")
    assert (shown.code, "spec.hostScripts[0].hostSelector" in shown.out) == (0, True), shown.err
    for line in ("list", "plan", "logs", "snapshots", "kubeconfig"):
        assert cluster(line).code == 0, line
    for line in ("exec -- true", "rotate-encryption-key"):
        done = cluster(line)
        assert (done.code, done.err.count("warning: spec.hostScripts[0].hostSelector")) == (0, 1), done.err
    cluster.pass_time(600)
    assert [request["state"] for request in json.loads(cluster("status -o json").out)["status"]["requests"]] == ["Done"]
