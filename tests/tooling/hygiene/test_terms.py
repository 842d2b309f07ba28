"""What users read has Kubernetes' own terms, so that they find it by the words that they know."""

import ast
import re

import pytest
import typer

from labkit.manifests import ROOT
from sealcluster.cli.main import app

PRODUCT = ROOT / "operator/sealcluster"
AVOIDED = {
    r"(?<![-./])\bauthorit(?:y|ies)\b(?!-)": "CA",
    r"(?<![-./])\bprograms?\b(?!/)": "binary, command or process",
    r"\bcomputers?\b": "workstation or machine",
    r"\bmend(?:s|ed|ing)?\b": "fix or repair",
    r"\bdefinitions\b": "CRDs",
    r"\bdisruption budgets?\b": "PDB",
    # A host is claimed too, so only the forms that mean a volume's claim can be told.
    r"\b(?:the|these|more) claims\b|\bclaims have\b|\b(?:of|delete) the claim\b|\bexisting claim\b": "PVC",
    r"\bswitch(?:es|ed|ing)? (?:(?:it|one|a host|the host) )?(?:on|off)\b": "power on, power off",
    r"\bcontrol plane's address\b": "control-plane VIP",
    r"\btakes over\b|\btake over what\b": "take ownership, or adopt",
    r"\bis switched\b": "control power",
}
EXEMPT = {
    "rules/add_ons/losses.py": "its texts are part of the digest with which people acknowledge a loss of data",
}
PUBLISHED = ["docs/api.md", "docs/reasons.md", "charts/sealcluster/values.yaml", "charts/sealcluster/files/alerts.yaml"]
TEMPLATES = ["charts/sealcluster/templates/NOTES.txt", "operator/sealcluster/ui/templates/*.j2"]
DIAGRAMS = ["docs/pictures/pipeline.svg", "docs/pictures/what-runs-where.svg"]


def findings(text):
    """Return each avoided term in the text, with the one to write instead."""
    text = " ".join(text.split())
    return [f"{found[0]!r}: write {term}" for pattern, term in AVOIDED.items() for found in re.finditer(pattern, text, re.IGNORECASE)]


def messages(source):
    """Yield the line and the text of each string of several words, except docstrings, which are for developers."""
    nodes = list(ast.walk(ast.parse(source)))
    docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
    for node in nodes:
        is_text = isinstance(node, ast.Constant) and isinstance(node.value, str)
        if is_text and " " in node.value and node not in docstrings:
            yield node.lineno, node.value


def help_texts(command, name):
    """Yield the name and each help text of the command, its options and its subcommands."""
    for text in (command.help, command.short_help, command.epilog, *(getattr(param, "help", None) for param in command.params)):
        yield name, text or ""
    for word, subcommand in getattr(command, "commands", {}).items():
        yield from help_texts(subcommand, f"{name} {word}")


@pytest.mark.parametrize(
    ("text", "found"),
    [
        ("replace the certificate\n    authorities", ["'authorities': write CA"]),
        ("delete the claim and the PersistentVolume", ["'delete the claim': write PVC"]),
        ("Switch a host on.", ["'Switch a host on': write power on, power off"]),
        ("run rotate-authorities; certificate-authority-data: x", []),
        ("the host is not claimed; it is recommended", []),
    ],
)
def test_avoided_terms_are_told_from_released_names(text, found):
    assert findings(text) == found


def test_messages_are_told_from_docstrings_and_keys():
    assert list(messages('"""A docstring."""\nx = {"key": f"a message {y}"}')) == [(2, "a message ")]


def test_the_help_has_the_standard_terms():
    texts = list(help_texts(typer.main.get_command(app), "sealcluster"))
    assert "sealcluster power cycle" in dict(texts)
    assert [f"{name}: {found}" for name, text in texts for found in findings(text)] == []


@pytest.mark.parametrize("pattern", [*PUBLISHED, *TEMPLATES, *DIAGRAMS])
def test_the_api_the_reasons_the_chart_the_diagrams_and_the_live_page_have_the_standard_terms(pattern):
    text = "\n".join(path.read_text() for path in ROOT.glob(pattern))
    assert text
    assert findings(re.sub(r"`[^`\n]*`", "``", text)) == []  # released names stand in backticks


def test_messages_have_the_standard_terms():
    names = [str(path.relative_to(PRODUCT)) for path in sorted(PRODUCT.rglob("*.py"))]
    found = [
        f"{name}:{line}: {finding}"
        for name in names
        if not name.startswith(tuple(EXEMPT))
        for line, text in messages((PRODUCT / name).read_text())
        for finding in findings(text)
    ]
    assert found == []
