"""The steps of the workflows in examples/fleet, with the real Git, Kustomize and command line. They get no kubeconfig and no SSH key."""

import os
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from labkit.fleet import FLEET, copy_of_the_example, document, one_host_repeated
from labkit.tools import SHELLCHECK
from sealab.gobuild import binary
from sealcluster.api import parse
from sealcluster.api.removals import removal_approval
from tooling.docs.test_shown_yaml import check_sealcluster
from unit.cli.test_image import upstream  # noqa: F401 - pytest finds the fixture here

pytestmark = pytest.mark.thorough

PROD = "clusters/prod/patch.yaml"


@pytest.fixture
def repository(tmp_path):
    return copy_of_the_example(tmp_path / "repository")


@pytest.fixture
def run(repository, tmp_path):
    """Provides `run(script)`, which runs it in the repository as GitHub does, with an empty home directory."""
    for name in ("home", "bin"):
        (tmp_path / name).mkdir()
    (tmp_path / "bin/kubectl").symlink_to(binary("kubectl"))
    path = os.pathsep.join((str(tmp_path / "bin"), str(Path(sys.executable).parent), os.defpath))

    def script(text, **variables):
        environment = {"PATH": path, "HOME": str(tmp_path / "home"), **variables}
        return subprocess.run(["bash", "-ec", text], cwd=repository.folder, env=environment, capture_output=True, text=True, check=False)

    return script


def step(workflow, name):
    steps = document(f".github/workflows/{workflow}.yml")["jobs"][workflow]["steps"]
    return next(found["run"] for found in steps if found.get("name") == name)


def edited(name, old, new):
    text = (FLEET / name).read_text()
    assert old in text
    return {name: text.replace(old, new)}


def built(run, overlay):
    done = run(f"kubectl kustomize clusters/{overlay}")
    assert done.returncode == 0, done.stderr
    return next(found for found in yaml.safe_load_all(done.stdout) if found["kind"] == "SealCluster")


CHECK = step("check", "Check the change")


def test_the_schema_is_what_the_command_prints(run):
    printed = run("sealcluster schema --for kustomize").stdout
    assert (FLEET / "base/schema.json").read_text() == printed, "write that output to examples/fleet/base/schema.json"


