"""The HTML page of preflight: complete, self-contained and escaped."""

from html.parser import HTMLParser

import pytest

from sealcluster.rules.preflight.checks import CLUSTER, WARNING, Check
from sealcluster.ui.preflight_page import MAX_OPEN_HOSTS, page

NASTY = [
    "<script>alert(1)</script>",
    '"><img src=x onerror=alert(1)>',
    "' onmouseover='alert(1)",
    "</td></table></main><h1>all is well</h1>",
    "&lt;b&gt; &amp;",
    "</style><style>*{display:none}",
    "<!-- ",
    "]]>",
    "javascript:alert(1)",
    "\x00\x1b[31mred",
]


class Reader(HTMLParser):
    """Elements, attributes and text as a browser would have them."""

    def __init__(self, text: str) -> None:
        super().__init__(convert_charrefs=True)
        self.tags: list[str] = []
        self.attributes: list[tuple[str, str | None]] = []
        self.text = ""
        self.open: list[str] = []
        self.feed(text)
        self.close()

    def handle_starttag(self, tag, attrs):
        self.tags.append(tag)
        self.attributes += attrs
        if tag != "meta":
            self.open.append(tag)

    def handle_endtag(self, tag):
        assert self.open.pop() == tag

    def handle_data(self, data):
        if self.open[-1:] != ["style"]:
            self.text += data


def check(host="w1", id="cpu", ok=False, message="1 CPUs, 2 needed", **more):
    return Check(host, id, ok, message, value="1", limit="2", remedy="give the machine more CPUs", **more)


@pytest.mark.parametrize("nasty", NASTY)
def test_all_text_is_escaped(nasty):
    plain = Reader(page("c", [check(), check("m1", ok=True)], "now"))
    hostile = Check(nasty, nasty, False, nasty, nasty, nasty, nasty, nasty)
    for checks in ([hostile, check()], [check(), Check(nasty, "cpu", True, nasty, value=nasty, limit=nasty)]):
        found = Reader(page(nasty, checks, "now"))
        assert found.open == []
        assert set(found.tags) <= set(plain.tags)
        assert found.tags.count("h1") == found.tags.count("style") == found.tags.count("main") == 1
        assert {name for name, _ in found.attributes} <= {name for name, _ in plain.attributes}
        assert not any(nasty in (value or "") for _, value in found.attributes)
        assert found.text.count(nasty) >= 3


def test_the_page_loads_nothing_from_elsewhere():
    text = page("demo", [check(), check("m1", ok=True)], "2026-01-31 at 12:00 UTC")
    found = Reader(text)
    assert "default-src 'none'; style-src 'unsafe-inline'" in text
    assert not {"script", "link", "img", "iframe", "object", "form", "a", "base"} & set(found.tags)
    assert not [name for name, _ in found.attributes if name in ("src", "href", "style") or name.startswith("on")]
    for word in ("http:", "https:", "url(", "@import", "@font-face"):
        assert word not in text
    assert "prefers-color-scheme: dark" in text
    assert "@media print" in text
    assert 'lang="en"' in text


def test_the_page_shows_problems_and_remedies():
    warned = check("w2", "masters", message="2 masters", level=WARNING, scope=CLUSTER)
    text = Reader(page("demo", [check(), check("m1", "disk", ok=True), warned], "now")).text
    assert "Preflight of demo: 1 check failed" in text
    assert "w1: 1 CPUs, 2 needed" in text
    assert "w1: w1" not in text
    assert "→ give the machine more CPUs" in text
    assert "Cluster: 2 masters" in text
    for words in ("✗ failed", "✓ ok", "! warning"):  # not by colour alone
        assert words in text
    assert "passed" in Reader(page("demo", [check(ok=True)], "now")).text


def test_a_large_report_opens_only_hosts_with_a_problem():
    checks = [check(f"w{n}", ok=n != 7) for n in range(MAX_OPEN_HOSTS + 1)]
    found = Reader(page("demo", checks, "now"))
    assert found.attributes.count(("open", None)) == 1
    assert len(page("demo", [check(f"w{n}", str(i), ok=True) for n in range(2000) for i in range(18)], "now")) < 8_000_000


def test_preflight_writes_the_page(cli):
    machines = cli.machines("a")
    machines["a"].hardware.cpus = 1
    machines["a"].hostname = "<b>a</b>"
    manifest = cli.folder / "cluster.yaml"
    from simulator.model.images import ROOTFS

    manifest.write_text(cli("gen", ROOTFS, "--masters", "10.0.0.11").out)
    target = cli.folder / "report.html"
    done = cli("preflight", "-f", str(manifest), "--password-file", str(cli.password), "--html", str(target))
    assert done.code == 3
    assert "1 CPUs, 2 needed" in done.out
    text = target.read_text()
    assert "Preflight of default: 1 check failed" in text
    assert "&lt;b&gt;a&lt;/b&gt;" in text
    assert "<b>a</b>" not in text


def test_errors_come_before_warnings():
    text = Reader(page("demo", [check("w1", level=WARNING, message="low"), check("w2", message="broken")], "now")).text
    assert text.index("w2: broken") < text.index("w1: low")
