"""Which entries of `spec.configs` make the commands of an application run again."""

import pytest

from sealcluster.core.images import ImageInfo
from sealcluster.rules.add_ons.configs import configs_of
from unit.core import views

SHOP = ImageInfo("registry.example/shop:v1", "shop", "sha256:1", "amd64", "application", small_files={"etc/shop.conf": ""})


@pytest.mark.parametrize(
    ("config", "counts"),
    [
        ({"path": "etc/shop.conf"}, True),
        ({"path": "charts/values.yaml"}, True),
        ({"path": "etc/other.conf", "match": "shop"}, True),
        ({"path": "etc/other.conf"}, False),
        ({"path": "etc/shop.conf", "match": "kubernetes"}, False),
        ({"path": "charts/values.yaml", "match": "kubernetes"}, False),
    ],
)
def test_only_a_config_that_is_meant_for_the_application_counts(config, counts):
    images = [{"name": name, "ref": f"registry.example/{name}:v1"} for name in ("kubernetes", "shop")]
    view = views.view(views.spec(images=images, configs=[{**config, "data": "new"}]))
    assert bool(configs_of(view, SHOP)) is counts
