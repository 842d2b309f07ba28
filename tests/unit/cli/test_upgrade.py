"""`run` and `gen` without a full version, and `upgrade`. The look-up is real, at a mirror on loopback; the hosts are simulated."""

import json
import shutil

import pytest
import yaml

from sealcluster.cli.input import own_operator
from sealcluster.core.images.builtin import DEFAULT_NETWORK, newest_release
from sealcluster.core.state import StateRecord
from sealcluster.images.builtin.recipe import revisions
from sealcluster.kube.client import KubeClient
from sealcluster.kube.resources import SEALCLUSTERS
from sealcluster.rules.versions import releases
from simulator.model import images as model_images
from simulator.model.images import CNI, HELLO, NEWER, ROOTFS

from .own_cluster import OwnCluster
from .test_image import upstream  # noqa: F401 - pytest finds the fixture here
from .test_managers import MANAGERS, Managed
from .test_pivot import is_ready, operate

pytestmark = pytest.mark.scenarios

MARKER = "dl.k8s.io/release/stable-1.34.txt"
RECIPE = revisions()[-1]
TESTED = releases.tested_series()[0]
HOST = ("--masters", "10.0.0.11")
MANIFEST = """\
# The cluster of the shop.
apiVersion: sealcluster.io/v1alpha1
kind: SealCluster
spec:
  hosts: [{name: m1, address: 10.0.0.11, roles: [control-plane]}]
  images:
  -   ref: 'kubernetes:v1.34.1'   # was kubernetes:v1.34.1 since May
      name: kubernetes
      recipe: 2

  - {name: metrics, ref: "metrics-server:v0.7.2"}  # für kubectl top
  - {name: lb, ref: "metallb:v0.16.0", mode: InstallOnce, values: {addresses: [10.0.0.240/29]}}
  ssh: {credentialsSecretRef: {name: login}}
metadata: {name: shop}
"""


@pytest.fixture
def mirror(upstream, cli, monkeypatch):  # noqa: F811 - the fixture
    monkeypatch.setenv("SEALCLUSTER_MIRROR", upstream.url)
    upstream.add_container(f"registry.k8s.io/metrics-server/{newest_release('metrics-server')}")
    cli.environment.images.recipe = RECIPE
    return upstream


def refs(text):
    return [image["ref"] for image in yaml.safe_load(text)["spec"]["images"]]


def stored(cli):
    return refs((cli.state / "default/cluster.yaml").read_text())[0]


def state(cli):
    return StateRecord.loads((cli.state / "default/state.json").read_text())


def run(cli, root, *more):
    return cli("run", root, CNI, *HOST, "--password-file", str(cli.password), *more)


def create(cli, root="kubernetes:v1.34.3", *more):
    cli.machines("a", "b")
    done = run(cli, root, *more)
    assert done.code == 0, done.err


def check(cli, *more):
    done = cli("upgrade", "--check", "-o", "json", *more)
    return done.code, json.loads(done.out)


def bundle(cli, *images):
    file = cli.folder / "site.tar"
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(cli, "environment", None)  # the command needs a real event loop
        assert cli("image", "bundle", *images, "--file", str(file)).code == 0
    return str(file)


# --- run and gen -------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("images", [[], ["kubernetes"], ["kubernetes:v1.34"], ["kubernetes:1.34"], ["local-path:v0.0.37"]])
def test_gen_writes_the_full_version_and_names_its_source(cli, mirror, images):
    done = cli("gen", *images, *HOST)
    assert refs(done.out)[:2] == ["kubernetes:v1.34.3", DEFAULT_NETWORK]
    assert f"according to the mirror {mirror.address}" in done.err


