"""Pages and pictures that come from code are up to date, and a difference is noticed."""

import importlib.util
import re
import sys
from pathlib import Path
from types import ModuleType
from xml.etree import ElementTree

import pytest
from gen_crds import crd

from labkit.manifests import ROOT
from sealcluster.api.conditions import Reason

PAGES = {"gen_api": "api.md", "gen_reasons": "reasons.md"}


def load(name: str) -> ModuleType:
    spec = importlib.util.spec_from_file_location(name, ROOT / "hack" / f"{name}.py")
    assert spec is not None and spec.loader is not None
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


@pytest.mark.parametrize("name", [*PAGES, "gen_screens"])
def test_the_files_of_each_generator_are_up_to_date(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "argv", [f"{name}.py", "--check"])
    assert load(name).main() == 0


@pytest.mark.parametrize("name", PAGES)
def test_a_difference_is_noticed(name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    module = load(name)
    monkeypatch.setattr(module, "TARGET", tmp_path / "page.md")
    for argument, code in (("--check", 1), ("", 0), ("--check", 0)):
        monkeypatch.setattr(sys, "argv", [f"{name}.py", argument])
        assert module.main() == code
    (tmp_path / "page.md").write_text(module.text() + "more")
    assert module.main() == 1


def test_the_links_of_the_api_page_lead_to_every_field() -> None:
    """An object that several fields share is listed once, so each of them must link there."""
    parts = re.split(r"^## (.*)$", load("gen_api").text(), flags=re.MULTILINE)
    sections = {re.sub(r"\W", "", title).lower(): body for title, body in zip(parts[1::2], parts[2::2], strict=True)}
    references = {"Secret": {"name"}, "Secret key": {"name", "key"}, "ConfigMap key": {"name", "key"}}

    def check(anchor: str, fields: dict) -> None:
        rows = re.findall(r"^\| \[?`(\w+)`(?:\]\(#(\w+)\))? \| ([^|]*) \|", sections[anchor], flags=re.MULTILINE)
        assert [name for name, _, _ in rows] == list(fields), anchor
        for name, target, kind in rows:
            inner = fields[name].get("items", fields[name]).get("properties")
            if target:
                check(target, inner)
            elif inner:
                (common,) = re.findall(r"\[(.*)\]\(#common-types\)", kind)
                assert set(inner) == references[common]
                assert common.startswith("ConfigMap") == name.startswith("configMap")

    root = crd()["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]
    for part in ("spec", "status"):
        check(part, root[part]["properties"])


def test_every_reason_has_an_anchor_of_its_own() -> None:
    headings = [title.lower() for title in re.findall(r"^#+ (.*)$", load("gen_reasons").text(), flags=re.MULTILINE)]
    assert [reason for reason in Reason if headings.count(reason.value.lower()) != 1] == []


def test_another_output_asks_for_another_picture(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    module = load("gen_screens")
    monkeypatch.setattr(module, "ROOT", tmp_path)
    monkeypatch.setattr(module, "PICTURES", tmp_path)
    for argument, code in (("--check", 1), ("", 0), ("--check", 0)):
        monkeypatch.setattr(sys, "argv", ["gen_screens.py", argument])
        assert module.main() == code


@pytest.mark.parametrize("picture", sorted((ROOT / "docs" / "pictures").glob("*.svg")), ids=lambda path: path.name)
def test_a_picture_is_whole_and_fetches_nothing(picture: Path) -> None:
    text = picture.read_text()
    assert ElementTree.fromstring(text).tag.endswith("svg")
    assert "http" not in text.replace("http://www.w3.org/2000/svg", "").replace("https://10.", "")
