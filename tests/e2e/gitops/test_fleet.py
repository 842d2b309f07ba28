"""The real Argo CD syncs examples/fleet: a label selects the cluster, and an overlay that loses hosts removes none without consent.

Only what the lab lacks is replaced: the repository's URL, the images, the addresses, and the secret store.
"""

import json

import pytest
import yaml

from labkit.fleet import copy_of_the_example, document, one_host_repeated
from labkit.gitops_checks import is_ready
from labkit.gitops_platform import IMAGES, PACK, Platform
from labkit.product import journal, touched
from sealab.argocd import QUICKEST

pytestmark = [pytest.mark.lab, pytest.mark.timeout(3600)]

LONG = 900
NAME = "staging"
APPLICATION, APPS = f"cluster-{NAME}", f"apps-{NAME}.{NAME}"
PATCH = f"clusters/{NAME}/patch.yaml"
RESOURCE = ("--kind", "SealCluster", "--resource-name", NAME)


@pytest.fixture
def platform(managed, argocd, tmp_path):
    here = managed(3, secret=False, images=IMAGES, SEALCLUSTER_ARGOCD_NAMESPACE="argocd", SEALCLUSTER_ARGOCD_LABELS="env")
    running = argocd(here.plane, QUICKEST)
    here.plane.kubectl("-n", "argocd", "patch", "configmap", "argocd-cm", "--patch-file", str(PACK / "argocd-cm.yaml"))
    running.start([f"{here.site.lab.machines['m1'].address}:6443"])
    return Platform(here, running, copy_of_the_example(tmp_path / "repository"), NAME)


def test_an_overlay_that_loses_hosts_waits_for_consent_and_labels_select_the_cluster(platform):
    is_created(platform)
    is_selected_by_its_label(platform)

    machines = platform.here.site.lab.machines
    journals = {name: journal(machine) for name, machine in machines.items()}
    faulty = one_host_repeated(platform.repository, NAME)
    sound = {name: (platform.repository.folder / name).read_text() for name in faulty}
    waits_for_consent(platform, faulty)

    revision = platform.repository.commit("revert", sound)
    platform.until("reverted: Healthy", lambda: platform.synced(NAME, revision, "Healthy"), LONG)
    assert is_ready(platform.seal(NAME))
    assert "removal" not in platform.seal(NAME)["status"]
    assert "approve-removal" not in offered(platform)
    assert cordoned(platform) == {"m1": False, "m2": False, "m3": False}
    assert {name: journal(machine) for name, machine in machines.items()} == journals

    revision = waits_for_consent(platform, faulty)
    platform.argocd.cli("app", "actions", "run", APPLICATION, "approve-removal", *RESOURCE)
    platform.until("approved: Healthy", lambda: platform.synced(NAME, revision, "Healthy"), LONG)
    assert cordoned(platform) == {"m1": False}
    assert touched(machines["m2"]) == ""
    assert touched(machines["m3"]) == ""


def is_created(platform):
    """The example's Application makes a cluster of the overlay `staging`, which is registered with its label."""
    lab = platform.here.site.document(["m1"], ["m2", "m3"], images=IMAGES)["spec"]
    base, patch, overlay = (document(name) for name in ("base/sealcluster.yaml", PATCH, f"clusters/{NAME}/kustomization.yaml"))
    patch["spec"]["hosts"] = [{"name": host["name"], "address": host["address"]} for host in lab["hosts"]]
    placeholders = [host | {"address": shown["address"]} for host, shown in zip(lab["hosts"], base["spec"]["hosts"], strict=True)]
    base["spec"] |= {"images": lab["images"], "ssh": lab["ssh"], "kubeadm": lab["kubeadm"], "hosts": placeholders}
    overlay["resources"].remove("ssh.yaml")
    files = {"base/sealcluster.yaml": base, PATCH: patch, f"clusters/{NAME}/kustomization.yaml": overlay}
    files["clusters/kustomization.yaml"] = document("clusters/kustomization.yaml") | {"resources": [NAME]}
    revision = platform.repository.commit("the lab", {name: yaml.safe_dump(content) for name, content in files.items()})
    application = document("argocd/clusters.yaml")
    application["metadata"]["name"] = APPLICATION  # the name under which Platform looks for it
    for each in (application, document("argocd/prod-apps.yaml")):
        platform.apply(json.loads(json.dumps(each).replace("https://git.example/platform/fleet.git", platform.repository.url)))
    platform.until("created: applied", lambda: platform.seal(NAME))
    platform.until("created: Ready", lambda: is_ready(platform.seal(NAME)), LONG)
    platform.until("created: Healthy", lambda: platform.synced(NAME, revision, "Healthy"))
    assert platform.until("created: registered", lambda: platform.registration(NAME))["metadata"]["labels"]["env"] == "staging"


def is_selected_by_its_label(platform):
    """With env=prod the cluster receives apps/prod. Without the label, the Application goes and the workloads stay."""

    def commit(labels):
        patch = yaml.safe_load((platform.repository.folder / PATCH).read_text())
        patch["metadata"]["labels"] = labels
        platform.repository.commit("labels", {PATCH: yaml.safe_dump(patch)})

    def deployed():
        return platform.cluster(NAME).kubectl("get", "priorityclass", "customer-facing", "--ignore-not-found")

    assert not platform.app(APPS)
    commit({"env": "prod", "team": "a"})
    platform.until("env=prod: selected", lambda: platform.app(APPS))
    assert "team" not in platform.registration(NAME)["metadata"]["labels"]
    platform.until("env=prod: deployed", deployed)
    commit({})
    platform.until("no label: not selected", lambda: not platform.app(APPS))
    assert "env" not in platform.registration(NAME)["metadata"]["labels"]
    assert deployed()


def waits_for_consent(platform, files):
    """The faulty overlay is synced, nothing is cordoned, and Argo CD shows the hosts and offers the action. Returns the revision."""
    revision = platform.repository.commit("a label for m1", files)
    platform.until("faulty overlay: Degraded", lambda: platform.synced(NAME, revision, "Degraded"))
    platform.looked_again(APPLICATION)
    seal = platform.seal(NAME)
    assert [host["name"] for host in seal["spec"]["hosts"]] == ["m1"]
    assert seal["status"]["removal"]["hosts"] == ["m2", "m3"]
    assert next(c["reason"] for c in seal["status"]["conditions"] if c["type"] == "Stalled") == "AwaitingRemovalApproval"
    message = platform.shown(NAME)["message"]
    print(message)  # noqa: T201 - pytest shows it when the test fails
    assert "m2" in message
    assert "m3" in message
    assert f"sealcluster.io/approve-removal={seal['status']['removal']['digest']}" in message
    assert "approve-removal" in offered(platform)
    assert cordoned(platform) == {"m1": False, "m2": False, "m3": False}
    return revision


def offered(platform):
    actions = json.loads(platform.argocd.cli("app", "actions", "list", APPLICATION, *RESOURCE, "--out", "json"))
    return {action["Action"] for action in actions if not action["Disabled"]}


def cordoned(platform):
    return {node["metadata"]["name"]: node["spec"].get("unschedulable", False) for node in platform.cluster(NAME).get("nodes")["items"]}
