"""`upgrade` and `run` where the spec, the records and the hosts differ, and where Kubernetes cannot be looked up."""

import json
import shutil

import pytest
import yaml

from sealcluster.core.images import builtin
from simulator.model import foreign
from simulator.model.catalog import add_on, rootfs
from simulator.model.images import CNI

from .test_image import upstream  # noqa: F401 - pytest finds the fixture here
from .test_upgrade import HOST, MARKER, RECIPE, bundle, check, create, mirror, refs, run, state, stored  # noqa: F401 - the same

# ruff: noqa: F811 - `mirror` is the fixture

pytestmark = pytest.mark.scenarios


def manifest(cli):
    return yaml.safe_load((cli.state / "default/cluster.yaml").read_text())


def apply(cli, document):
    return cli("apply", "-f", "-", "--password-file", str(cli.password), "--timeout", "30m", stdin=yaml.safe_dump(document))


def set_root(cli, **fields):
    document = manifest(cli)
    document["spec"]["images"][0].update(fields)
    return apply(cli, document)


@pytest.mark.parametrize("timeout", ["1s", pytest.param("20s", marks=pytest.mark.thorough)])
def test_an_upgrade_that_has_begun_counts_for_run_and_for_a_file(cli, mirror, timeout):
    file = cli.folder / "old.yaml"
    file.write_text(cli("gen", "kubernetes:v1.34.3", CNI, *HOST).out)
    create(cli, "kubernetes:v1.34")
    mirror.add_kubernetes("v1.35.2")
    assert cli("upgrade", "--to", "v1.35", "--yes", "--timeout", timeout).code == 1
    done = run(cli, "kubernetes:v1.34")
    assert (done.code, "is being upgraded" in done.err, stored(cli)) == (2, True, "kubernetes:v1.35.2"), done.err
    done = cli("upgrade", "-f", str(file))
    assert (refs(file.read_text())[0], "the cluster has v1.35.2" in done.out) == ("kubernetes:v1.35.2", True), done
    code, found = check(cli, "--to", "v1.36")
    assert (code, found["result"]) == (4, "Unfinished")
    assert (run(cli, "kubernetes:v1.34.3").code, stored(cli)) == (0, "kubernetes:v1.34.3")


def test_the_file_of_another_cluster_with_the_same_name_keeps_its_minor_version(cli, mirror):
    file = cli.folder / "other.yaml"
    file.write_text(cli("gen", "kubernetes:v1.34.3", CNI, "--masters", "10.9.9.9").out)
    create(cli, "kubernetes:v1.35.2")
    done = cli("upgrade", "-f", str(file))
    assert (done.code, "none of the file's hosts" in done.err, refs(file.read_text())[0]) == (0, True, "kubernetes:v1.34.3")


@pytest.mark.sampled
def test_an_adopted_cluster_is_not_up_to_date(cli, mirror):
    create(cli)
    document, cluster_id = manifest(cli), state(cli).cluster_id

    async def disown():
        foreign.disown(cli.environment.model, cluster_id)

    cli.environment.run(disown())
    shutil.rmtree(cli.state)
    document["spec"].update(adopt=True, images=[], certificates={"extraSANs": ["10.103.97.2", "127.0.0.1", "apiserver.cluster.local"]})
    assert apply(cli, document).code == 0
    assert check(cli)[1]["result"] == "Failed"
    for words, code in ((["--check"], 3), (["--to", "v1.35"], 2)):
        done = cli("upgrade", *words)
        assert (done.code, "convert it" in done.err) == (code, True), done


@pytest.mark.parametrize("root", ["registry.example/kubernetes-docker:v1.34.4", "registry.example/kubernetes:stable"])
def test_a_kubernetes_that_is_not_looked_up_is_not_up_to_date(cli, mirror, root):
    cli.environment.images.add(rootfs(root, "amd64", version="v1.34.4"))
    create(cli, root)
    code, found = check(cli)
    assert (code, found["result"], found["images"][0]["unknown"], "than v1.34.4" in found["error"]) == (3, "Failed", True, True)


@pytest.mark.parametrize("timeout", ["1s", pytest.param("4s", marks=pytest.mark.thorough)])
def test_a_repeated_upgrade_of_add_ons_leaves_kubernetes_alone(cli, mirror, monkeypatch, timeout):
    images, resolve = cli.environment.images, cli.environment.images.resolve

    async def with_recipes(name, ref, arch, *more, origin=None, **named):
        if ref.startswith("local-path:"):
            recipe = str(origin.recipe or 1)
            text = f"apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: a, namespace: default}}\ndata: {{recipe: '{recipe}'}}\n"
            images.add(add_on(ref, name, {"manifests/a.yaml": text}, arch, labels={builtin.RECIPE: recipe}))
        return await resolve(name, ref, arch, *more, origin=origin, **named)

    monkeypatch.setattr(images, "resolve", with_recipes)
    create(cli, "kubernetes:v1.34.3", "--with", "local-path")
    assert cli("upgrade", "--yes", "--timeout", timeout).code == 1
    mirror.add_kubernetes("v1.34.9")
    found = check(cli)[1]
    assert (found["result"], found["images"][1]["now"]["recipe"] in (1, None)) == ("Unfinished", True), found
    assert (cli("upgrade", "--yes").code, state(cli).version) == (0, "v1.34.3")
    assert check(cli)[1]["result"] == "Available"