def test_a_new_cluster_gets_the_newest_tested_minor_version_that_its_add_ons_support(cli, mirror):
    untested = int(TESTED.split(".")[1]) + 1
    for version in ("v1.36.5", f"{TESTED}.2", f"v1.{untested}.0"):
        mirror.add_kubernetes(version)
    assert refs(cli("gen", *HOST, "--with", "standard").out)[0] == f"kubernetes:{TESTED}.2"
    done = cli("gen", *HOST, "--network", "cilium")
    assert (refs(done.out)[0], "that cilium supports" in done.err) == ("kubernetes:v1.36.5", True)
    assert refs(cli("gen", f"kubernetes:v1.{untested}", *HOST).out)[0] == f"kubernetes:v1.{untested}.0"


@pytest.mark.parametrize("image", ["kubernetes", "kubernetes:v1.34"])
@pytest.mark.parametrize(
    ("marker", "says"), [(None, "there is no"), (b"<html>", "does not name a release"), (b"v1.26.3", "does not name a release")]
)
def test_run_stores_nothing_without_a_usable_marker(cli, mirror, image, marker, says):
    mirror.files[MARKER] = marker
    done = run(cli, image)
    assert (done.code, says in done.err, (cli.state / "default").exists()) == (3, True, False), done.err


def test_a_repeated_run_keeps_its_version_although_the_marker_has_changed(cli, mirror):
    cli.machines("a")
    cli.environment.interrupt_after = 20.0
    assert run(cli, "kubernetes:v1.34").code == 130
    mirror.add_kubernetes("v1.34.9")
    mirror.requests.clear()
    assert (run(cli, "kubernetes:v1.34").code, state(cli).version) == (0, "v1.34.3")
    assert "nothing to do" in run(cli, "kubernetes").err
    assert (stored(cli), sum(mirror.requests.values())) == ("kubernetes:v1.34.3", 0)
    done = run(cli, "kubernetes:v1.33")
    assert (done.code, "v1.33 is older than v1.34.3" in done.err) == (2, True)


def test_a_corrected_run_without_images_forgets_the_address_and_keeps_version_and_mirror(cli, mirror, monkeypatch):
    monkeypatch.setenv("SEALCLUSTER_MIRROR", "none")
    first = cli("run", "--masters", "10.0.0.99", "--password-file", str(cli.password), "--mirror", mirror.url, "--timeout", "1m")
    assert first.code != 0
    mirror.add_kubernetes("v1.35.2")
    spec = yaml.safe_load(cli("gen", *HOST).out)["spec"]
    assert (spec["images"][0]["ref"], [host["address"] for host in spec["hosts"]]) == ("kubernetes:v1.34.3", ["10.0.0.11"])
    cli("run", *HOST, "--timeout", "1m")
    assert cli.environment.settings[-1].mirror == (mirror.url,)


def test_a_forgotten_name_makes_no_second_cluster(cli, mirror):
    create(cli, "kubernetes:v1.34.3", "--name", "one")
    done = cli("run", "--masters", "10.0.0.12")
    assert (done.code, "to add hosts to one, pass --name" in done.err) == (2, True)
    assert refs(cli("gen", "--masters", "10.0.0.12", "--name", "two").out)[0] == "kubernetes:v1.34.3"


def test_run_replaces_the_version_of_a_manifest_that_has_reached_no_host(cli, mirror):
    cli.machines("a")
    manifest = cli("gen", "kubernetes:v1.35.2", CNI, *HOST).out
    cli.environment.images.offline = True
    assert cli("apply", "-f", "-", "--password-file", str(cli.password), "--timeout", "1m", stdin=manifest).code != 0
    cli.environment.images.offline = False
    assert (cli("run", "kubernetes:v1.34").code, state(cli).version) == (0, "v1.34.3")


@pytest.mark.sampled
def test_gen_refuses_a_mirror_that_it_would_not_ask(cli):
    done = cli("gen", ROOTFS, *HOST, "--mirror", "none")
    assert (done.code, "no version is looked up" in done.err) == (2, True)
    done = cli("gen", *HOST, "--mirror", "none")
    assert (done.code, "no source is asked" in done.err) == (3, True)


# --- upgrade -----------------------------------------------------------------------------------------------------------


