"""`validate` names `deletionPolicy: Reset` beside a sync that deletes an object whose edit is refused."""

from pathlib import Path

import yaml

from tables import table
from unit.cli.test_validate_repository import cluster, write

EXAMPLES = Path(__file__).parents[3] / "examples"


def flux(**spec):
    documents = list(yaml.safe_load_all((EXAMPLES / "flux/clusters.yaml").read_text()))
    next(each for each in documents if each["metadata"]["name"] == "cluster-demo")["spec"].update(spec)
    return documents


def argo(*options):
    application = yaml.safe_load((EXAMPLES / "argocd/application.yaml").read_text())
    application["spec"]["source"]["path"] = "clusters/demo"
    application["spec"]["syncPolicy"]["syncOptions"] = list(options)
    return [application]


@table(
    "sync, annotations, policy, is_named",
    {
        "Flux forces": (flux(force=True), {}, "Reset", True),
        "it does not": (flux(force=False), {}, "Reset", False),
        "the cluster is retained": (flux(force=True), {}, "Retain", False),
        "Flux forces another folder": (flux(force=True, path="./apps"), {}, "Reset", False),
        "the object asks Flux to force": (flux(), {"kustomize.toolkit.fluxcd.io/force": "Enabled"}, "Reset", True),
        "Argo CD forces": (argo("Force=true", "Replace=true"), {}, "Reset", True),
        "it has other options": (argo("ServerSideApply=true"), {}, "Reset", False),
        "the object asks Argo CD to force": (argo(), {"argocd.argoproj.io/sync-options": "Force=true,Replace=true"}, "Reset", True),
    },
)
def test_a_forced_sync_beside_reset(cli, sync, annotations, policy, is_named):
    manifest = cluster(deletionPolicy=policy)
    manifest["metadata"]["annotations"] = annotations
    write(cli.folder / "git/sync.yaml", *sync)
    write(cli.folder / "git/clusters/demo/cluster.yaml", manifest)
    done = cli("validate", "-f", str(cli.folder / "git"))
    assert (done.code, "forces its sync" in " ".join(done.err.split())) == (0, is_named), done.err


def test_no_example_resets_its_hosts():
    assert [path.name for path in EXAMPLES.rglob("*.yaml") if "deletionPolicy: Reset" in path.read_text()] == []
