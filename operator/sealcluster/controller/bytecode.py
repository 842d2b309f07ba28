"""Keeps the bytecode of imported modules in the content store, because the operator's image has none and is read-only.

Python's own cache does not fit. It tells versions of a source apart by time and size, and files of the image have no times.
It also trusts a file that a power cut has damaged, and would then fail at every start.
"""

from __future__ import annotations

import logging
import marshal
import sys
from importlib import machinery
from importlib.util import source_hash
from pathlib import Path
from types import CodeType
from typing import Any

_CHECKSUM_BYTES = 8

log = logging.getLogger("sealcluster.controller")


def cache_in(store: Path) -> None:
    """Compile each module that is imported from now on only if the store lacks its bytecode."""
    folder = store / "bytecode"
    try:
        store.mkdir(mode=0o700, parents=True, exist_ok=True)
        folder.mkdir(mode=0o700, exist_ok=True)
    except OSError as error:
        log.debug("starting without a cache for bytecode: %s", error)
        return

    class Loader(machinery.SourceFileLoader):
        """Python calls `source_to_code` only for modules that have no bytecode beside them."""

        def source_to_code(self, data: Any, path: Any, *_more: Any, **_options: Any) -> CodeType:  # type: ignore[override]  # static in the stubs only
            """Return the code of a module."""
            return _code(folder, data, path)

    loaders = (
        (machinery.ExtensionFileLoader, machinery.EXTENSION_SUFFIXES),
        (Loader, machinery.SOURCE_SUFFIXES),
        (machinery.SourcelessFileLoader, machinery.BYTECODE_SUFFIXES),
    )
    sys.path_hooks.insert(0, machinery.FileFinder.path_hook(*loaders))
    sys.path_importer_cache.clear()


def _code(folder: Path, source: bytes, path: str) -> CodeType:
    """Return the stored code of a source. Compiles and stores it if that is missing, damaged or made from anything else."""
    file = folder / source_hash(path.encode(errors="replace")).hex()
    origin = f"{sys.version} {sys.flags.optimize} {path}\n".encode(errors="replace") + source
    stored = _read(file)
    checksum, bytecode = stored[:_CHECKSUM_BYTES], stored[_CHECKSUM_BYTES:]
    if checksum == source_hash(origin + bytecode):
        code: CodeType = marshal.loads(bytecode)  # nosec B302  # only the operator writes to its store
        return code
    code = compile(source, path, "exec", dont_inherit=True)
    bytecode = marshal.dumps(code)
    try:
        file.write_bytes(source_hash(origin + bytecode) + bytecode)
    except OSError as error:
        log.debug("storing the bytecode of %s: %s", path, error)
    return code


def _read(file: Path) -> bytes:
    """Return the content of a file; nothing if it cannot be read."""
    try:
        return file.read_bytes()
    except OSError:
        return b""
