"""What the manual says of Argo CD and needs no machine, seen with the real one: the test writes the status that an operator would write."""

import json
import shlex
import shutil

import pytest
import yaml

from labkit import full_specs
from labkit.docs import section_blocks
from labkit.fleet import FLEET, document
from labkit.gitops_platform import PACK, example
from labkit.plane import fresh_plane
from labkit.product import wait_for
from sealab.argocd import NAMESPACE, QUICKEST, VERSION, ArgoCD
from sealab.argocd.git import Repository
from sealcluster.api import exports
from sealcluster.rules.commands import annotate_command

pytestmark = [pytest.mark.lab, pytest.mark.timeout(1800)]

APPLICATIONS = f"/apis/argoproj.io/v1alpha1/namespaces/{NAMESPACE}/applications"
DEMO, STAGING, PROD = ("demo", "clusters"), ("staging", "staging"), ("prod", "prod")
"""Names and namespaces."""
FILE = "clusters/demo/sealcluster.yaml"
LATER = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "later", "annotations": {"argocd.argoproj.io/sync-wave": "1"}}}
WORKING = {"Reconciling": "True", "Stalled": "False", "Ready": "False"}
STALLED = {"Reconciling": "False", "Stalled": "True", "Ready": "False"}
READY = {"Reconciling": "False", "Stalled": "False", "Ready": "True"}


class Desk:
    """A person with kubectl and Git, and an operator that says what the test wants."""

    def __init__(self, plane, argocd, repository):
        self.plane, self.argocd, self.repository = plane, argocd, repository
        self.cluster = example("cluster/sealcluster.yaml")
        self.application = "cluster-demo"

    def apply(self, document):
        """kubectl apply, with every mention of a repository replaced by ours."""
        text = json.dumps(document)
        for name in ("clusters", "addons", "fleet"):
            text = text.replace(f"https://git.example/platform/{name}.git", self.repository.url)
        self.plane.kubectl("apply", "-f", "-", input=text)

    def patch(self, kind, name, namespace, body, *more):
        self.plane.kubectl("patch", kind, name, "-n", namespace, "--type=merge", "-p", json.dumps(body), *more)

    def seen(self, kind, name, namespace):
        done = self.plane.kubectl("get", kind, name, "-n", namespace, "-o", "json", "--ignore-not-found")
        return json.loads(done.stdout or "{}")

    def seal(self, cluster=DEMO):
        return self.seen("sealcluster", *cluster)

    def generation(self, cluster=DEMO):
        return self.seal(cluster).get("metadata", {}).get("generation")

    def says(self, conditions, cluster=DEMO):
        """The operator's status about the spec as it is now."""
        rows = [
            {"type": t, "status": s, "reason": "Lab", "message": "lab", "lastTransitionTime": "2026-01-01T00:00:00Z"}
            for t, s in conditions.items()
        ]
        status = {"observedGeneration": self.generation(cluster), "conditions": rows}
        self.patch("sealcluster", *cluster, {"status": status}, "--subresource=status")

    def app(self, name=""):
        return self.seen("application", name or self.application, NAMESPACE)

    def state(self):
        """Sync, health and the running operation of the Application."""
        status = self.app().get("status", {})
        operation = status.get("operationState", {})
        return {
            "sync": status.get("sync", {}).get("status"),
            "health": status.get("health", {}).get("status"),
            "phase": operation.get("phase"),
            "message": operation.get("message", ""),
        }

    def until(self, what, look, seconds=90):
        def look_while_it_runs():
            self.argocd.check()
            return look()

        try:
            return wait_for(what, look_while_it_runs, seconds, every=0.2)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.app()}\n{self.seal()}") from None

    def until_state(self, **wanted):
        self.until(f"the Application to be {wanted}", lambda: wanted.items() <= self.state().items())

    def looked_again(self):
        """Argo CD has looked at the repository and at the objects twice more."""
        for _ in range(2):
            before = self.app()["status"]["reconciledAt"]
            self.until("another look", lambda then=before: self.app()["status"]["reconciledAt"] != then)

    def terminate(self):
        """What `argocd app terminate-op` does."""
        self.patch("application", self.application, NAMESPACE, {"status": {"operationState": {"phase": "Terminating"}}})


@pytest.fixture
def desk(tmp_path, request):
    with fresh_plane() as plane:
        plane.install(PACK.parents[1] / "crds", "/apis/sealcluster.io/v1alpha1/namespaces/default/sealclusters")
        argocd = ArgoCD.install(plane, getattr(request, "param", VERSION))
        plane.kubectl("-n", NAMESPACE, "patch", "configmap", "argocd-cm", "--patch-file", str(PACK / "argocd-cm.yaml"))
        argocd.start()
        yield Desk(plane, argocd, Repository.create(tmp_path / "repository"))