def test_a_newer_marker_is_shown_with_the_plan_and_applied_only_after_a_yes(cli, mirror):
    create(cli)
    assert check(cli)[1]["result"] == "NothingNewer"
    mirror.add_kubernetes("v1.34.9")
    code, found = check(cli)
    assert (code, found["result"], found["images"][0]["next"]) == (4, "Available", {"ref": "kubernetes:v1.34.9", "recipe": RECIPE})
    for answer in ("n\n", ""):
        done = cli("upgrade", stdin=answer)
        assert (done.code, stored(cli)) == (2, "kubernetes:v1.34.3")
    assert done.out.splitlines()[1].split() == f"kubernetes v1.34.3, recipe {RECIPE} v1.34.9, recipe {RECIPE}".split()
    assert ("default-m1" in done.out, f"--to {TESTED}" in done.out) == (True, True), done.out
    assert (cli("upgrade", stdin="y\n").code, state(cli).version) == (0, "v1.34.9")
    assert "nothing to do" in cli("plan").out


def test_an_older_a_missing_and_a_malformed_marker_change_nothing(cli, mirror):
    create(cli)
    for marker, code, result, says in (
        (b"v1.34.1\n", 0, "NothingNewer", "names only the older v1.34.1"),
        (None, 3, "Failed", f"no release of it according to the mirror {mirror.address}"),
        (b"<html>v1.34.9</html>", 3, "Failed", "does not name a release"),
        (b"v1.35.2", 3, "Failed", "does not name a release"),
        (b"v1.34.8", 3, "Failed", "v1.34.8 cannot be downloaded"),
    ):
        mirror.files[MARKER] = marker
        done, (checked, found) = cli("upgrade", "--yes"), check(cli)
        assert (done.code, checked, found["result"], says in done.out + done.err) == (code, code, result, True), done
        assert ("nothing to upgrade" in done.err, stored(cli)) == (code == 0, "kubernetes:v1.34.3")


def test_the_files_of_every_architecture_of_the_cluster_must_exist(cli, mirror):
    create(cli)
    mirror.add_kubernetes("v1.34.9")
    del mirror.files["dl.k8s.io/release/v1.34.9/bin/linux/arm64/kubelet"]
    del mirror.tagged["registry.k8s.io/etcd"]["3.5.27-0"]  # an image is built without it
    assert check(cli)[0] == 4
    del mirror.files["dl.k8s.io/release/v1.34.9/bin/linux/amd64/kubelet"]
    code, found = check(cli)
    assert (code, "amd64/kubelet" in found["images"][0]["note"]) == (3, True)


@pytest.mark.parametrize("progress", ["the first step", pytest.param("the control plane", marks=pytest.mark.thorough)])
def test_an_interrupted_upgrade_is_finished_although_the_marker_has_changed(cli, mirror, progress):
    create(cli, "kubernetes:v1.34.3", "--nodes", "10.0.0.12")
    mirror.add_kubernetes("v1.34.5")
    assert cli("upgrade", "--yes", "--timeout", "1s").code == 1
    mirror.add_kubernetes("v1.34.9")
    while progress == "the control plane" and state(cli).version != "v1.34.5":
        assert cli("upgrade", "--yes", "--timeout", "20s").code == 1
    code, found = check(cli)
    assert (code, found["result"]) == (4, "Unfinished")
    assert "finish that first" in cli("upgrade", "--to", "v1.35").err
    assert (cli("upgrade", "--yes").code, state(cli).version, stored(cli)) == (0, "v1.34.5", "kubernetes:v1.34.5")
    assert check(cli)[1]["images"][0]["next"]["ref"] == "kubernetes:v1.34.9"


