"""The pages and headings to which released alerts, messages and charts point are still there.

Installed releases go on printing them, so add to these lists and never take from them.
"""

import re

import pytest

from labkit.manifests import ROOT

DOCS = ROOT / "docs"
NAMED = [
    ("adoption.md", "## 3. Convert"),
    ("dead-hosts.md", "bmc:"),
    ("operations.md", "[Recover the records of a cluster]("),
    ("operations.md", "[rotate the encryption key]("),
    ("operator.md", "## Several replicas"),
    ("production.md", "# Production checklist"),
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
def test_a_page_that_a_release_names_has_what_the_reader_is_sent_for(page, text):
    assert text in (DOCS / page).read_text()


def test_the_link_of_every_released_alert_leads_to_its_runbook():
    """The chart makes the anchor from the name of the alert."""
    assert "SealClusterOperatorAbsent" in released("alert")
    assert released("alert") - headings("runbooks.md") == set()


def test_every_page_that_a_released_chart_names_exists():
    values = [path.read_text() for path in GOLDEN.glob("releases/*/values.yaml")]
    named = {name for text in values for name in re.findall(r"\bdocs/([\w/-]+\.md)", text)}
    assert "runbooks.md" in named
    assert [name for name in named if not (DOCS / name).exists()] == []


def test_the_list_of_reasons_is_where_the_released_crd_says():
    assert "HostUnreachable" in headings("reasons.md")
