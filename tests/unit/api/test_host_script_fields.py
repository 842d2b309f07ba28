"""A mistake in a host script's selector is refused, because it could run the script on the wrong hosts."""

import pytest

from labkit.manifests import manifest
from sealcluster.api import HostScript, parse, validate


@pytest.mark.parametrize(
    ("more", "field"),
    [
        ({"hostSelector": {}}, "hostSelector"),
        ({"hostSelector": {"gpu=yes": ""}}, "hostSelector[gpu=yes]"),
        ({"hostSelector": {"kubernetes.io/hostname": "w1"}}, "hostSelector[kubernetes.io/hostname]"),
        ({"env": {"MY-DISK": "/dev/sdb"}}, "env"),
    ],
)
def test_the_error_names_the_field(more, field):
    (error,) = validate(parse(manifest({"hostScripts": [{"name": "disk", "script": "true", **more}]})).spec)
    assert error.field.startswith(f"spec.hostScripts[0].{field}")


@pytest.mark.parametrize("selector", [None, {"gpu": None}, {"pool": "compute", "disk": None}])
def test_a_null_does_not_widen_the_selection(selector):
    with pytest.raises(ValueError, match="hostSelector: "):
        HostScript.model_validate({"name": "disk", "script": "true", "hostSelector": selector})
