"""Every awk program that we ship parses in gawk and in mawk, also one that no other test reaches."""

import ast
import re
import subprocess
from collections.abc import Iterator

import pytest

from labkit.manifests import ROOT
from sealcluster.core.keys.kubeconfigs import COMPLETE_AWK
from sealcluster.host.scripts import source
from sshkit import tool_sets

PACKAGE = "operator/sealcluster"
RECIPES = f"{PACKAGE}/images/builtin/recipes"
REFUSED = {"gawk": [f"{RECIPES}/kubernetes/{revision}/scripts/check-containerd.sh" for revision in ("r3", "r5")], "mawk": []}
"""Released recipes never change. These have one regular expression in which gawk takes `[.` for the start of a collating symbol."""
RELEASED, CORRECTED = "/[[.,]cri[].,]/", "/[.,[]cri[].,]/"

SEND_QUERY = re.findall(r"\bsend_query='([^']*)'", source("network_probe"))[0]
INDIRECT = {
    (f"{PACKAGE}/host/scripts/operations/op_install_certificates.sh", '"$complete"'): COMPLETE_AWK,
    (f"{PACKAGE}/host/scripts/libraries/network_probe.sh", '"$2"'): SEND_QUERY,
    (f"{PACKAGE}/host/scripts/libraries/network_probe.sh", '"$3"'): SEND_QUERY,
}
"""The programs that a call takes from a variable, by file and argument."""
ONLY_NAMED = {
    f"{PACKAGE}/core/images/needs.py": r"awk bash base64 .*",
    f"{PACKAGE}/rules/preflight/commands.py": r"g?awk",
    "docs/design/testing.md": r"make test-gawk|sh\npython -m sshkit\.tool_sets gawk pytest \S+\n",
}
"""Patterns of the strings that name the command or its package, and call nothing."""

_NAME = re.compile(r"(?<![\w.$])(?<!GNU )[gmn]?awk(?![\w-])")
_GAP = r"(?:[ \t]|\\\n)+"
_WORD = r"""(?:'[^']*'|"(?:\$\([^()]*\)|\\.|[^"\\])*"|\\.|[^\s'"\\|&;<>()])+"""
_ARGUMENTS = re.compile(rf"(?:{_GAP}-[Fv](?:{_GAP})?{_WORD})*{_GAP}({_WORD})")
_COMPUTED = "\0"
"""Stands for a field of an f-string."""


def code_in(name: str, text: str) -> list[str]:
    """Returns the parts of a file that a shell may get: the strings of Python, the code of a page, or else all of it."""
    if name.endswith(".py"):
        return list(_strings(ast.parse(text)))
    if name.endswith(".md"):
        return [code for _, code in re.findall(r"(?s)(`+|~~~)(.+?)\1", text) if len(code.split()) > 1]
    return [text]


def _strings(node: ast.AST) -> Iterator[str]:
    is_docstring = isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)
    if isinstance(node, ast.JoinedStr):
        yield "".join(part.value if isinstance(part, ast.Constant) else _COMPUTED for part in node.values)
        yield from (text for part in node.values if isinstance(part, ast.FormattedValue) for text in _strings(part))
    elif isinstance(node, ast.Constant):
        yield node.value.decode(errors="replace") if isinstance(node.value, bytes) else str(node.value)
    elif not is_docstring:
        yield from (text for child in ast.iter_child_nodes(node) for text in _strings(child))


def programs_in(name: str, text: str) -> Iterator[str]:
    """Yields the program of each call of awk in a file. Raises ValueError for a call whose program it cannot tell."""
    for code in code_in(name, text):
        if re.fullmatch(ONLY_NAMED.get(name, ""), code):
            continue
        for call in _NAME.finditer(code):
            is_comment = code[: call.start()].rpartition("\n")[2].lstrip().startswith("# ")
            if not is_comment:
                yield _program(name, code[call.end() :])


