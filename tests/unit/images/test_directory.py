"""Which container images the build of a directory packs, of which it warns, and when the result is an add-on."""

import pytest

from sealcluster.core.add_ons.add_on import ADD_ON
from sealcluster.core.images.builtin import inputs_of
from sealcluster.images.assembly.directory import build_directory
from sealcluster.images.errors import InvalidReference
from unit.images.conftest import ANONYMOUS
from unit.images.test_built_in import opened

SHOP = "registry.example/shop:v1"


def pod(image, more=""):
    return f"apiVersion: v1\nkind: Pod\nmetadata: {{name: one}}\nspec:\n  containers:\n  - name: one\n    image: {image}\n{more}"


@pytest.fixture
def warnings():
    return []


@pytest.fixture
def build(upstream, mirrored, tmp_path, warnings):
    """Builds a directory with these files. Upstream has only two versions of the shop, so the pull of any other image fails."""
    upstream.add_container(SHOP)
    upstream.add_container("registry.example/shop:v2")

    async def run(content):
        for path, text in content.items():
            (tmp_path / "app" / path).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / "app" / path).write_text(text)
        async with opened(mirrored) as service, service.build_context("app", ANONYMOUS) as shop:
            return (await build_directory(shop, tmp_path / "app", "app", ["amd64"], [], warnings.append))["amd64"]

    return run


def packed(info):
    return [item.source for item in inputs_of(info)]


async def test_a_bare_equals_sign_is_text_as_for_kubectl(build):
    definition = "apiVersion: apiextensions.k8s.io/v1\nkind: CustomResourceDefinition\nspec:\n  enum:\n  - '!='\n  - =\n"
    assert packed(await build({"manifests/kinds.yaml": definition, "manifests/pod.yaml": pod(SHOP)})) == [SHOP]


STARTED_LATER = """\
    args: [--solver-image=registry.example/solver:v1, --engine-image, registry.example/engine:v1, --pull-image=true]
    env:
    - {name: ATTACHER_IMAGE, value: "registry.example/attacher:v1"}
    - {name: HELPER_IMAGE, value: "busybox"}
    - {name: OWN_IMAGE, value: "registry.example/shop:v1"}
    - {name: SERVER, value: "https://api.example:8443/v1/shop:list"}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: cleaner}
data:
  cleaner.yaml: |
    spec:
      containers:
      - name: cleaner
        image: registry.example/cleaner:v1
"""


async def test_images_in_flags_variables_and_config_maps_are_named(build, warnings):
    assert packed(await build({"manifests/controller.yaml": pod(SHOP, STARTED_LATER)})) == [SHOP]
    named = ["busybox", *(f"registry.example/{name}:v1" for name in ("attacher", "cleaner", "engine", "solver"))]
    assert sorted(warning.split("'")[1] for warning in warnings) == named
    assert all("controller.yaml names the image" in warning for warning in warnings)


RENAMING = "resources: [pod.yaml]\nimages:\n- {name: shop, newName: registry.example/shop, newTag: v2}\n"


@pytest.mark.parametrize(
    ("content", "expected"),
    [
        ({"manifests/pod.yaml": pod("auto")}, []),
        ({"manifests/pod.yaml": pod("registry.example/driver:v1-windows", "  nodeSelector: {kubernetes.io/os: windows}\n")}, []),
        ({"manifests/pod.yaml": pod("shop"), "manifests/kustomization.yaml": RENAMING}, ["registry.example/shop:v2"]),
    ],
    ids=["placeholder", "for Windows", "renamed"],
)
async def test_images_that_no_host_pulls_are_not_packed(build, warnings, content, expected):
    assert (packed(await build(content)), warnings) == (expected, [])


@pytest.mark.parametrize(
    ("image", "pattern"),
    [("quay.io/acme/huge:1", "quay.io/acme/*"), ("nginx:1", "nginx:*"), ("nginx:1", "docker.io/library/nginx:1"), ("SET_LATER", "SET_*")],
)
async def test_an_excluded_image_is_neither_packed_nor_named(build, warnings, image, pattern):
    content = {
        "image.yaml": f"exclude: ['{pattern}', '*/solver:*']",
        "manifests/a.yaml": pod(image),
        "manifests/b.yaml": pod(SHOP, "    args: [--image=registry.example/solver:v1]\n"),
    }
    assert (packed(await build(content)), warnings) == ([SHOP], [])


async def test_a_listed_image_is_packed_although_a_pattern_excludes_it(build):
    assert packed(await build({"image.yaml": f"exclude: ['*']\nimages: [{SHOP}]", "manifests/a.yaml": pod("nginx:1")})) == [SHOP]


@pytest.mark.parametrize(
    ("settings", "label"),
    [("", "true"), ("cmd: [kubectl apply -f manifests]", None), ("cmd: []", None), ("labels: {sealos.io.type: patch}", None)],
)
async def test_only_an_application_without_commands_of_its_own_is_an_add_on(build, settings, label):
    assert (await build({"image.yaml": settings, "manifests/pod.yaml": pod(SHOP)})).labels.get(ADD_ON) == label


async def test_templates_are_scanned_with_the_default_values(build):
    content = {"values.yaml": "tag: v2\n", "manifests/pod.yaml.tmpl": pod("registry.example/shop:{{ .Values.tag }}")}
    assert packed(await build(content)) == ["registry.example/shop:v2"]


async def test_the_values_of_a_chart_may_be_a_template(build, helm):
    template = "image: registry.example/shop:{{ .tag }}\npods: {{ .podSubnet }}\n"
    info = await build({"image.yaml": "env: {tag: v2}", "charts/web/Chart.yaml": "name: web\n", "charts/web.values.yaml.tmpl": template})
    assert [call["values"] for call in helm.calls] == [{"image": "registry.example/shop:v2", "pods": "10.72.0.0/13"}]
    assert packed(info) == ["registry.example/shop:v2"]
    assert info.other_texts["charts/web.values.yaml.tmpl"] == template


async def test_a_broken_template_of_values_is_named(build, helm):
    with pytest.raises(InvalidReference, match=r"web\.values\.yaml\.tmpl:1"):
        await build({"charts/web/Chart.yaml": "name: web\n", "charts/web.values.yaml.tmpl": "{{ if }}"})
