"""Built-in images, which SealCluster assembles from upstream's files: their names, and what one was built from. Pure."""

from __future__ import annotations

import json
import re
import textwrap
from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass, field

from sealcluster.api.built_in import NAMES, add_on_sources
from sealcluster.api.runtime_versions import RUNTIMES
from sealcluster.core.images.resolved import ImageInfo, version_numbers
from sealcluster.core.objects import MAX_TEXT

KUBERNETES = "kubernetes"
FLANNEL = "flannel"
CILIUM = "cilium"
POLICY_AGENT = "kube-network-policies"
"""The add-on that enforces NetworkPolicies, which Flannel ignores."""
DEFAULT_NETWORK = "flannel:v0.28.11"
"""The pod network that `run` gives a new cluster."""
RECIPE = "sealcluster.io/recipe"
"""Label of a built-in image with the revision of its recipe."""
PATCHED = "sealcluster.io/patched-"
"""With the name of a runtime, the label for a version that replaces that of the recipe."""
UNPACKED = "sealcluster.io/unpacked"
"""Label of the image of a chart, with the container images that it names but that are not in it."""
UNCERTAIN = "sealcluster.io/uncertain"
"""Label of the image of a chart, with the reason why it may need container images of which nothing is known."""
OTHER_VALUES = "its bundle was written for other values"
"""One such reason."""
BUILT_FROM = "built-from.json"
"""File at the root of an image that lists its inputs."""

_NAMES_PER_WARNING = 350
"""Characters. With its sentence, such a list fits into a warning of the status."""
_BUILT_IN = re.compile(rf"^({'|'.join(NAMES)})(:[^/@]*)?$")


def is_built_in(ref: str) -> bool:
    """Whether the reference is the short name of a built-in image. Its tag may still be no valid version."""
    return _BUILT_IN.fullmatch(ref) is not None


def newest_release(add_on: str) -> str:
    """Return the reference of the newest release of a built-in add-on."""
    return f"{add_on}:v{max(add_on_sources(add_on)['releases'], key=version_numbers)}"


def is_chart(ref: str) -> bool:
    """Whether the reference names a Helm chart, from which an image is built."""
    return ref.startswith("chart:") and "://" in ref


@dataclass(frozen=True, slots=True)
class ChartScan:
    """What chooses the container images that are packed with a chart."""

    values: str = field(default="{}", repr=False)
    """As JSON."""
    images: tuple[str, ...] = ()
    excluded: tuple[str, ...] = ()
    kubernetes: str = ""
    """The version for which the chart is rendered; empty if it is unknown."""
    release: str = ""
    """Default: the name of the chart."""
    namespace: str = ""
    """Default: the name of the release."""
    lacks_values: bool = False
    """True while a Secret or ConfigMap with values is missing. The chart is not rendered then."""
    settings: str = ""
    """Digest of what the entry sets, without the content of Secrets; empty if it sets nothing. Bundles name the image with it."""
    provisional: bool = False
    """True if the recorded image may lack what these settings need. One that was bundled for them then takes its place."""


@dataclass(frozen=True, slots=True)
class Input:
    """A file or a container image that went into an image."""

    name: str
    version: str
    source: str
    """Upstream's address (``HOST/PATH``) or the reference of the container image, whichever mirror delivered it."""
    digest: str
    """``sha256:<hex>`` of the file, or of the container image's manifest for this architecture."""


@dataclass(frozen=True, slots=True)
class Origin:
    """How the image behind a built-in name or a chart is made."""

    recipe: int = 0
    """Revision of the recipe. 0: the newest."""
    inputs: Mapping[str, str] = field(default_factory=dict)
    """The digests that the inputs must have, by source. Empty: whatever upstream publishes."""
    docker_hub: bool = False
    """True if the name means an image on Docker Hub, because the cluster used it before there were built-in images."""
    scan: ChartScan | None = None
    previous: str = ""
    """For a chart whose settings have changed, the digest of its image so far. It stays unless a bundle has one that fits better."""
    minimums: Mapping[str, str] = field(default_factory=dict)
    """Minimum versions of containerd and runc, by name."""


def built_from(inputs: Iterable[Input]) -> bytes:
    """The content of `BUILT_FROM`. It is part of the image's digest, so its form must never change."""
    listed = [asdict(item) for item in sorted(inputs, key=lambda item: item.source)]
    return json.dumps({"inputs": listed}, indent=1, sort_keys=True).encode() + b"\n"


def inputs_of(image: ImageInfo) -> tuple[Input, ...]:
    """What the image says it was built from; empty for images of other builders."""
    try:
        listed = json.loads(image.small_files.get(BUILT_FROM, ""))["inputs"]
        return tuple(Input(*(str(item[key]) for key in ("name", "version", "source", "digest"))) for item in listed)
    except (ValueError, TypeError, KeyError, RecursionError):
        return ()


def recipe_of(image: ImageInfo) -> int:
    """Revision of the recipe that made the image; 0 if none did."""
    text = image.labels.get(RECIPE, "")
    return int(text) if re.fullmatch(r"[0-9]{1,6}", text) else 0


def patches_of(image: ImageInfo) -> dict[str, str]:
    """Return the versions of containerd and runc that the image has in place of its recipe's."""
    return {name: image.labels[PATCHED + name] for name in RUNTIMES if PATCHED + name in image.labels}


def origin_of(image: ImageInfo, asked: Origin) -> Origin:
    """How to get exactly this image again, which was resolved with `asked`."""
    if asked.docker_hub or not (recipe_of(image) or asked.scan):
        return asked
    return Origin(recipe_of(image), {item.source: item.digest for item in inputs_of(image)}, minimums=patches_of(image))


def packing_warnings(name: str, image: ImageInfo) -> list[str]:
    """Return warnings of the container images that the image of a chart lacks. A long list is spread over several."""
    advice = "if pods need them offline, list them in its chart.images"
    found = []
    if why := image.labels.get(UNCERTAIN):
        remedy = "write one with `sealcluster image bundle --manifest FILE`" if why == OTHER_VALUES else advice
        found.append(f"{name} may use images that are not packed, because {why}; {remedy}")
    unpacked = image.labels.get(UNPACKED, "")
    if len(unpacked) == MAX_TEXT:  # earlier releases cut the list there, and their images never change
        unpacked += " (the list may be cut off)"
    lists = textwrap.wrap(unpacked, _NAMES_PER_WARNING, break_long_words=False, break_on_hyphens=False)
    return found + [f"{name} names images that are not packed; {advice}: {names.rstrip(',')}" for names in lists]


def collision(images: Iterable[ImageInfo]) -> str:
    """Describes two different container images, from different registries, that the cluster's registry knows by one name; empty if none."""
    seen: dict[tuple[str, str], tuple[Input, str]] = {}
    for image in images:
        tags = set(image.registry.tags())
        for item in inputs_of(image):
            if (item.name, item.version) not in tags or "@" in item.source:
                continue
            first, owner = seen.setdefault((item.name, item.version), (item, image.name))
            if first.source != item.source and first.digest != item.digest:
                return (
                    f"{first.source} in image {owner} and {item.source} in image {image.name} differ, "
                    f"but the cluster's registry knows both as {item.name}:{item.version}"
                )
    return ""
