"""No example or message recommends a version of Kubernetes that has ended.

Kubernetes maintains three minor versions. They are counted from the newest tested one, so that the result does not depend on today's date.
"""

import ast
import re
from collections.abc import Iterator
from pathlib import Path

from labkit.docs import EXAMPLES, PAGES
from labkit.manifests import ROOT
from sealcluster.render.kubeadm.inputs import NEWEST_MINOR

OLDEST_MAINTAINED = NEWEST_MINOR - 2
IMAGE = re.compile(r"(?:kubernetes|kubectl)[:-]v?1\.([0-9]+)")
SUGGESTION = re.compile(r"(?:such as|write it as) \S*v1\.([0-9]+)")
MEASUREMENTS = ROOT / "docs/performance.md"
"""It names what was measured."""


def has_ended(pattern: re.Pattern[str], text: str) -> bool:
    return any(int(number) < OLDEST_MAINTAINED for number in pattern.findall(text))


def messages(path: Path) -> Iterator[str]:
    """Yield the texts of a Python file, except its docstrings."""
    nodes = list(ast.walk(ast.parse(path.read_text())))
    docstrings = {node.value for node in nodes if isinstance(node, ast.Expr)}
    yield from (node.value for node in nodes if isinstance(node, ast.Constant) and isinstance(node.value, str) and node not in docstrings)


def test_no_page_or_example_names_an_image_of_a_version_that_has_ended():
    lines = [(path.name, line) for path in (*PAGES, *EXAMPLES) if path != MEASUREMENTS for line in path.read_text().splitlines()]
    targets = [(name, line) for name, line in lines if "intermediateRefs" not in line]  # an upgrade only passes through those
    assert [(name, line) for name, line in targets if has_ended(IMAGE, line)] == []


def test_no_message_suggests_a_version_that_has_ended():
    texts = [text for path in (ROOT / "operator/sealcluster").rglob("*.py") for text in messages(path)]
    assert [text for text in texts if has_ended(IMAGE, text) or has_ended(SUGGESTION, text)] == []
