"""`sealcluster image`, against a mirror and a registry on loopback."""

import asyncio
import gzip
import io
import json
import subprocess
import sys
import tarfile
import threading
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
import yaml
from typer.testing import CliRunner

from labkit.manifests import manifest
from sealcluster.api import ClusterImage
from sealcluster.api.built_in import own_version
from sealcluster.cli.main import app
from sealcluster.core.digest import digest
from sealcluster.core.images.builtin import packing_warnings
from sealcluster.core.images.image_records import provisional_digest, recorded, request_for, scan_to_record
from sealcluster.core.ports import PullAuth
from sealcluster.core.state import StateRecord
from sealcluster.images.errors import ImageNotFound
from sealcluster.images.mirror import Mirror
from sealcluster.images.service import ImageService
from sealcluster.images.settings import ImageSettings
from sealcluster.render.kubeadm.inputs import NEWEST_MINOR
from unit.images.builders import files, rootfs, sha
from unit.images.fake_helm import FakeHelm
from unit.images.upstream import ADD_ON_CONTAINERS, ARCHITECTURES, DOCUMENTS, METALLB_MANIFEST, WHEELS, Upstream

KUBERNETES, FLANNEL = "kubernetes:v1.34.3", "flannel:v0.28.11"
DEPLOYMENT = """apiVersion: apps/v1
kind: Deployment
spec:
  template:
    spec:
      containers: [{{name: a, image: "{}"}}]
"""
HELM = f"""#!/bin/sh
[ "$*" = "template web charts/web --namespace web --values charts/web.values.yaml --kube-version v1.37.0 --skip-tests" ] || {{ echo "Error: $*" >&2; exit 1; }}
echo '{DEPLOYMENT.format("quay.io/acme/web:2")}'
"""


@pytest.fixture
def upstream(monkeypatch: pytest.MonkeyPatch, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Upstream]:
    """In a thread, because each command runs an event loop of its own."""
    loop, server = asyncio.new_event_loop(), Upstream()
    loop.run_until_complete(server.__aenter__())
    thread = threading.Thread(target=loop.run_forever)
    thread.start()
    server.add_kubernetes("v1.34.3")
    server.add_flannel()
    server.add_add_ons(monkeypatch)
    server.add_operator(monkeypatch, tmp_path_factory.mktemp("lock"))
    yield server
    asyncio.run_coroutine_threadsafe(server.__aexit__(), loop).result()
    loop.call_soon_threadsafe(loop.stop)
    thread.join()
    loop.close()


