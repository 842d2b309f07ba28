"""References and short names of the images that people name on the command line."""

import re
from pathlib import Path

from sealcluster.core.errors import invalid_spec

_FILE_SUFFIXES = (".tar", ".tar.gz", ".tgz", ".gz")
_ARCHIVES = ("oci-archive", "docker-archive")


def image_reference(text: str, transport: str = "oci-archive") -> str:
    """Returns an image reference. A file becomes an archive reference with an absolute path, so that later commands find it."""
    if transport not in _ARCHIVES:
        raise invalid_spec(f"reading --transport: {transport!r} must be one of {', '.join(_ARCHIVES)}")
    kind, colon, rest = text.partition(":")
    if colon and kind in _ARCHIVES:
        path, colon, tag = rest.partition(":")
        return f"{kind}:{Path(path).absolute()}{colon}{tag}"
    if text.endswith(_FILE_SUFFIXES) and Path(text).is_file():
        return f"{transport}:{Path(text).absolute()}"
    if text.endswith(_FILE_SUFFIXES) and not colon:  # a mistyped file name must not be taken for a repository on Docker Hub
        raise invalid_spec(f"opening {text}: there is no such file", "check the path; for an image in a registry, add its tag")
    return text


def image_name(ref: str) -> str:
    """Returns a short name for an image: the last part of its repository or file name."""
    kind, _, rest = ref.partition(":")
    if kind in _ARCHIVES:
        base = re.sub(r"(\.tar)?(\.gz|\.tgz)?$", "", rest.partition(":")[0].rsplit("/", 1)[-1])
    else:
        base = ref.partition("@")[0].rsplit("/", 1)[-1].partition(":")[0]
    return re.sub(r"[^a-z0-9]+", "-", base.lower()).strip("-")[:55].strip("-") or "image"


def image_repository(ref: str) -> str:
    """Returns a reference without its version; for an archive, the file."""
    kind, _, rest = ref.partition(":")
    if kind in _ARCHIVES:
        return f"{kind}:{rest.partition(':')[0]}"
    path, slash, last = ref.partition("@")[0].rpartition("/")
    return f"{path}{slash}{last.partition(':')[0]}"