def test_shellcheck_accepts_the_script():
    done = subprocess.run([SHELLCHECK, FLEET / "check.sh"], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout


@pytest.mark.parametrize(("overlay", "hosts"), [("staging", ["m1", "w1", "w2"]), ("prod", ["m1", "m2", "m3", "w1", "w2"])])
def test_each_overlay_is_a_valid_cluster_that_guards_its_hosts(run, overlay, hosts):
    found = built(run, overlay)
    check_sealcluster(found)
    cluster = parse(found)
    assert cluster.name == overlay
    assert cluster.metadata.labels == {"env": overlay, "sealcluster.io/argocd": "true"}
    assert [host.name for host in cluster.spec.hosts] == hosts
    assert removal_approval(cluster.spec) == "Large"


def test_the_application_applies_the_overlays_that_the_check_has_built(run):
    def objects(*folders):
        found = (each for folder in folders for each in yaml.safe_load_all(run(f"kubectl kustomize {folder}").stdout))
        return {(each["kind"], each["metadata"].get("namespace"), each["metadata"]["name"]): each for each in found}

    applied = objects(document("argocd/clusters.yaml")["spec"]["source"]["path"])
    assert applied == objects("clusters/staging", "clusters/prod")
    assert {("Namespace", None, "staging"), ("Namespace", None, "prod")} < applied.keys()


def test_the_check_fails_on_a_listed_overlay_that_does_not_exist(repository, run):
    repository.commit("a mistake", edited("clusters/kustomization.yaml", "- prod", "- prod\n- missing"))
    done = run(CHECK)
    assert (done.returncode, "missing" in done.stderr) == (1, True), done.stderr


def test_the_check_passes_on_a_label_for_one_host(repository, run):
    repository.commit("a label", edited(PROD, "203.0.113.11}", "203.0.113.11, labels: {example.com/rack: a}}"))
    done = run(CHECK)
    assert done.returncode == 0, done.stderr
    valid = ["prod/prod is valid: 5 hosts", "staging/staging is valid: 3 hosts"]
    assert done.stdout.splitlines() == [*valid, "prod/prod: spec.hosts[].labels: applies at once"]


def test_the_check_shows_what_a_script_in_the_base_drains(repository, run):
    script = "  hostScripts: [{name: tune, script: sysctl -w vm.swappiness=0}]\n  deletionPolicy:"
    repository.commit("a script", edited("base/sealcluster.yaml", "  deletionPolicy:", script))
    done = run(CHECK)
    assert done.returncode == 0, done.stderr
    assert done.stdout in (FLEET.parents[1] / "docs/fleet.md").read_text()
    assert "prod/prod: spec.hostScripts[tune]: drains 5 hosts (m1, m2, m3 and 2 more) after an approval" in done.stdout


def test_the_check_passes_if_an_overlay_drops_one_worker(repository, run):
    repository.commit("without w2", edited(PROD, "address: 203.0.113.22", "$patch: delete"))
    done = run(CHECK)
    assert done.returncode == 0, done.stderr
    assert "w2 (203.0.113.22) leaves" in done.stdout


def test_the_check_fails_on_an_overlay_that_loses_hosts_unless_that_is_intended(repository, run):
    staging = "clusters/staging/patch.yaml"
    whole = {staging: yaml.safe_dump(built(run, "staging"))}  # without the schema, this overlay needs whole entries too
    repository.commit("a label for m1", one_host_repeated(repository, "prod") | whole)
    done = run(CHECK)
    assert done.returncode == 2
    assert "4 of 5 hosts would be drained and wiped" in done.stderr
    assert [line.split()[2] for line in done.stdout.splitlines() if line.endswith("leaves")] == ["m2", "m3", "w1", "w2"]
    intended = run(CHECK, ALLOW="yes")
    assert intended.returncode == 0, intended.stderr


@pytest.mark.parametrize(
    ("old", "new", "said"),
    [("203.0.113.22", "198.51.100.22", "198.51.100.22 is also used by"), ("hosts:", "hosts: [", "patch.yaml")],
    ids=["an address of the other cluster", "an overlay that does not build"],
)
def test_the_check_fails_on_other_mistakes(repository, run, old, new, said):
    repository.commit("a mistake", edited(PROD, old, new))
    done = run(CHECK)
    assert done.returncode != 0
    assert said in done.stderr


def test_the_check_passes_on_the_fix_of_an_overlay_that_did_not_build(repository, run):
    repository.commit("a mistake", edited(PROD, "hosts:", "hosts: ["))
    repository.commit("its fix", {PROD: (FLEET / PROD).read_text()})
    done = run(CHECK)
    assert done.returncode == 0, done.stderr
    assert "prod is not compared" in done.stderr


def test_the_fix_of_an_overlay_hides_no_removal(repository, run):
    repository.commit("a mistake", edited(PROD, "hosts:", "hosts: ["))
    repository.commit("its fix, without the workers", edited(PROD, "address: 203.0.113.2", "$patch: delete, address: 203.0.113.2"))
    done = run(CHECK)
    assert (done.returncode, "2 of 5 hosts would be drained and wiped" in done.stderr) == (2, True), done.stderr


def test_the_scheduled_job_proposes_an_upgrade_only_if_there_is_one(repository, run, upstream, tmp_path):  # noqa: F811 - the fixture
    gh = tmp_path / "bin/gh"
    gh.write_text('#!/bin/sh\nif [ "$2" = list ]; then echo 0; else echo "gh $*"; fi\n')
    gh.chmod(0o755)
    assert run("git init --bare ../origin && git remote add origin ../origin").returncode == 0
    job = step("upgrade", "Upgrade the base") + "\n" + step("upgrade", "Open or update the pull request")

    upstream.add_kubernetes("v1.37.3")
    current = run(job, SEALCLUSTER_MIRROR=upstream.url)
    assert current.returncode == 0, current.stderr
    assert "gh pr create" not in current.stdout

    upstream.add_kubernetes("v1.37.4")
    newer = run(job, SEALCLUSTER_MIRROR=upstream.url)
    assert newer.returncode == 0, newer.stderr
    assert "gh pr create --head upgrade" in newer.stdout
    assert "kubernetes:v1.37.4" in run("git -C ../origin show upgrade:base/sealcluster.yaml").stdout