@pytest.fixture
def image(upstream: Upstream, tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """Runs a subcommand, checks its exit code, and returns its JSON or, after a failure, all that it printed."""
    monkeypatch.chdir(tmp_path)

    def run(*words: str, code: int = 0, state: str = "state", text: bool = False):
        env = {
            "SEALCLUSTER_STATE": state,
            "SEALCLUSTER_MIRROR": upstream.url,
            "HOME": str(tmp_path),
            "PATH": str(tmp_path / "programs"),
            "XDG_RUNTIME_DIR": str(tmp_path),
            **dict.fromkeys(("REGISTRY_AUTH_FILE", "DOCKER_CONFIG", "XDG_CONFIG_HOME")),
        }
        plain = text or code
        result = CliRunner().invoke(
            app, ["image", *words, "--insecure-registry", upstream.address, *([] if plain else ["-ojson"])], env=env
        )
        assert result.exit_code == code, result.output
        return result.output if plain else json.loads(result.stdout)

    return run


def directory(content: dict[str, str | bytes]) -> str:
    for path, data in content.items():
        Path("app", path).parent.mkdir(parents=True, exist_ok=True)
        Path("app", path).write_bytes(data if isinstance(data, bytes) else data.encode())
    return "app"


def digests(result) -> dict[tuple[str, str], str]:
    return {(entry["name"], entry["arch"]): entry["digest"] for entry in result["images"]}


def test_build_writes_the_same_archive_everywhere_and_only_once(image) -> None:
    first = image("build", KUBERNETES)
    file = Path(first["file"])
    written = file.stat().st_ino
    assert image("build", KUBERNETES) == first
    assert (file.name, file.stat().st_ino) == ("kubernetes-v1.34.3.tar", written)
    image("build", KUBERNETES, "--file", "other.tar", state="other")
    assert Path("other.tar").read_bytes() == file.read_bytes()
    [shown] = image("inspect", file.name, state="third")["images"]
    assert (shown["digest"], shown["recipe"] > 0) == (first["images"][0]["digest"], True)
    assert "dl.k8s.io/release/v1.34.3/bin/linux/amd64/kubelet" in image("inspect", KUBERNETES, text=True)


def test_damage_in_the_store_never_gets_into_an_archive(image) -> None:
    manifest = image("build", KUBERNETES, "--file", "good.tar")["images"][0]["digest"]
    blobs = Path("state/.store/blobs")
    layer = json.loads((blobs / manifest.removeprefix("sha256:")).read_text())["layers"][0]
    (blobs / layer["digest"].removeprefix("sha256:")).write_bytes(bytes(layer["size"]))
    assert "damaged content was removed" in image("build", KUBERNETES, "--file", "again.tar", code=3)
    assert [path.name for path in Path().glob("*again*")] == []
    image("build", KUBERNETES, "--file", "again.tar")
    assert Path("again.tar").read_bytes() == Path("good.tar").read_bytes()


def test_a_directory_brings_the_images_of_manifests_templates_charts_and_lists(image, upstream: Upstream) -> None:
    for ref in ("docker.io/library/nginx:1", "quay.io/acme/web:2", "ghcr.io/acme/worker:3", "ghcr.io/acme/started-later:4"):
        upstream.add_container(ref)
    for arch in ARCHITECTURES:
        for system in ("linux", "darwin"):
            helm = gzip.compress(files({f"{system}-{arch}/helm": HELM}))
            upstream.add_file(f"get.helm.sh/helm-v4.3.2-{system}-{arch}.tar.gz", helm, ".sha256sum")
    source = directory(
        {
            "image.yaml": 'env: {tag: "3"}\nimages: [ghcr.io/acme/started-later:4]\n',
            "manifests/a.yaml": "\ufeff" + DEPLOYMENT.format("nginx:1").replace("\n", "\r\n"),
            "manifests/b/c.yaml.tmpl": DEPLOYMENT.format("ghcr.io/acme/worker:{{ .tag }}"),
            "manifests/database.yaml": "kind: Database\nspec: {image: acme/database:5}\n",
            "charts/web/Chart.yaml": "name: web\n",
            "charts/web.values.yaml": "",
            ".git/config": "secret",
        }
    )
    assert "database.yaml names the image 'acme/database:5', which is not packed" in image("build", source, text=True)
    [shown] = image("inspect", "app.tar", state="other")["images"]
    assert shown["containerImages"] == ["acme/started-later:4", "acme/web:2", "acme/worker:3", "library/nginx:1"]
    assert shown["commands"] == [
        "helm upgrade --install web charts/web --namespace web --values charts/web.values.yaml --create-namespace",
        "kubectl apply --server-side --force-conflicts --recursive --filename manifests",
    ]
    assert b"secret" not in Path("app.tar").read_bytes()
    Path("app/charts/web.values.yaml").unlink()
    assert "rendering app/charts/web: Error: template web" in image("build", source, code=2)


def test_a_key_without_a_value_in_the_settings_is_named(image) -> None:
    assert "cmd in line 1 of" in image("build", directory({"manifests/a.yaml": "kind: Namespace", "image.yaml": "cmd:\n"}), text=True)


def test_an_image_that_is_pinned_by_digest_keeps_its_index(image, upstream: Upstream) -> None:
    index = upstream.add_container("quay.io/cilium/cilium:v1")
    image("build", directory({"manifests/a.yaml": DEPLOYMENT.format(f"quay.io/cilium/cilium:v1@{index}")}))
    with tarfile.open("app.tar") as archive:
        last = archive.extractfile(archive.getmembers()[-1])
        with tarfile.open(fileobj=last) as layer:
            names = layer.getnames()
    hexadecimal = index.removeprefix("sha256:")
    assert f"registry/docker/registry/v2/repositories/cilium/cilium/_manifests/revisions/sha256/{hexadecimal}/link" in names
    assert f"registry/docker/registry/v2/blobs/sha256/{hexadecimal[:2]}/{hexadecimal}/data" in names
    assert len([name for name in names if "/revisions/" in name and name.endswith("/link")]) == 2


@pytest.mark.parametrize(
    ("content", "code", "message"),
    [
        ({"README.md": ""}, 2, "nothing to install"),
        ({"manifests/a.yaml": "a: [\n"}, 2, "app/manifests/a.yaml: the manifest is not YAML in line 2"),
        ({"manifests/a.yaml": b"\xff\xfe"}, 2, "not UTF-8"),
        ({"manifests/a.yaml.tmpl": DEPLOYMENT.format("acme/a:{{ .unset }}")}, 2, "give its variables defaults in image.yaml"),
        ({"manifests/a.yaml.tmpl": "{{ if }}"}, 2, "rendering app/manifests/a.yaml.tmpl:1"),
        ({"manifests/a.yaml": DEPLOYMENT.format("acme/missing:1")}, 3, "docker.io/acme/missing:1"),
        ({"image.yaml": "image: [a]"}, 2, "unknown field 'image'"),
        ({"image.yaml": "env: {version: 1.10}"}, 2, "env.version must be text"),
        ({"image.yaml": "cmd: kubectl apply"}, 2, "cmd must be a list"),
        ({"image.yaml": "exclude: a/b"}, 2, "exclude must be a list"),
        ({"Kubefile": "FROM scratch"}, 2, "move its LABEL, ENV and CMD"),
        ({"image.yaml": "cmd: []\nimages: [docker.io/a/b:1, quay.io/a/b:1]"}, 3, "the cluster's registry knows both as a/b:1"),
    ],
)
def test_a_bad_directory_is_named_and_nothing_is_written(image, upstream: Upstream, content, code: int, message: str) -> None:
    upstream.add_container("docker.io/a/b:1")
    upstream.add_container("quay.io/a/b:1")
    assert message in image("build", directory(content), code=code)
    assert not Path("app.tar").exists()


def test_a_link_out_of_the_directory_is_refused(image, tmp_path: Path) -> None:
    directory({"image.yaml": "cmd: []"})
    (tmp_path / "key").write_text("secret")
    Path("app/key").symlink_to(tmp_path / "key")
    assert "app/key is not a regular file in it" in image("build", "app", code=2)


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (("build", "nowhere"), "there is no such directory"),
        (("build", KUBERNETES, "--file", "missing/k.tar"), "there is no directory missing"),
        (("build", KUBERNETES, "--mirror", "files.example"), "neither a URL nor an archive"),
        (("bundle", KUBERNETES, "--file", "site"), "end in .tar"),
        (("bundle", KUBERNETES, "--file", "s.tar", "--upgrade-from", "v1.35.0"), "is no version after v1.35.0"),
        (("bundle", KUBERNETES, "--file", "s.tar", "--upgrade-from", "v1.31.0"), "names no release of v1.32, v1.33"),
        (("bundle", KUBERNETES, "--file", "s.tar", "--with", "treafik"), "did you mean traefik?"),
        (("push", KUBERNETES, "kubernetes:v1"), "REGISTRY/REPOSITORY:TAG"),
        *(
            (("push-operator", text), "HOST[:PORT][/PATH]")
            for text in ("https://127.0.0.1:1", "myself", "127.0.0.1:1/operator:v1", "user:secret@127.0.0.1:1", "127.0.0.1:1//a")
        ),
        (("inspect", "missing.tar"), "there is no such file"),
        (("check", "registry.example/app:v1"), "not a built-in image"),
    ],
)
def test_bad_arguments_end_with_a_message_and_exit_code_2(image, words, message: str) -> None:
    assert message in image(*words, code=2)