def test_to_leads_to_another_minor_version_and_never_back(cli, mirror):
    create(cli)
    for to, code, says in (
        ("v1.33", 2, "v1.33 is older than v1.34.3"),
        ("1.34.2", 2, "v1.34.2 is older"),
        ("latest", 2, "is no version of Kubernetes"),
        ("v1.35", 3, "there is no release of it"),
        ("v1.35.2", 3, "v1.35.2 cannot be downloaded"),
    ):
        done = cli("upgrade", "--to", to, "--yes")
        assert (done.code, says in done.err, stored(cli)) == (code, True, "kubernetes:v1.34.3"), done.err
    mirror.add_kubernetes("v1.35.2")
    done = cli("upgrade", "--to", "1.35", "--yes", "-o", "json")
    assert (done.code, state(cli).version, bool(json.loads(done.out)["plan"]["steps"])) == (0, "v1.35.2", True)


def test_a_newer_recipe_alone_is_an_upgrade(cli, mirror):
    cli.environment.images.recipe = 1
    create(cli)
    assert (cli("upgrade", "--yes").code, state(cli).images["kubernetes"].recipe) == (0, RECIPE)
    assert check(cli)[0] == 0


def test_a_bundle_is_the_only_source_and_is_named(cli, mirror):
    mirror.add_kubernetes("v1.35.2")
    file = bundle(cli, "kubernetes:v1.35.2", "--network", "none")
    create(cli)
    mirror.requests.clear()
    assert refs(cli("gen", *HOST, "--name", "two", "--mirror", file).out)[0] == "kubernetes:v1.35.2"
    code, found = check(cli, "--mirror", file)
    assert (code, found["images"][0]["note"]) == (0, f"the bundle {file} has no v1.34")
    assert (cli("upgrade", "--to", "v1.35", "--yes", "--mirror", file).code, state(cli).version) == (0, "v1.35.2")
    assert sum(mirror.requests.values()) == 0


def test_a_registry_that_does_not_answer_is_not_up_to_date(cli, mirror):
    create(cli, ROOTFS)
    assert check(cli)[0] == 0
    cli.environment.images.offline = True
    code, found = check(cli)
    assert (code, found["result"], found["source"]) == (1, "Failed", "the registry registry.example")


@pytest.fixture
def managed(cli, mirror, request, monkeypatch):
    monkeypatch.setattr(own_operator, "_is_local", lambda host: False)  # the simulated operator reaches every source
    cluster = Managed(cli, request.param)
    cluster.create()
    yield cluster
    cluster.end()


@pytest.mark.thorough
@pytest.mark.parametrize("managed", MANAGERS, indirect=True)
def test_every_manager_upgrades(managed):
    done = managed("upgrade --to v1.35 --yes --timeout 2h")
    assert done.code == 0, done.err
    found = yaml.safe_load(managed("status -o yaml").out)
    assert (found["spec"]["images"][0]["ref"], found["status"]["version"]) == (NEWER, "v1.35.2")
    assert managed("upgrade --check").code == 0


@pytest.mark.thorough
def test_a_self_managed_cluster_is_made_and_upgraded_with_sources_that_have_only_the_new_images(cli, mirror):
    own, images = OwnCluster(cli), cli.environment.images
    cli.machines("a")
    manifest = cli("gen", "kubernetes:v1.35.2", CNI, HELLO, *HOST, "--self-managed").out
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(model_images, "is_built_in", lambda ref: False)  # so the source lacks that release
        done = cli("apply", "-f", "-", "--password-file", str(cli.password), stdin=manifest)
    assert (done.code, "no such image" in done.err) == (3, True), done.err
    assert "manages itself" in cli("run", "kubernetes:v1.34").err
    mirror.add_kubernetes("v1.35.2")
    images.images.clear()
    images.empty_store()
    done = cli("upgrade", "--to", "v1.35", "--yes")
    assert (done.code, "Kubernetes v1.35.2" in done.err) == (0, True), done
    own.end()


