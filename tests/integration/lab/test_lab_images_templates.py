"""SealCluster renders the templates of the lab's images and of the built-in ones exactly as Go does."""

from pathlib import Path

import pytest

from sealab.clusterimage import rough
from sealab.clusterimage.unpack import render as render_with_go
from sealab.paths import SOURCE
from sealab.versions import KUBERNETES
from sealcluster.images.builtin.recipe import RECIPES
from sealcluster.render.gotemplate.template import render

pytestmark = [pytest.mark.lab, pytest.mark.timeout(900)]

IMAGES = SOURCE / "images"
TEMPLATES = sorted([*IMAGES.glob("*/*/*.tmpl"), *RECIPES.glob("*/*/*/*.tmpl")])
BUILTIN = {"SEALOS_SYS_KUBE_VERSION": KUBERNETES, "SEALOS_SYS_RUN_MODE": "master,registry"}
VARIANTS = {
    "plain": {},
    "worker": {"SEALOS_SYS_RUN_MODE": "node", "sharedKernel": "false", "disableApparmor": "true"},
    "old": {"SEALOS_SYS_KUBE_VERSION": "v1.26.9", "cgroupDriver": "cgroupfs", "criState": "/run/other", "sandboxImage": "pause"},
    "odd": {"registryDomain": 'a"b\\c', "cgroupDriver": "", "SEALOS_SYS_IMAGE_ENDPOINT": "", "sharedKernel": ""},
}


@pytest.mark.parametrize("variant", VARIANTS)
@pytest.mark.parametrize("template", TEMPLATES, ids=lambda path: "/".join(path.parts[-4:]))
def test_rendered_alike(template: Path, variant: str, tmp_path: Path) -> None:
    env = {**rough.settings(KUBERNETES).env, **BUILTIN, **VARIANTS[variant]}
    (tmp_path / "etc").mkdir()
    (tmp_path / "etc" / template.name).write_text(template.read_text())
    render_with_go(tmp_path, env)
    theirs = (tmp_path / "etc" / template.name.removesuffix(".tmpl")).read_text()
    ours = render(template.read_text(), {**env, "Env": dict(env), "Values": dict(env)}, name=template.name)
    assert ours == theirs