def test_a_directory_becomes_an_application_and_a_registration_another(desk):
    desk.repository.commit("a cluster", {FILE: yaml.safe_dump(desk.cluster), "base/config.yaml": yaml.safe_dump(LATER)})
    desk.apply(example("applicationset.yaml"))
    desk.apply(example("addons.yaml"))
    desk.until("the directory to be applied", desk.seal)
    desk.says(READY)
    desk.until_state(sync="Synced", health="Healthy")

    labels = {"argocd.argoproj.io/secret-type": "cluster", "app.kubernetes.io/managed-by": "sealcluster"}
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "registration", "namespace": NAMESPACE, "labels": labels}}
    desk.apply(secret | {"stringData": {"name": "clusters.demo", "server": "https://192.0.2.11:6443", "config": "{}"}})
    desk.until("an Application for the registered cluster", lambda: desk.app("addons-clusters.demo"))
    assert desk.app("addons-clusters.demo")["spec"]["destination"]["name"] == "clusters.demo"
    desk.plane.kubectl("delete", "secret", "registration", "-n", NAMESPACE)
    desk.until("that Application to go with the registration", lambda: not desk.app("addons-clusters.demo"))

    desk.repository.commit("no directory", {FILE: None})
    desk.until("the directory's Application to go", lambda: not desk.app())
    assert "deletionTimestamp" not in desk.seal()["metadata"]


def test_pauses_stay_commits_wait_and_nothing_goes_by_accident(desk):
    def commit(message, **files):
        known = {"cluster": FILE, "later": "clusters/demo/later.yaml", "note": "clusters/demo/README"}
        desk.repository.commit(message, {known[name]: text for name, text in files.items()})

    commit("a cluster", cluster=yaml.safe_dump(desk.cluster), later=yaml.safe_dump(LATER))
    desk.apply(example("application.yaml"))
    desk.until("the first commit to be applied", desk.seal)
    desk.says(STALLED)
    desk.until("the sync to fail", lambda: "tasks completed unsuccessfully. Retrying" in desk.state()["message"])
    assert desk.state()["health"] == "Degraded"
    # what heals without a commit is waited for again
    desk.says(WORKING)
    waits = "waiting for healthy state of sealcluster.io/SealCluster/demo"
    desk.until_state(health="Missing", phase="Running", message=waits)

    # a commit waits for the one before, unless somebody ends that waiting
    desk.cluster["spec"]["deletionPolicy"] = "Reset"
    commit("another policy", cluster=yaml.safe_dump(desk.cluster))
    desk.looked_again()
    assert desk.generation() == 1
    desk.terminate()
    desk.until("the second commit to be applied", lambda: desk.generation() == 2)
    assert not desk.seen("configmap", "later", "clusters")
    desk.says(READY)
    desk.until_state(sync="Synced", health="Healthy", phase="Succeeded")
    assert desk.seen("configmap", "later", "clusters")

    # what a person paused stays so, and is not a difference from Git
    desk.patch("sealcluster", "demo", "clusters", {"spec": {"paused": True}})
    desk.until_state(sync="Synced", health="Suspended")
    desk.looked_again()
    assert desk.seal()["spec"]["paused"] is True
    desk.patch("sealcluster", "demo", "clusters", {"spec": {"paused": False}})
    desk.says(READY)
    desk.until_state(sync="Synced", health="Healthy")

    # who puts a file back ends the question whether its object may go
    commit("no cluster", cluster=None)
    desk.until_state(phase="Running", message="Waiting for pruning confirmation of sealcluster.io/v1alpha1/SealCluster/demo")
    commit("the cluster again", cluster=yaml.safe_dump(desk.cluster))
    desk.until_state(sync="Synced", phase="Running")
    desk.terminate()
    desk.until_state(sync="Synced", health="Healthy", phase="Failed", message="Operation terminated")

    # an empty directory takes nothing away
    commit("nothing", cluster=None, later=None, note="empty")
    refused = "auto-sync will wipe out all resources"
    desk.until("the refusal", lambda: refused in json.dumps(desk.app()["status"].get("conditions", [])))
    desk.looked_again()
    assert "deletionTimestamp" not in desk.seal()["metadata"]
    assert desk.seen("configmap", "later", "clusters")