def _program(name: str, arguments: str) -> str:
    found = _ARGUMENTS.match(arguments)
    word = found[1] if found else ""
    if re.fullmatch(rf"'[^'{_COMPUTED}]+'|\d+", word):
        return word.strip("'")
    if (name, word) in INDIRECT:
        return INDIRECT[name, word]
    remedy = "write it in one pair of single quotes, or list it in INDIRECT; list a text that calls nothing in ONLY_NAMED"
    raise ValueError(f"{name}: cannot extract the program of `awk{arguments[:60]}`: {remedy}")


def complaint(awk: str, program: str) -> str:
    """Returns the errors and warnings of the parser. The two rules in front keep the program from running."""
    command = [awk, f"BEGIN {{ exit }} END {{ exit }}\n{program}"]
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    return done.stderr or (f"exit code {done.returncode}" if done.returncode else "")


@pytest.fixture(scope="module")
def shipped(needs_binaries):
    """The file and the text of each program outside the tests."""
    tool_sets.install()
    shipped = ("operator", "charts", "crds", "examples", "docs", "hack", "README.md")
    shipped += (":!hack/lab/rootfs", ":!hack/lab/sealab/machines")  # these name the packages of the lab's systems
    names = subprocess.check_output(["git", "grep", "--untracked", "-Ilz", "awk", "--", *shipped], cwd=ROOT, text=True).split("\0")[:-1]
    return [(name, program) for name in names for program in programs_in(name, (ROOT / name).read_text())]


@pytest.mark.parametrize("awk", REFUSED)
def test_every_program_parses(shipped, awk):
    assert len(shipped) > 70
    programs = [(name, text.replace(RELEASED, CORRECTED) if name in REFUSED[awk] else text) for name, text in shipped]
    assert [f"{name}: {said}" for name, text in programs if (said := complaint(awk, text))] == []


def test_each_listed_exception_is_needed(shipped):
    assert [name for name, text in shipped if name in REFUSED["gawk"] and complaint("gawk", text)] == REFUSED["gawk"]
    assert {(name, text) for (name, _), text in INDIRECT.items()} <= set(shipped)


@pytest.mark.parametrize("program", ["{ gensub(/a/, 1, 1) }", "{ match($0, /a/, parts) }", "{ a[1][2] = 3 }"])
def test_an_extension_of_gawk_is_noticed(shipped, program):
    assert (bool(complaint("gawk", program)), bool(complaint("mawk", program))) == (False, True)


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("a.sh", "# awk reads it\nx=$(cat | /usr/bin/awk '{ a }')"),
        ("a.sh", """awk -F '"' -F= -v b="$(cat "c d")" \\\n -v e=f '{ a }' file"""),
        ("a.yaml", "script: |\n  gawk '{ a }'"),
        ("a.md", "Hosts need awk, or `awk`.\n```sh\nawk '{ a }'\n```"),
        ("a.md", "Run `awk '{ a }'`."),
        ("a.py", """"It runs awk."\nrun(f"awk -v b={b} '{{ a }}'")"""),
        ("a.py", """run(b"awk '{ " b"a }'")"""),
    ],
)
def test_a_program_is_found_in_each_kind_of_file(name, text):
    assert list(programs_in(name, text)) == ["{ a }"]


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("a.sh", 'awk "$program"'),
        ("a.sh", "awk '/'$a'/'"),
        ("a.sh", "awk -f file"),
        ("a.sh", "awk '{ a }"),
        ("a.sh", "${AWK:-awk} '{ a }'"),
        ("a.awk", "#!/usr/bin/awk -f\n{ a }"),
        ("a.py", "run(['awk', '{ a }'])"),
        ("a.py", """run(f"awk '/{a}/'")"""),
    ],
)
def test_a_call_whose_program_cannot_be_extracted_fails(name, text):
    with pytest.raises(ValueError, match="cannot extract"):
        list(programs_in(name, text))
