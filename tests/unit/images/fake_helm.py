"""A `helm` for tests. It prints a pod whose image is the value `image`, and notes what it was given."""

import json
import shlex
import sys
from pathlib import Path
from typing import Any

import pytest

_PROGRAM = """
import json, os, pathlib, sys, tarfile, yaml

words = sys.argv[1:]
values = yaml.safe_load(pathlib.Path(words[words.index("--values") + 1]).read_text())
members = tarfile.open(words[2]).getnames() if words[2].endswith(".tgz") else []
with open({notes!r}, "a") as notes:
    print(json.dumps(dict(words=words, values=values, members=members, env=list(os.environ))), file=notes)
container = dict(name="web", image=values.get("image", "quay.io/acme/web:2"), args=values.get("args", []))
print(json.dumps(dict(kind="Pod", spec=dict(containers=[container]))))
"""


class FakeHelm:
    """The only program on the PATH."""

    def __init__(self, folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        folder.mkdir()
        self._notes = folder / "calls"
        self._notes.touch()
        # The path of this Python may have spaces, which cannot stand after #!.
        command = shlex.join([sys.executable, "-I", "-c", _PROGRAM.format(notes=str(self._notes))])
        (folder / "helm").write_text(f'#!/bin/sh\nunset PWD SHLVL\nexec {command} "$@"\n')
        (folder / "helm").chmod(0o700)
        monkeypatch.setenv("PATH", str(folder))

    @property
    def calls(self) -> list[dict[str, Any]]:
        """For each call its `words`, `values`, the `members` of a packed chart, and the names in its `env`."""
        return [json.loads(line) for line in self._notes.read_text().splitlines()]