@pytest.mark.parametrize("desk", [QUICKEST], indirect=True)
def test_specs_with_every_field_stay_synced_and_what_a_commit_removes_goes(desk):
    """Two more Applications follow the same files with fewer options. They show why the examples need each option."""
    controls = {"no-options": "", "first-option": "ServerSideDiff=true"}
    specs = {f"full-{number}": spec for number, spec in enumerate(full_specs.specs())}
    for spec in specs.values():
        spec["hosts"] = [*spec["hosts"], {"name": "w1", "address": "192.0.2.21", "roles": ["worker"]}]
        spec["deletionPolicy"] = "Reset"

    def commit(message):
        clusters = {name: desk.cluster | {"metadata": {"name": name}, "spec": spec} for name, spec in specs.items()}
        return desk.repository.commit(message, {f"clusters/demo/{name}.json": json.dumps(each) for name, each in clusters.items()})

    def status(name):
        return json.loads(desk.plane.request("GET", f"{APPLICATIONS}/{name}")[1]).get("status", {})

    def until_synced(name, revision):
        wanted = {"status": "Synced", "revision": revision}
        desk.until(f"{name} to be {wanted}", lambda: wanted.items() <= status(name).get("sync", {}).items())

    def operation(name):
        return status(name).get("operationState", {})

    def stored(namespace):
        clusters = json.loads(desk.plane.kubectl("get", "sealclusters", "-n", namespace, "-o", "json").stdout)["items"]
        return {(len(each["spec"]["hosts"]), "registries" in each["spec"], each["spec"]["deletionPolicy"]) for each in clusters}

    revision = commit("every field")
    desk.apply(example("application.yaml"))
    for name, options in controls.items():
        control = example("application.yaml")
        control["metadata"] |= {"name": name, "annotations": {"argocd.argoproj.io/compare-options": options}}
        control["spec"]["destination"]["namespace"] = name
        desk.apply(control)
    desk.until("a futile self-heal", lambda: operation("no-options").get("operation", {}).get("sync", {}).get("autoHealAttemptsCount"))
    desk.patch("application", "no-options", NAMESPACE, {"spec": {"syncPolicy": {"automated": None}}})
    until_synced("cluster-demo", revision)
    until_synced("first-option", revision)
    assert stored("clusters") == {(2, True, "Reset")}

    # what the operator and the actions write is no difference
    desk.patch("sealcluster", "full-0", "clusters", {"metadata": {"finalizers": ["sealcluster.io/test"]}, "spec": {"paused": True}})
    desk.patch("sealcluster", "full-0", "clusters", {"status": {"observedGeneration": 2}}, "--subresource=status")
    desk.looked_again()
    until_synced("cluster-demo", revision)
    began = operation("cluster-demo")["startedAt"]
    desk.looked_again()
    assert (desk.state()["sync"], operation("cluster-demo")["startedAt"]) == ("Synced", began)

    # One at a time, because any difference that Argo CD notices makes it apply all others too.
    removals = {
        (1, True, "Reset"): lambda spec: spec["hosts"].pop(),
        (1, False, "Reset"): lambda spec: spec.pop("registries"),
        (1, False, "Retain"): lambda spec: spec.pop("deletionPolicy"),
    }
    for left, remove in removals.items():
        for spec in specs.values():
            remove(spec)
        revision = commit("only a removal")
        until_synced("cluster-demo", revision)
        assert stored("clusters") == {left}
        until_synced("first-option", revision)
    assert stored("first-option") == {(1, False, "Reset")}, "this Argo CD notices a return to a default without IncludeMutationWebhook"
    assert desk.seen("sealcluster", "full-0", "clusters")["spec"]["paused"] is True


