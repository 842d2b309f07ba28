"""The pages and headings to which alerts, messages and the chart point are there."""

import re

import pytest

from labkit.manifests import ROOT

DOCS = ROOT / "docs"
NAMED = [
    ("adoption.md", "## 3. Convert"),
    ("dead-hosts.md", "bmc:"),
    ("operator.md", "## Several replicas"),
    ("security.md", "### By hand"),
    ("shutdown.md", "## Shut it down"),
    ("upgrades.md", "## Roll back an upgrade"),
]
"""Each page that a message or the chart names, with what the reader is sent there for."""
GOLDEN = ROOT / "tests/golden"


def headings(page):
    return set(re.findall(r"^#+ (.*)$", (DOCS / page).read_text(), re.MULTILINE))


def released(kind):
    return set(re.findall(rf"^{kind} (\w+)$", (GOLDEN / "interface.txt").read_text(), re.MULTILINE))


@pytest.mark.parametrize(("page", "text"), NAMED)
def test_a_page_that_a_message_names_has_what_the_reader_is_sent_for(page, text):
    assert text in (DOCS / page).read_text()


def test_the_link_of_every_released_alert_leads_to_its_runbook():
    """The chart makes the anchor from the name of the alert."""
    assert "SealClusterOperatorAbsent" in released("alert")
    assert released("alert") - headings("runbooks.md") == set()


def test_every_page_that_the_product_or_its_chart_names_exists():
    files = [*(ROOT / "operator/sealcluster").rglob("*.py"), *(path for path in (ROOT / "charts").rglob("*") if path.is_file())]
    named = {name for path in files for name in re.findall(r"\bdocs/([\w/-]+\.md)", path.read_text())}
    assert {"runbooks.md", *(page for page, _ in NAMED)} <= named
    assert [name for name in named if not (DOCS / name).exists()] == []


def test_the_list_of_reasons_is_where_the_released_crd_says():
    assert "HostUnreachable" in headings("reasons.md")