def test_a_bundle_serves_a_creation_and_an_upgrade_without_any_source(image, upstream: Upstream, tmp_path: Path) -> None:
    for version in ("v1.35.2", "v1.36.1"):
        upstream.add_kubernetes(version)
    upstream.add_images("acme/tool", "v1", [rootfs(labels={})])
    tool = f"{upstream.address}/acme/tool:v1"
    image("build", directory({"image.yaml": "cmd: ['true']"}), "--tag", "registry.example/app:v1")
    bundled = digests(
        image("bundle", "kubernetes:v1.36.1", tool, "app.tar", "--network=flannel", "--upgrade-from=v1.33.4", "--file=site.tar")
    )
    assert [name for name, _ in bundled] == [
        "kubernetes:v1.36.1",
        FLANNEL,
        "kube-network-policies:v1.1.3",
        tool,
        "registry.example/app:v1",
        KUBERNETES,
        "kubernetes:v1.35.2",
    ]
    upstream.requests.clear()

    async def at_the_site() -> None:
        service = ImageService(ImageSettings(tmp_path / "site", archive_directory=tmp_path, mirror=Mirror.parse(["site.tar"])))
        try:
            for (ref, arch), digest in bundled.items():
                assert (await service.resolve("image", ref, arch, PullAuth())).digest == digest
            steps = {"v1.34": KUBERNETES, "v1.35": "kubernetes:v1.35.2", "v1.36": "kubernetes:v1.36.1"}
            assert await service.newest_patches("kubernetes:v1.36.1", PullAuth()) == steps
            by_file = await service.newest_patches("oci-archive:site.tar:kubernetes:v1.36.1", PullAuth())
            assert by_file == {minor: f"oci-archive:site.tar:{ref}" for minor, ref in steps.items()}
        finally:
            await service.close()

    asyncio.run(at_the_site())
    assert not upstream.requests
    lacking = image("inspect", KUBERNETES, "--arch=arm64", "--mirror=site.tar", code=3, state="other")
    assert "has no such image for arm64; it contains" in lacking