@pytest.mark.parametrize("managed", ["outside"], indirect=True)
def test_a_cluster_from_git_is_changed_only_in_its_file(managed):
    objects = managed.environment.kube.store.objects
    (key,) = (key for key, found in objects.items() if found["kind"] == "SealCluster")
    objects[key]["metadata"]["managedFields"] = [{"manager": "argocd-controller"}]  # Argo CD 2 leaves no other mark of its own
    done = managed("upgrade --to v1.35 --yes")
    assert (done.code, "Argo CD writes this SealCluster" in done.err) == (2, True)
    del objects[key]["metadata"]["managedFields"]
    managed.patch({"metadata": {"labels": {"kustomize.toolkit.fluxcd.io/name": "clusters"}}})
    done = managed("upgrade --to v1.35 --yes")
    assert (done.code, "Flux writes this SealCluster" in done.err) == (2, True)
    managed.write_manifest("git.yaml", lambda spec: None)
    assert managed("upgrade --to v1.35 -f {folder}/git.yaml").code == 0
    assert refs((managed.cli.folder / "git.yaml").read_text())[0] == NEWER
    body = managed.environment.run(KubeClient(managed.environment.kube).find(SEALCLUSTERS, "default", "clusters"))
    assert body["spec"]["images"][0]["ref"] == ROOTFS


# --- upgrade -f --------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(("end", "encoding"), [("\n", "utf-8"), ("\r\n", "utf-8-sig"), ("\r\n", "utf-16"), ("\r", "utf-8")])
def test_a_file_keeps_its_comments_order_line_ends_and_mode(cli, mirror, end, encoding):
    file, link = cli.folder / "shop.yaml", cli.folder / "link.yaml"
    file.write_bytes(MANIFEST.replace("\n", end).encode(encoding))
    file.chmod(0o640)
    link.symlink_to(file)
    before = file.read_bytes()
    assert (cli("upgrade", "-f", str(link), "--check").code, file.read_bytes()) == (4, before)
    done = cli("upgrade", "-f", str(link))
    assert (done.code, "its mode is InstallOnce" in done.out) == (0, True), done.err
    wanted = MANIFEST.replace("v1.34.1'", "v1.34.3'").replace("recipe: 2", f"recipe: {RECIPE}")
    wanted = wanted.replace("metrics-server:v0.7.2", newest_release("metrics-server"))
    assert file.read_bytes() == wanted.replace("\n", end).encode(encoding)
    assert (link.is_symlink(), file.stat().st_mode & 0o777, cli.environment.opened) == (True, 0o640, 0)
    assert "nothing to upgrade" in cli("upgrade", "-f", str(link)).err


def repository(cli, **files):
    for name, text in files.items():
        (cli.folder / "git").mkdir(exist_ok=True)
        (cli.folder / f"git/{name}.yaml").write_text(text)
    return cli.folder / "git"


def test_every_cluster_of_a_directory_is_upgraded_and_other_kinds_stay(cli, mirror):
    other = "kind: ExternalSecret\nspec: {images: [{ref: 'kubernetes:v1.34.1'}]}\n---\n"
    first, second, third = (MANIFEST.replace("name: shop", f"name: {name}") for name in "abc")
    git = repository(cli, two=f"{other}{first}---\n{second}", one=third, values="replicas: 2")
    code, found = check(cli, "-f", str(git))
    assert (code, [(each["cluster"], each["result"]) for each in found["clusters"]]) == (4, [(name, "Available") for name in "cab"])
    assert cli("upgrade", "-f", str(git)).code == 0
    upgraded = [refs(text)[0] for text in (git / "two.yaml").read_text().split("---")]
    assert upgraded == ["kubernetes:v1.34.1", "kubernetes:v1.34.3", "kubernetes:v1.34.3"]
    assert check(cli, "-f", str(git / "one.yaml"), "-f", str(git / "two.yaml"))[0] == 0


@pytest.mark.sampled
def test_an_invalid_cluster_stops_all_changes_and_a_failed_look_up_only_its_own(cli, mirror):
    unknown = MANIFEST.replace("name: shop", "name: next").replace("v1.34.1", "v1.99.0")
    git = repository(cli, a=unknown + "typo: 1", b=MANIFEST)
    assert (cli("upgrade", "-f", str(git)).code, (git / "b.yaml").read_text()) == (2, MANIFEST)
    repository(cli, a=unknown)
    done = cli("upgrade", "-f", str(git))
    assert (done.code, refs((git / "b.yaml").read_text())[0]) == (3, "kubernetes:v1.34.3")
    assert "a.yaml: next: looking up Kubernetes v1.99" in done.err


