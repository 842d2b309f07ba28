"""Pages say what the code has: every phase, every metric, and no link into nothing."""

import re
import tomllib
from pathlib import Path

import pytest
from prometheus_client.parser import text_string_to_metric_families

from labkit.docs import PAGES, place
from labkit.manifests import ROOT
from sealcluster.api import AddOnState
from sealcluster.api.built_in import ADD_ONS, add_on_sources, default_values
from sealcluster.controller.metrics import Metrics
from sealcluster.controller.phase_durations import Ended, Outcome, PhaseDurations
from sealcluster.phases import PHASES
from unit.controller.test_metrics import report

DOCS = ROOT / "docs"
METRICS = (DOCS / "metrics.md").read_text()
TRAFFIC = {"connections": 1, "commands": 2}
"""What `Manager.traffic` tells."""
LINK = re.compile(r"\]\(([^)#\s]+)(?:#[^)\s]*)?\)")
STANDARD = ("process_", "python_")


def cells(line: str) -> list[str]:
    return [cell.strip() for cell in line.strip().strip("|").split("|")]


def listed() -> dict[str, tuple[str, set[str]]]:
    """Type and labels of every metric in the page's table."""
    rows = [cells(line) for line in METRICS.splitlines() if line.startswith("| `sealcluster_")]
    return {row[0].strip("`"): (row[1], set(re.findall(r"`(\w+)`", row[2]))) for row in rows if len(row) == 4}


def served() -> tuple[dict[str, tuple[str, set[str]]], dict[str, set[str]]]:
    """Type and labels of every metric of an operator that has something to tell, and the values of each label."""
    metrics: dict[str, tuple[str, set[str]]] = {}
    values: dict[str, set[str]] = {}
    durations = PhaseDurations()
    durations.add(Ended("teardown", outcome, 1.0) for outcome in Outcome)
    for family in text_string_to_metric_families(Metrics(lambda: [report()], lambda: TRAFFIC, durations.found).text().decode()):
        for sample in family.samples:
            if not sample.name.startswith(STANDARD):
                sample.labels.pop("le", None)  # of every histogram
                metrics[family.name if family.type == "histogram" else sample.name] = (family.type, set(sample.labels))
                for label, value in sample.labels.items():
                    values.setdefault(label, set()).add(value)
    return metrics, values


def test_the_table_of_metrics_is_the_code() -> None:
    assert listed() == served()[0]


def test_the_values_of_labels_are_listed() -> None:
    rows = {row[0]: row[1] for row in map(cells, METRICS.splitlines()) if len(row) == 2}
    assert set(re.findall(r"`(\w+)`:", rows["`state`"])) == served()[1]["state"] - set(AddOnState)
    assert set(re.findall(r"`(\w+)`:", rows["`outcome`"])) == served()[1]["outcome"]
    assert set(served()[1]) == set(re.findall(r"`(\w+)`", " ".join(rows))) & {
        "namespace",
        "name",
        "state",
        "reason",
        "phase",
        "outcome",
        "alarm",
        "add_on",
        "step",
    }


def test_the_page_of_add_ons_has_every_state_release_and_value() -> None:
    rows = [cells(line) for line in (DOCS / "add-ons.md").read_text().splitlines() if line.startswith("| `")]
    assert {f"`{state}`" for state in AddOnState} <= {row[0] for row in rows}
    for name in ADD_ONS:
        own = " ".join(" ".join(row) for row in rows if row[0] == f"`{name}`")
        assert set(re.findall(r"\bv(\d+\.\d+\.\d+)", own)) == set(add_on_sources(name)["releases"])
        assert {row[1].strip("`") for row in rows if row[0] == f"`{name}`" and re.fullmatch(r"`\w+`", row[1])} == set(default_values(name))


def test_expressions_name_metrics_that_exist() -> None:
    assert {re.sub("_bucket$", "", name) for name in re.findall(r"sealcluster_\w+", METRICS)} == set(listed())


@pytest.mark.parametrize("page", ["design/architecture.md", "pictures/pipeline.svg"])
def test_every_phase_is_shown(page: str) -> None:
    text = (DOCS / page).read_text()
    assert [phase.name for phase in PHASES if f"`{phase.name}`" not in text and f">{phase.name}<" not in text] == []


@pytest.mark.parametrize("page", PAGES, ids=lambda page: str(page.relative_to(ROOT)))
def test_links_lead_to_files_that_exist(page: Path) -> None:
    text = page.read_text()
    wrong = []
    for match in LINK.finditer(text):
        target = match[1]
        if "://" not in target and not (page.parent / target).exists():
            wrong.append(f"{place(page, text, match.start())}: {target}")
    assert wrong == []


def test_files_that_pages_name_exist() -> None:
    named = re.compile(r"`((?:examples|hack|crds|charts|operator|tests)/[\w./-]+)`")
    found = [(place(page, text, m.start()), m[1]) for page in PAGES for text in [page.read_text()] for m in named.finditer(text)]
    assert [(where, path) for where, path in found if not (ROOT / path).exists()] == []
    assert len(found) > 10


def test_the_walk_through_the_code_names_files_and_what_they_define() -> None:
    package = ROOT / "operator/sealcluster"
    walk = (DOCS / "design/architecture.md").read_text().split("## From an event to a job and the status")[1].split("\n## ")[0]
    steps = [line for line in walk.splitlines() if re.match(r"\| \d+ ", line)]
    assert len(steps) > 10
    for step in steps:
        quoted = re.findall(r"`(.+?)`", step)
        sources = "".join((package / path).read_text() for path in quoted if "/" in path)
        names = [name for text in quoted if "/" not in text for name in text.split(".")]
        assert [name for name in names if not re.search(rf"\b{name}\b", sources)] == [], step


def test_pages_that_the_product_and_the_chart_name_exist() -> None:
    files = [*(ROOT / "operator").rglob("*.py"), *(path for path in (ROOT / "charts").rglob("*") if path.is_file())]
    named = {name for path in files for name in re.findall(r"\bdocs/([\w/-]+\.md)", path.read_text())}
    assert {name for name in named if not (DOCS / name).exists()} == set()
    assert named >= {"reasons.md", "runbooks.md"}


def test_pages_name_the_current_release() -> None:
    version = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["version"]
    named = re.compile(r"sealcluster(?:(?:-[a-z]+)?[:-]|:v| --version )(\d+\.\d+\.\d+)")
    pages = [*PAGES, ROOT / "charts/sealcluster/README.md"]
    found = [(place(page, text, m.start()), m[1]) for page in pages for text in [page.read_text()] for m in named.finditer(text)]
    assert [(where, release) for where, release in found if release != version] == []
    assert len(found) > 10


def test_the_readme_shows_the_minimal_example_and_the_columns_of_kubectl() -> None:
    readme = (ROOT / "README.md").read_text()
    _comment, manifest = (ROOT / "examples/minimal.yaml").read_text().split("\n", 1)
    assert manifest in readme
    recorded = (ROOT / "hack/demo/recordings/get-ready.txt").read_text().splitlines()[1]
    assert recorded.split() in [line.split() for line in readme.splitlines()]


def test_the_tutorial_does_not_take_over_the_cluster_of_the_quickstart():
    texts = [(ROOT / "docs" / page).read_text() for page in ("quickstart.md", "argocd-tutorial.md")]
    quickstart, tutorial = (set(re.findall(r"kubectl -n (\S+) wait --for=condition=Ready (\S+)", text)) for text in texts)
    assert quickstart
    assert tutorial
    assert quickstart.isdisjoint(tutorial)