def test_push_keeps_the_digests_and_sends_each_blob_once(image, upstream: Upstream) -> None:
    built = digests(image("build", KUBERNETES, "--arch=amd64", "--arch=arm64", "--file=k.tar"))
    target = f"{upstream.address}/platform/kubernetes:v1.34.3"
    upstream.auth = "basic"
    assert "run `docker login` or `podman login`, or pass --auth-file" in image("push", "k.tar", target, code=3)
    Path(".docker").mkdir()
    Path(".docker/config.json").write_text(json.dumps({"auths": {upstream.address: {"username": "user", "password": "pa:ss"}}}))
    image("push", KUBERNETES, target)
    image("push", "k.tar", target, state="other")
    uploads = upstream.requests["upload"]
    image("push", "k.tar", target)
    assert upstream.requests["upload"] == uploads
    pulled = image("inspect", target, "--arch=amd64", "--arch=arm64", state="third")["images"]
    assert [entry["digest"] for entry in pulled] == list(built.values())


def test_push_operator_pushes_a_chart_that_names_the_image_also_from_a_bundle(image, upstream: Upstream) -> None:
    registry, version = f"{upstream.address}/platform", own_version()
    pushed = image("push-operator", f"oci://{registry}/")
    assert pushed["command"] == (
        f"helm install sealcluster oci://{registry}/charts/sealcluster --version {version}"
        " --namespace sealcluster-system --create-namespace --plain-http"
    )
    manifests = upstream.tagged["platform/sealcluster-operator"]
    index = json.loads(manifests[version][1])["manifests"]
    assert [entry["platform"]["architecture"] for entry in index] == list(ARCHITECTURES)
    assert {layer["mediaType"][-5:] for entry in index for layer in json.loads(manifests[entry["digest"]][1])["layers"]} == {"+gzip"}
    (layer,) = json.loads(upstream.tagged["platform/charts/sealcluster"][version][1])["layers"]
    with tarfile.open(fileobj=io.BytesIO(upstream.blobs[layer["digest"].removeprefix("sha256:")])) as chart:
        named = yaml.safe_load(chart.extractfile("sealcluster/values.yaml"))["image"]
    assert (named["tag"], named["digest"]) == ("", f"sha256:{sha(manifests[version][1])}")
    assert pushed["image"] == f"{named['repository']}:{version}@{named['digest']}"

    image("bundle", KUBERNETES, "--with=sealcluster", "--arch=amd64", "--arch=arm64", "--file=site.tar")
    upstream.files.clear()
    assert image("push-operator", registry, "--mirror=site.tar", state="site") == pushed


