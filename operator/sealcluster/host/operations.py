"""Turns an operation of `core.ops` into its scripts and input files.

The inputs travel to the host as a tar. All files have mode 0600, and everything below `in/` is deleted when the job ends.
"""

from __future__ import annotations

import hashlib
from dataclasses import dataclass

from sealcluster.core.ops import DECLARATIONS, Content, Exports, Inputs, Op, Program, tar_of
from sealcluster.host.scripts import assign, exports, program, with_libraries

SHARED = ("base", "journal", "op")
"""Libraries that every operation has."""


class JobFiles:
    """The files in a job's directory."""

    def __init__(self, inputs: Inputs) -> None:
        self._files: dict[str, bytes] = {"in/vars": assign(inputs.values).encode() + b"\n"}
        for path, content in inputs.files.items():
            self.put(path, content)
        if inputs.placed is None:
            return
        rows, sums = [], []
        for number, (path, mode, content) in enumerate(inputs.placed):
            self.put(f"in/files/{number}", content)
            rows.append(f"{mode:04o} {number} {path}\n")
            sums.append(f"{hashlib.sha256(self._files[f'in/files/{number}']).hexdigest()}  {path}\n")
        self.put("in/files.list", "".join(rows)).put("in/files.sums", "".join(sums))

    def put(self, path: str, content: Content) -> JobFiles:
        """Add a file."""
        if isinstance(content, Program):
            content = program(content.name, content.values)
        elif isinstance(content, Exports):
            content = exports(content.env)
        self._files[path] = content.encode() if isinstance(content, str) else content
        return self

    def include(self, directory: str, other: JobFiles) -> None:
        """Add the files of another job below this directory."""
        self._files.update((f"{directory}/{path}", content) for path, content in other._files.items())

    def tar(self) -> bytes:
        """The files as a tar archive."""
        return tar_of(self._files, 0o600)


@dataclass(frozen=True, slots=True)
class Recipe:
    """Names of the scripts that follow the shared libraries, in order, and their inputs."""

    scripts: tuple[str, ...]
    inputs: JobFiles


def recipe(op: Op) -> Recipe:
    """The recipe of this operation. Raises ValueError for a field that its script could not read."""
    scripts = tuple(name for name in with_libraries(DECLARATIONS[type(op)].script) if name not in SHARED)
    try:
        return Recipe(scripts, JobFiles(op.inputs()))
    except ValueError as error:
        raise ValueError(f"preparing the operation {type(op).__name__}: {error}") from error