def test_a_change_that_waits_hides_neither_a_patch_nor_the_end_of_life(cli, mirror):
    create(cli)
    done = cli("upgrade", "--check")
    assert (done.code, "warning: Kubernetes v1.34 reached its end of life" in done.out) == (0, True)
    code, found = check(cli, "--to", "v1.33")
    assert (code, found["result"], "is older than v1.34.3" in found["error"]) == (2, "Failed", True)
    document = manifest(cli)
    document["spec"].update(rollout={"approval": "Manual"}, kubeadm={"kubelet": {"maxPods": 200}})
    assert "AwaitingApproval" in apply(cli, document).err
    mirror.add_kubernetes("v1.34.9")
    code, found = check(cli)
    assert (code, found["result"], found["images"][0]["afterwards"]["ref"]) == (4, "Unfinished", "kubernetes:v1.34.9")
    assert ("approve it" in found["unfinished"], len(found["warnings"])) == (True, 1), found
    assert "afterwards v1.34.9" in cli("upgrade", "--check").out
    mirror.files[MARKER] = None
    found = check(cli)[1]
    assert (found["result"], found["images"][0]["unknown"]) == ("Unfinished", True)


@pytest.mark.parametrize(
    ("typo", "to"), [("kubernetes:v1.33.4", "v1.34.3"), pytest.param("kubernetes:v1.43.3", "v1.34.9", marks=pytest.mark.thorough)]
)
@pytest.mark.sampled
def test_to_replaces_a_reference_that_was_refused(cli, mirror, typo, to):
    create(cli)
    mirror.add_kubernetes("v1.34.9")
    assert set_root(cli, ref=typo).code == 3
    assert "--to can name another version" in check(cli)[1]["unfinished"]
    done = cli("upgrade", "--to", to, "--yes")
    assert (done.code, f"This replaces {typo}" in done.out, stored(cli), state(cli).version) == (0, True, f"kubernetes:{to}", to), done


@pytest.mark.thorough
def test_a_rollback_is_unfinished_until_its_restore_has_ended(cli, mirror):
    create(cli)
    mirror.add_kubernetes("v1.35.2")
    assert cli("upgrade", "--to", "v1.35", "--yes").code == 0
    assert "AwaitingRestore" in set_root(cli, ref="kubernetes:v1.34.3").err
    found = check(cli)[1]
    assert (found["result"], "sealcluster restore" in found["unfinished"]) == ("Unfinished", True), found


def test_no_version_is_stored_during_a_restore(cli, mirror):
    create(cli, "kubernetes:v1.34.3", "--nodes", "10.0.0.12")
    name = json.loads(cli("snapshots", "--take", "-o", "json").out)["snapshots"][0]["name"]
    for seconds in (6, 9, 12, 15, 20, 30):
        cli("restore", "default", "--snapshot", name, "--yes", "--timeout", f"{seconds}s")
        if state(cli).restore.running:
            break
    mirror.add_kubernetes("v1.35.2")
    done = cli("upgrade", "--to", "v1.35", "--yes", "-o", "json")
    assert (done.code, "etcd is being restored" in json.loads(done.out)["error"], stored(cli)) == (2, True, "kubernetes:v1.34.3")


@pytest.mark.thorough
def test_the_printed_way_back_needs_no_source(cli, mirror):
    cli.environment.images.recipe = 1
    create(cli)
    assert set_root(cli, recipe=1).code == 0
    cli.environment.images.recipe = RECIPE
    mirror.add_kubernetes("v1.34.9")
    done = cli("upgrade", "--yes")
    assert (done.code, "set ref: kubernetes:v1.34.3 and recipe: 1 for kubernetes" in done.err) == (0, True)
    cli.environment.images.offline = True
    cli.environment.images.empty_store()
    assert "AwaitingRestore" in set_root(cli, ref="kubernetes:v1.34.3", recipe=1).err


def test_the_plan_shows_a_dead_host_before_the_question(cli, mirror):
    worker = cli.machines("a", "b")["b"]
    assert run(cli, "kubernetes:v1.34.3", "--nodes", "10.0.0.12").code == 0
    cli.environment.power_off(worker)
    mirror.add_kubernetes("v1.34.9")
    done = cli("upgrade", stdin="n\n")
    assert "HostUnreachable" in done.out, done.out
    assert (done.code, stored(cli)) == (2, "kubernetes:v1.34.3")


@pytest.mark.sampled
def test_add_ons_come_from_the_bundle_as_kubernetes_does(cli, mirror):
    policies = "kube-network-policies"
    mirror.add_container(f"registry.k8s.io/networking/{policies}:v1.1.4")
    older, file = bundle(cli, "kubernetes:v1.34.3", f"{policies}:v1.1.1"), cli.folder / "shop.yaml"
    for images in ([], ["kubernetes:v1.34.3"]):
        file.write_text(cli("gen", *images, *HOST, "--with", policies, "--mirror", older).out)
        assert refs(file.read_text())[-1] == f"{policies}:v1.1.1"
    assert cli("upgrade", "-f", str(file), "--mirror", bundle(cli, "kubernetes:v1.34.3", f"{policies}:v1.1.4")).code == 0
    assert refs(file.read_text())[-1] == f"{policies}:v1.1.4"