def test_check_covers_the_operator(image, upstream: Upstream) -> None:
    del upstream.files[WHEELS["arm64"][0]]
    assert [line.split()[1] for line in image("check", code=3).splitlines() if line.startswith("FAILED")] == [WHEELS["arm64"][0]]


def test_check_names_every_source_that_fails(image, upstream: Upstream) -> None:
    assert not any(entry["problem"] for entry in image("check")["sources"])
    del upstream.files["get.helm.sh/helm-v4.3.2-linux-arm64.tar.gz"], upstream.tagged["registry.k8s.io/pause"]
    failed = [line.split(maxsplit=1)[1] for line in image("check", code=3).splitlines() if line.startswith("FAILED")]
    assert failed == ["get.helm.sh/helm-v4.3.2-linux-arm64.tar.gz", *(f"registry.k8s.io/pause:3.10.1 ({arch})" for arch in ARCHITECTURES)]


def test_check_tries_the_version_that_run_would_install(image, upstream: Upstream) -> None:
    tested, untested = f"v1.{NEWEST_MINOR}.4", f"v1.{NEWEST_MINOR + 1}.0"
    upstream.add_kubernetes(tested)
    upstream.add_kubernetes(untested)
    upstream.add_container("registry.k8s.io/etcd:3.6.11-0")
    kubelet = f"dl.k8s.io/release/{tested}/bin/linux/amd64/kubelet"
    del upstream.files[kubelet]
    said = image("check", "--arch=amd64", code=3)
    assert [line.split()[1] for line in said.splitlines() if line.startswith("FAILED")] == [kubelet]
    assert untested not in said
    assert "release/v1.34.3/" in said, "Cilium does not support the newest tested version"


def test_check_goes_on_if_no_version_of_kubernetes_is_found(image, upstream: Upstream) -> None:
    del upstream.files["dl.k8s.io/release/stable-1.34.txt"]
    said = image("check", code=3)
    assert [line.split()[1] for line in said.splitlines() if line.startswith("FAILED")] == ["dl.k8s.io/release"]
    assert METALLB_MANIFEST in said


def test_check_covers_the_add_ons(image, upstream: Upstream) -> None:
    containers = {f"{ref} ({arch})" for refs in ADD_ON_CONTAINERS.values() for ref in refs for arch in ARCHITECTURES}
    assert {entry["source"] for entry in image("check")["sources"]} >= {*containers, *DOCUMENTS}
    upstream.files[METALLB_MANIFEST] = b"<html>Sign in</html>"
    failed = [line.split(maxsplit=1)[1] for line in image("check", "metallb:v0.16.2", code=3).splitlines() if line.startswith("FAILED")]
    assert failed == [METALLB_MANIFEST]