def test_prod_gets_a_commit_once_staging_is_healthy_and_keeps_its_requests(desk):
    """Syncs examples/fleet, without the ExternalSecrets that the lab cannot serve."""
    desk.application = "clusters"
    shutil.copytree(FLEET, desk.repository.folder, dirs_exist_ok=True)
    overlays = {f"clusters/{name}/kustomization.yaml" for name in ("staging", "prod")}
    desk.repository.commit("the example", {name: yaml.safe_dump(document(name) | {"resources": ["../../base"]}) for name in overlays})
    application = document("argocd/clusters.yaml")
    application["spec"]["syncPolicy"]["retry"]["backoff"]["maxDuration"] = "3s"
    desk.apply(application)
    desk.until("staging to be created", lambda: desk.seal(STAGING))
    waits_for_staging(desk)
    assert not desk.seal(PROD)
    desk.says(READY, STAGING)
    desk.until("prod to be created", lambda: desk.seal(PROD))
    desk.says(READY, PROD)
    desk.until_state(sync="Synced", health="Healthy", phase="Succeeded")

    requests = {annotation: "a-value" for name, annotation in vars(exports).items() if name.endswith("_ANNOTATION")}
    assert exports.APPROVE_ANNOTATION in requests
    (pause,) = section_blocks("gitops.md", "Requests and pauses")
    commands = [annotate_command(*PROD, name, value) for name, value in requests.items()]
    for command in [*commands, pause.replace("clusters", "prod").replace("demo", "prod")]:
        desk.plane.kubectl(*shlex.split(command)[1:])
    heals_only_the_hosts(desk, requests)

    # neither a running nor a failed upgrade of staging reaches prod
    first = kubernetes_of(desk, PROD)
    commit_kubernetes(desk, "kubernetes:v1.99.1")
    waits_for_staging(desk)
    desk.says(STALLED, STAGING)
    desk.until("a second attempt to fail", lambda: desk.app()["status"]["operationState"].get("retryCount", 0) >= 2)
    assert kubernetes_of(desk, PROD) == first
    commit_kubernetes(desk, "kubernetes:v1.99.2")
    waits_for_staging(desk)
    assert kubernetes_of(desk, PROD) == first
    desk.says(READY, STAGING)
    desk.until("prod to follow", lambda: kubernetes_of(desk, PROD) == "kubernetes:v1.99.2")
    desk.until_state(sync="Synced", phase="Succeeded")
    assert has_requests(desk, requests)

    desk.patch("application", desk.application, NAMESPACE, {"spec": {"syncPolicy": {"syncOptions": None}}})  # client-side apply
    heals_only_the_hosts(desk, requests)
    is_passed_as_the_manual_says(desk)
    stays_without_its_overlay(desk)


def is_passed_as_the_manual_says(desk):
    """An urgent commit reaches prod while staging still works."""
    commit_kubernetes(desk, "kubernetes:v1.99.3")
    waits_for_staging(desk)
    terminate, sync = (shlex.split(line)[1:] for line in section_blocks("fleet.md", "Upgrade in order")[0].splitlines())
    desk.argocd.cli(*terminate)
    desk.until_state(phase="Failed")
    assert kubernetes_of(desk, PROD) == "kubernetes:v1.99.2"
    desk.argocd.cli(*sync, "--async")
    desk.until("prod to pass staging", lambda: kubernetes_of(desk, PROD) == "kubernetes:v1.99.3")


def stays_without_its_overlay(desk):
    """A cluster that leaves Git stays, and holds up no commit."""
    desk.says(READY, STAGING)
    only_staging = document("clusters/kustomization.yaml") | {"resources": ["staging"]}
    desk.repository.commit("without prod", {"clusters/kustomization.yaml": yaml.safe_dump(only_staging)})
    commit_kubernetes(desk, "kubernetes:v1.99.4")
    desk.says(READY, STAGING)
    desk.until_state(phase="Succeeded")
    assert "deletionTimestamp" not in desk.seal(PROD)["metadata"] | desk.seen("namespace", "prod", "prod")["metadata"]


def kubernetes_of(desk, cluster):
    return desk.seal(cluster)["spec"]["images"][0]["ref"]


def commit_kubernetes(desk, ref):
    """Changes the version in the fleet's base, and waits until staging has it."""
    base = document("base/sealcluster.yaml")
    base["spec"]["images"][0]["ref"] = ref
    desk.repository.commit(ref, {"base/sealcluster.yaml": yaml.safe_dump(base)})
    desk.until(f"staging to get {ref}", lambda: kubernetes_of(desk, STAGING) == ref)


def waits_for_staging(desk):
    """Staging's status is still that of the former spec, and then says that it works."""
    waiting = {"phase": "Running", "message": "waiting for healthy state of sealcluster.io/SealCluster/staging"}
    desk.until_state(**waiting)
    desk.says(WORKING, STAGING)
    desk.looked_again()
    desk.until_state(**waiting)


def heals_only_the_hosts(desk, requests):
    hosts = desk.seal(PROD)["spec"]["hosts"]
    desk.patch("sealcluster", *PROD, {"spec": {"hosts": hosts[:-1]}})
    desk.until("self-healing to bring the host back", lambda: desk.seal(PROD)["spec"]["hosts"] == hosts)
    desk.until_state(sync="Synced", phase="Succeeded")
    assert has_requests(desk, requests)


def has_requests(desk, requests):
    prod = desk.seal(PROD)
    return prod["spec"]["paused"] and requests.items() <= prod["metadata"]["annotations"].items()
