"""What application images that were made for sealos take for granted: one fixed host that runs them all, and the program `sealos` there."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from pathlib import PurePosixPath

from sealcluster.core.images import ImageInfo

_COPY = re.compile(r"(cp|install|chmod|ln|mkdir)\s[^;&|`]*")
_SEALOS = re.compile(r"(?<![\w.-])sealos[ \t]+(exec|scp)\b")
_COMMENT = re.compile(r"^[ \t]*#.*$", re.MULTILINE)


def installs_tool(image: ImageInfo, commands: Sequence[str]) -> bool:
    """True if the commands only put programs on the host that runs them, such as Helm. They can be repeated on another host."""
    repository = image.ref.rpartition("/")[2].partition("@")[0].partition(":")[0]
    if "helm" in (image.name, repository):
        return True
    steps = [step.strip() for command in commands for step in command.split("&&")]
    return bool(steps) and all(_COPY.fullmatch(step) for step in steps)


def sealos_call(commands: Sequence[str], files: Mapping[str, str]) -> str:
    """Where the commands, or a script that they lead to, call `sealos exec` or `sealos scp`; empty if nowhere.

    `files` are the image's text files by path. Scripts that nothing names, such as those that uninstall, do not count.
    """
    unread = {path: text for path, text in files.items() if path.endswith(".sh") or text.startswith("#!")}
    found = [("a command", command) for command in commands]
    for place, text in found:  # grows by the scripts that each text names
        code = _COMMENT.sub("", text)
        if call := _SEALOS.search(code):
            return f"{place} calls `sealos {call[1]}`"
        names = set(re.findall(r"[\w.-]+", code))
        found.extend((path, unread.pop(path)) for path in tuple(unread) if PurePosixPath(path).name in names)
    return ""