def test_a_bundle_with_add_ons_serves_them_without_any_source(image, upstream: Upstream) -> None:
    bundled = digests(
        image("bundle", KUBERNETES, "cilium:v1.20.5", "--network=flannel", "--with=standard,metallb", "--with=traefik", "--file=site.tar")
    )
    assert sorted(name for name, _ in bundled) == sorted([KUBERNETES, FLANNEL, *ADD_ON_CONTAINERS])
    upstream.requests.clear()
    for ref in ADD_ON_CONTAINERS:
        [shown] = image("inspect", ref, "--mirror=site.tar", state="site")["images"]
        assert shown["digest"] == bundled[ref, "amd64"]
    assert not upstream.requests


@pytest.mark.thorough
def test_a_second_build_loads_neither_the_engine_nor_the_models_nor_the_http_library(image, upstream: Upstream) -> None:
    first = image("build", KUBERNETES)
    report = "import atexit, sys; atexit.register(lambda: print(*sys.modules, file=sys.stderr))"
    program = [sys.executable, "-c", f"{report}; from sealcluster.cli.start import main; main()"]
    words = ["image", "build", KUBERNETES, "--state=state", f"--mirror={upstream.url}", "-ojson"]
    done = subprocess.run([*program, *words], capture_output=True, text=True, check=True)
    assert json.loads(done.stdout) == first
    assert not {"aiohttp", "sealcluster.api.spec", "sealcluster.engine"} & set(done.stderr.split())


CHART = "chart:https://charts.example/web:1.0.0"
SHOP = {"name": "shop", "ref": CHART, "values": {"image": "quay.io/acme/web:3", "args": ["--image=acme/solver:1"]}}
BLOG = {"name": "blog", "ref": CHART, "valuesFrom": [{"secretKeyRef": {"name": "blog", "key": "values"}}], "chart": {"namespace": "web"}}
BLOG_VALUES = {"kind": "Secret", "metadata": {"name": "blog"}, "stringData": {"values": "{image: 'quay.io/acme/web:4', password: canary}"}}


