"""The page about the operator lists every setting with its default."""

import re

from labkit.manifests import ROOT
from labkit.operator_process import settings_from
from sealcluster.controller.settings import PREFIX, Settings
from sealcluster.images.mirror import Mirror

PAGE = (ROOT / "docs" / "operator.md").read_text()
ROWS = {m[1]: m[2].strip() for m in re.finditer(r"^\| `(SEALCLUSTER_\w+)` \| ([^|]*)\|", PAGE, re.MULTILINE)}


def test_every_setting_is_listed() -> None:
    assert set(ROWS) == {PREFIX + name.upper() for name in Settings.model_fields}


def test_defaults_are_those_of_the_code() -> None:
    written = {name: value.strip("`") for name, value in ROWS.items() if value.startswith("`")}
    assert len(written) >= 8
    read = settings_from(written)
    assert read == settings_from({})


def test_what_has_no_default_is_empty() -> None:
    assert {name for name, value in ROWS.items() if value == "none"} == {
        PREFIX + name.upper() for name in Settings.model_fields if getattr(settings_from({}), name) in ((), "", None, Mirror())
    } - {"SEALCLUSTER_NAMESPACES", "SEALCLUSTER_KUBECONFIG"}


def test_variables_that_other_pages_name_exist() -> None:
    named = {name for page in (ROOT / "docs").rglob("*.md") for name in re.findall(r"SEALCLUSTER_[A-Z_]*[A-Z]\b", page.read_text())}
    assert named - set(ROWS) == {"SEALCLUSTER_STATE"}, "the command line's own"