@pytest.mark.sampled
def test_patches_and_templates_stay_and_the_command_says_what_to_do(cli, mirror):
    template = "kind: SealCluster\nspec: {{ .Values.spec }}"
    git = repository(cli, base=MANIFEST, patch=MANIFEST, kustomization="patches: [{path: patch.yaml}]", template=template)
    done = cli("upgrade", "-f", str(git))
    assert (done.code, refs((git / "base.yaml").read_text())[0], (git / "patch.yaml").read_text()) == (0, "kubernetes:v1.34.3", MANIFEST)
    assert f"kubectl kustomize {git} | sealcluster upgrade --check -f -" in done.err
    assert "helm template CHART | sealcluster upgrade --check -f -" in done.err


def test_a_file_that_lags_behind_its_cluster_gets_no_less_than_that_runs(cli, mirror):
    file = cli.folder / "old.yaml"
    file.write_text(cli("gen", "kubernetes:v1.33.4", CNI, *HOST).out)
    create(cli, "kubernetes:v1.34.7")
    assert (cli("upgrade", "-f", str(file)).code, refs(file.read_text())[0]) == (0, "kubernetes:v1.34.7")
    shutil.rmtree(cli.state)
    assert (cli("upgrade", "-f", str(file)).code, refs(file.read_text())[0]) == (0, "kubernetes:v1.34.7")


@pytest.mark.sampled
def test_an_add_on_that_holds_back_the_minor_version_is_named(cli, mirror):
    mirror.add_kubernetes("v1.37.2")
    file = cli.folder / "shop.yaml"
    file.write_text(before := cli("gen", "kubernetes:v1.34.3", *HOST, "--network", "cilium").out)
    found = check(cli, "-f", str(file))[1]
    assert (found["nextMinor"], found["heldBackBy"]) == ("v1.36", [newest_release("cilium")])
    done = cli("upgrade", "-f", str(file), "--to", "v1.37")
    assert (done.code, "v1.37 is not supported by cilium:" in done.err, file.read_text()) == (3, True, before)


@pytest.mark.sampled
def test_an_upgrade_is_refused_if_an_older_crd_drops_its_recipe(cli, mirror):
    cli.environment.images.recipe = RECIPE - 1
    create(cli)
    store = cli.environment.kube.store
    del store.kinds["sealclusters"].schema["properties"]["spec"]["properties"]["images"]["items"]["properties"]["recipe"]
    assert cli("pivot", "default", "-n", "clusters").code == 0
    operate(cli, is_ready)
    cli.environment.images.recipe, version = RECIPE, store.version
    mirror.add_kubernetes("v1.34.3")
    done = cli("upgrade", "default", "-n", "clusters", "--yes")
    assert (done.code, "would drop spec.images[0].recipe" in done.err, store.version) == (2, True, version), done.err


@pytest.mark.sampled
def test_the_plan_of_an_outdated_manifest_warns_that_a_patch_of_runc_is_lost(cli):
    create(cli)
    outdated = (cli.state / "default/cluster.yaml").read_text()
    patched = yaml.safe_load(outdated)
    patched["spec"]["images"][0]["minimumVersions"] = {"runc": "1.5.4"}
    assert cli("apply", "-f", "-", stdin=yaml.safe_dump(patched)).code == 0
    assert "replaces runc 1.5.4 with an older release" in cli("plan", "-f", "-", stdin=outdated).out
    cli.environment.model.network.cut.add("a")
    assert "runc 1.5.4: 0/1" in cli("status").out
    cli.environment.model.network.cut.clear()
    assert "older release" in cli("apply", "-f", "-", stdin=outdated).err
    assert "older release" not in cli("status").out