@pytest.fixture
def helm(upstream: Upstream, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> FakeHelm:
    upstream.add_chart("charts.example", "web", "1.0.0", gzip.compress(files({"web/Chart.yaml": "name: web"})))
    for tag in "234":
        upstream.add_container(f"quay.io/acme/web:{tag}")
    return FakeHelm(tmp_path / "programs", monkeypatch)


def manifest_option(entries: list[dict], *documents: dict) -> str:
    cluster = manifest()
    cluster["spec"] = {**cluster["spec"], "images": [{"name": "kubernetes", "ref": KUBERNETES, "recipe": 2}, *entries]}
    Path("cluster.yaml").write_text(yaml.safe_dump_all([cluster, *documents]))
    return "--manifest=cluster.yaml"


class Site:
    """Resolves entries from bundles alone, and keeps their records as a cluster does."""

    def __init__(self) -> None:
        self.records = {}

    def takes(self, fields: dict, bundles: str, arch: str = "amd64") -> tuple[list[str], bool]:
        """Return the tags of the container images, and whether the status warns of other values."""
        entry = ClusterImage.model_validate(fields)
        provisional = provisional_digest(entry, {})
        request = request_for(StateRecord("id", images=self.records), entry, arch, provisional)

        async def resolve():
            service = ImageService(ImageSettings(Path.cwd() / "site", archive_directory=Path.cwd(), mirror=Mirror.parse([bundles])))
            try:
                return await service.resolve(entry.name, entry.ref, arch, PullAuth(), digest=request.digest, origin=request.origin)
            finally:
                await service.close()

        info = asyncio.run(resolve())
        scan = scan_to_record(entry, request, info, provisional)
        self.records[entry.name] = recorded(self.records.get(entry.name), info, arch, scan)
        return [tag for _, tag in info.registry.tags()], "other values" in " ".join(packing_warnings(entry.name, info))


def test_a_bundle_of_a_manifest_serves_each_entry_of_a_chart_with_its_own_values(image, helm: FakeHelm) -> None:
    printed = image("bundle", manifest_option([SHOP, BLOG], BLOG_VALUES), "--file=site.tar", text=True)
    assert "warning: shop names images that are not packed" in printed
    assert "blog chart.tgz --namespace web --values values.json --kube-version v1.34.3" in " ".join(helm.calls[-1]["words"])
    assert b"canary" not in Path("site.tar").read_bytes()
    site = Site()
    assert site.takes({"name": "kubernetes", "ref": KUBERNETES, "recipe": 2}, "site.tar")[0]
    assert site.takes(SHOP, "site.tar") == (["3"], False)
    assert site.takes(BLOG, "site.tar") == (["4"], False)
    assert site.takes({**SHOP, "values": {"replicas": 2}}, "site.tar") == (["3"], True)
    with pytest.raises(ImageNotFound, match=r"site\.tar has no such image") as raised:
        site.takes({**SHOP, "ref": CHART.replace("1.0.0", "2.0.0")}, "site.tar")
    assert "--manifest" in raised.value.remedy


def test_a_site_takes_only_the_bundle_that_has_its_minimum_versions(image, upstream: Upstream) -> None:
    upstream.add_runc("1.5.5")
    plain = {"name": "kubernetes", "ref": KUBERNETES}
    fixed = {**plain, "minimumVersions": {"runc": "1.5.5"}}
    Path("cluster.yaml").write_text(yaml.safe_dump(manifest({"images": [fixed]})))
    image("bundle", KUBERNETES, "--recipe=5", "--file=old.tar")
    site = Site()
    site.takes(plain, "old.tar")
    with pytest.raises(ImageNotFound, match=r"with runc 1\.5\.5") as raised:
        site.takes(fixed, "old.tar")
    _, _, *words = raised.value.remedy.split("`")[1].replace("FILE", "cluster.yaml").split()
    image(*words, "--file=new.tar")
    site.takes(fixed, "old.tar,new.tar")
    assert site.records["kubernetes"].runtime_patches == {"runc": "1.5.5"}
    with pytest.raises(ImageNotFound) as raised:
        site.takes(plain, "new.tar")
    assert "other minimumVersions" in raised.value.remedy


def test_a_bundle_that_fits_takes_the_place_of_one_for_other_values(image, helm: FakeHelm) -> None:
    image("bundle", CHART, "--file=old.tar")
    image("bundle", manifest_option([SHOP]), "--file=new.tar")
    site = Site()
    assert site.takes({"name": "plain", "ref": CHART}, "new.tar,old.tar") == (["2"], False)
    assert site.takes(SHOP, "old.tar") == (["2"], True)
    assert site.takes(SHOP, "old.tar,new.tar") == (["3"], False)


def released_site(fields: dict, bundles: str) -> Site:
    """Return a site that has the entry's record as 576c959d wrote it."""
    site = Site()
    site.takes(fields, bundles)
    scan = digest(json.dumps([ClusterImage.model_validate(fields).values, None], sort_keys=True))
    site.records = {name: replace(record, scan=scan) for name, record in site.records.items()}
    return site


@pytest.mark.parametrize("bundles", ["new.tar,old.tar", "old.tar,new.tar", "new.tar"])
def test_the_warning_of_a_released_cluster_ends_with_a_bundle_that_fits(image, helm: FakeHelm, bundles: str) -> None:
    image("bundle", CHART, "--file=old.tar")
    image("bundle", manifest_option([SHOP]), "--file=new.tar")
    assert released_site(SHOP, "old.tar").takes(SHOP, bundles) == (["3"], False)


@pytest.mark.parametrize("settings", [{}, {"values": SHOP["values"]}, {"valuesFrom": BLOG["valuesFrom"]}])
def test_a_released_cluster_keeps_its_record_among_bundles_of_default_values(image, helm: FakeHelm, upstream: Upstream, settings) -> None:
    entry = {"name": "shop", "ref": CHART, **settings}
    image("bundle", CHART, "--file=old.tar")
    upstream.add_chart("charts.example", "web", "1.0.0", gzip.compress(files({"web/Chart.yaml": "name: web # published again"})))
    image("bundle", CHART, "--file=new.tar")
    site = released_site(entry, "old.tar")
    before = dict(site.records)
    site.takes(entry, "new.tar,old.tar")
    assert site.records == before != released_site(entry, "new.tar").records


def test_an_entry_that_gets_values_from_takes_the_bundle_for_them(image, helm: FakeHelm) -> None:
    before = {key: value for key, value in BLOG.items() if key != "valuesFrom"}
    image("bundle", manifest_option([before]), "--file=old.tar")
    image("bundle", manifest_option([BLOG], BLOG_VALUES), "--file=new.tar")
    site = Site()
    site.takes(before, "old.tar")
    assert site.takes(BLOG, "new.tar,old.tar") == (["4"], False)
    assert site.takes(before, "new.tar,old.tar") == (["2"], False)


def test_a_new_bundle_for_a_changed_secret_is_taken_once_the_entry_lists_the_image(image, helm: FakeHelm) -> None:
    changed = {**BLOG_VALUES, "stringData": {"values": "image: quay.io/acme/web:3"}}
    listing = {**BLOG, "chart": {**BLOG["chart"], "images": ["quay.io/acme/web:3"]}}
    image("bundle", manifest_option([BLOG], BLOG_VALUES), "--file=old.tar")
    image("bundle", manifest_option([BLOG], changed), "--file=new.tar")
    image("bundle", manifest_option([listing], changed), "--file=listing.tar")
    site = Site()
    site.takes(BLOG, "old.tar")
    assert site.takes(BLOG, "new.tar,old.tar") == (["4"], False)
    assert site.takes(listing, "old.tar,listing.tar") == (["3"], False)


def test_a_password_in_a_secret_leaves_no_trace_in_a_bundle(image, helm: FakeHelm) -> None:
    changed = {**BLOG_VALUES, "stringData": {"values": BLOG_VALUES["stringData"]["values"].replace("canary", "finch")}}
    image("bundle", manifest_option([BLOG], BLOG_VALUES), "--file=old.tar")
    image("bundle", manifest_option([BLOG], changed), "--file=new.tar")
    assert sha(Path("old.tar").read_bytes()) == sha(Path("new.tar").read_bytes())


def test_an_unrelated_value_does_not_take_the_cluster_back_to_an_older_bundle(image, helm: FakeHelm) -> None:
    newer = {**SHOP, "values": {"image": "quay.io/acme/web:4"}}
    image("bundle", manifest_option([SHOP]), "--file=old.tar")
    image("bundle", manifest_option([newer]), "--file=new.tar")
    site = Site()
    assert site.takes(newer, "old.tar,new.tar") == (["4"], False)
    assert site.takes({**newer, "values": {**newer["values"], "replicas": 2}}, "old.tar,new.tar") == (["4"], True)


def test_a_further_architecture_warns_until_a_bundle_fits_it_too(image, helm: FakeHelm) -> None:
    image("bundle", CHART, "--arch=arm64", "--file=old.tar")
    for arch in ("amd64", "arm64"):
        image("bundle", manifest_option([SHOP]), f"--arch={arch}", f"--file={arch}.tar")
    site = Site()
    for _ in range(3):
        assert site.takes(SHOP, "old.tar,amd64.tar") == (["3"], False)
        assert site.takes(SHOP, "old.tar,amd64.tar", "arm64") == (["2"], True)
    assert site.takes(SHOP, "old.tar,amd64.tar,arm64.tar", "arm64") == (["3"], False)


def test_a_bundle_needs_images_and_all_their_values(image) -> None:
    assert "--manifest FILE" in image("bundle", "--file=site.tar", code=2)
    assert "the key values of Secret blog" in image("bundle", manifest_option([BLOG]), "--file=site.tar", code=2)
