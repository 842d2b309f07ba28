"""The manual uses the word list of CONTRIBUTING, and names versions by their numbers."""

import re

import pytest

from labkit.docs import PAGES
from labkit.manifests import ROOT

DOCS = ROOT / "docs"
GENERATED = {DOCS / "api.md", DOCS / "reasons.md"}
AVOIDED = {
    "claim": r"claims?",
    "definition": r"definitions?",
    "authority": r"authorit(?:y|ies)(?! \(CAs?\))",
    "disruption budget": r"disruption budgets?",
    "program": r"programs?",
    "computer": r"computers?",
    "mend": r"mend(?:s|ed|ing)?",
    "no single point of failure": r"no single point of failure",
    "control-plane address": r"control-plane address|control plane's address",
    "switch on, switch off": r"switch(?:es|ed|ing)? (?:it |a host |the host |its host )?(?:on|off)",
    "free its pods": r"free(?:s|d)? (?:its|the|their) pods",
    "proof": r"proofs?",
    "kept images": r"kept images",
}
"""The words that the list avoids, with their patterns. No pattern can tell the meanings of "take over" and "take back" apart."""
BEFORE_LIST, _, _REST = (ROOT / "CONTRIBUTING.md").read_text().partition("### Word list")
WORD_LIST, _, AFTER_LIST = _REST.partition("\n## ")
NO_PROSE = re.compile(r"```.*?```|`[^`\n]*`|\]\([^)]*\)", re.DOTALL)
COMMIT = re.compile(r"`(?!\d+`)[0-9a-f]{7,40}`")


def avoided_words(text):
    prose = " ".join(NO_PROSE.sub("|", text).split())
    return re.findall(rf"\b(?:{'|'.join(AVOIDED.values())})\b", prose, re.IGNORECASE)


def name_of(page):
    return str(page.relative_to(ROOT))


@pytest.mark.parametrize("page", sorted(set(PAGES) - GENERATED), ids=name_of)
def test_a_page_keeps_to_the_word_list(page):
    text = BEFORE_LIST + AFTER_LIST if page.name == "CONTRIBUTING.md" else page.read_text()
    assert avoided_words(text) == []


@pytest.mark.parametrize(
    ("text", "found"),
    [
        ("Delete the claim, and switch it\noff.", ["claim", "switch it off"]),
        ("Replace the certificate authorities.", ["authorities"]),
        ("It creates a certificate authority (CA).", []),
        ("Run `rotate-authorities`, as [recommended](a.md#the-proof).", []),
    ],
)
def test_avoided_words_are_found_only_in_prose(text, found):
    assert avoided_words(text) == found


def test_each_avoided_word_is_in_the_word_list():
    assert [word for word in AVOIDED if f"| {word} |" not in WORD_LIST] == []


def test_commit_hashes_stand_only_in_the_changelog():
    assert [name_of(page) for page in PAGES if COMMIT.search(page.read_text())] == ["CHANGELOG.md"]


def test_the_figures_are_stated_without_targets():
    assert re.findall(r"\btargets?\b", (DOCS / "performance.md").read_text(), re.IGNORECASE) == []
