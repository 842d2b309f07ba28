"""No host script flushes all file systems: it would wait for ever for a pod's volume whose server is gone."""

import re
import subprocess
from pathlib import Path

import pytest

from sealcluster.host import scripts

PACKAGE = Path(scripts.__file__).parents[1]
WORD = re.compile(r"\bsync\b")
CALL_WITH_FILE = re.compile(r'(?:^\s*|[;&|{!] |\b(?:if|then|else|do) )sync (?:-f )?(?:"|in/)')
"""Only the shell finds the function of flush.sh. `xargs`, `timeout` or `exec` would run the command."""


def code_of(text):
    return [line for line in text.splitlines() if not line.lstrip().startswith("#")]


def is_safe(line):
    return len(WORD.findall(line)) == len(CALL_WITH_FILE.findall(line))


@pytest.mark.parametrize("line", ["a && sync", 'sync -f "$a" || sync', "xargs -0 sync", 'timeout 5 sync "$a"', "sync 2>/dev/null"])
def test_a_flush_of_everything_is_found(line):
    assert not is_safe(line)


def test_every_sync_names_a_file_and_reaches_the_function():
    files = [file for file in PACKAGE.glob("host/scripts/*/*.sh") if file.name != "flush.sh"]
    assert files
    assert [(file.name, line) for file in files for line in code_of(file.read_text()) if not is_safe(line)] == []
    for program in PACKAGE.glob("host/scripts/programs/*.sh"):
        assert not WORD.search(scripts.assemble({}, program.stem)) or "flush" in scripts.with_libraries(program.stem), program.name


def test_the_scripts_of_images_which_lack_the_function_use_no_sync():
    files = list(PACKAGE.glob("images/**/*.sh"))
    assert files
    assert [file for file in files if any(map(WORD.search, code_of(file.read_text())))] == []


@pytest.mark.parametrize(
    ("tools", "calls"),
    [
        ({"sync": "GNU"}, ["sync a", "sync -f b", "sync c"]),
        ({"sync": "uutils"}, ["sync -f a", "sync -f b", "sync -f c"]),
        ({"sync": "uutils", "gnusync": "GNU"}, ["gnusync a", "gnusync -f b", "gnusync c"]),
    ],
)
def test_the_sync_in_rust_never_gets_a_file_without_an_option(tmp_path, tools, calls):
    (tmp_path / "xargs").symlink_to("/usr/bin/xargs")
    for name, maker in tools.items():
        (tmp_path / name).write_text(f'#!/bin/sh\n[ "$1" = --version ] && echo "sync ({maker} coreutils)" || echo {name} "$@"\n')
        (tmp_path / name).chmod(0o755)
    script = scripts.STRICT + scripts.assemble({}, "flush") + "sync a; sync -f b; echo c | sync_listed; : | sync_listed"
    done = subprocess.run(["/bin/sh", "-c", script], env={"PATH": str(tmp_path)}, capture_output=True, text=True, check=True)
    assert done.stdout.splitlines() == calls
