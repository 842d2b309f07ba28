"""The command line prints only through the few functions that escape control characters."""

import re
from pathlib import Path

import pytest

from sealcluster import cli

PACKAGE = Path(cli.__file__).parent
UNESCAPED = re.compile(r"\btyper\.s?echo\b|\bsys\.std(?:out|err)\.(?:write|buffer)\b|\b(?:Text|Console)[(.]")
ESCAPE = {"output/terminal.py", "output/colors.py"}


@pytest.mark.parametrize(
    "line", ["typer.echo(name)", "sys.stderr.write(name)", "Text(name)", "Text.from_ansi(name)", "Console().print(name)"]
)
def test_a_way_around_them_is_found(line):
    assert UNESCAPED.search(line)


def test_no_other_module_prints_by_itself():
    sources = {str(file.relative_to(PACKAGE)): file.read_text() for file in PACKAGE.rglob("*.py")}
    found = {name: match[0] for name, source in sources.items() if name not in ESCAPE and (match := UNESCAPED.search(source))}
    assert found == {}, "use `echo` of output/terminal.py, or `styled` and `make_console` of output/colors.py"
