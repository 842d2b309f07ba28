"""Files on a host that depend on the spec: rendered templates and files changed by Config objects. Pure.

Every plan needs these files for every host. Their inputs hardly ever change, so the results are cached.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from sys import getsizeof

from sealcluster.api.conditions import Reason
from sealcluster.core.digest import digest
from sealcluster.core.errors import TerminalError
from sealcluster.core.host_view import HostView
from sealcluster.core.images import ImageInfo, image_set
from sealcluster.core.ops import File
from sealcluster.core.view import ClusterView
from sealcluster.render.cache import SizedCache
from sealcluster.render.configs import ConfigChange, ConfigError, apply_config
from sealcluster.render.gotemplate.budget import Budget
from sealcluster.render.gotemplate.template import TemplateError, render
from sealcluster.rules.environment import application_env, host_env

TEMPLATE_SUFFIX = ".tmpl"
GROUP_AND_OTHERS = 0o077
"""Permissions to remove from files with secrets, so that only root can read them."""
PACKED_MODE = 0o755
"""Mode of the image's files on a host. One that may be a script keeps it when text is added."""
IMAGE = "image"
SPEC = "spec"
SECRET = "Secret"
"""Sources of a change's text. The fourth is ``ConfigMap``."""
MAX_MERGED = 1 << 20
"""Characters of YAML that all merges of one image may read. Without this limit, a thousand small merges would take longer than a large one."""

_CHART_VALUES = re.compile(r"charts/[^/]+\.values\.yaml\.tmpl")

Texts = dict[str, tuple[str, int]]
"""Text and mode by path."""


@dataclass(frozen=True, slots=True)
class _Inputs:
    """All inputs of an image's files except the environment. Equal inputs give equal files."""

    image: str
    templates: tuple[tuple[str, str], ...] = field(repr=False)
    modes: tuple[tuple[str, int], ...]
    changes: tuple[tuple[ConfigChange, str], ...] = field(repr=False)
    """Changes and the sources of their texts."""
    originals: tuple[tuple[str, str], ...] = field(repr=False)
    opaque: frozenset[str]


@dataclass(frozen=True, slots=True)
class _CachedError:
    """Arguments of an error. The exception itself cannot be cached: its traceback grows each time it is raised."""

    message: str
    reason: Reason
    remedy: str


_cache: SizedCache[tuple[File, ...] | _CachedError] = SizedCache(16 << 20)


def rootfs_files(view: ClusterView, host: HostView) -> tuple[File, ...]:
    """Files of the rootfs and patch images, with paths relative to the root file system. Later images win."""
    return _render_cached(view, image_set(view.desired_images(host)), host_env(view, host))


def application_files(view: ClusterView, host: HostView, image: ImageInfo) -> tuple[File, ...]:
    """Files of an application image, with paths relative to its working directory."""
    return _render_cached(view, (image,), application_env(view, host, image))


def add_on_files(view: ClusterView, image: ImageInfo, env: Mapping[str, str], data: Mapping[str, object]) -> tuple[File, ...]:
    """Files of an add-on. Its templates also see `data`, and the values of its charts may be templates too."""
    values = {path: text for path, text in image.other_texts.items() if _CHART_VALUES.fullmatch(path)}
    return _render_cached(view, (replace(image, templates={**image.templates, **values}),), env, json.dumps(data, sort_keys=True))


def files_digest(files: Iterable[File]) -> str:
    """Digest of paths, modes and contents."""
    return digest(*(part for f in files for part in (f.path, f"{f.mode:o}", f.content)))


def _render_cached(view: ClusterView, images: Sequence[ImageInfo], env: Mapping[str, str], more: str = "{}") -> tuple[File, ...]:
    """Return the rendered and changed files of the images. `more`: further data for the templates, as JSON."""
    inputs = tuple(_inputs(view, image) for image in images)
    password = view.registry_password

    def compute() -> tuple[File, ...] | _CachedError:
        texts: Texts = {}
        try:
            for image in inputs:
                texts.update(_render(image, env, json.loads(more)))
        except TerminalError as error:
            return _CachedError(error.message, error.reason, error.remedy)
        return _files(texts, password)

    def size(result: tuple[File, ...] | _CachedError) -> int:
        files = () if isinstance(result, _CachedError) else result
        texts = [("", more), *env.items(), *(pair for image in inputs for pair in (*image.templates, *image.originals))]
        texts += [("", change.data) for image in inputs for change, _ in image.changes]
        return sum(getsizeof(key) + getsizeof(text) for key, text in texts) + sum(len(file.content) for file in files)

    result = _cache.get((inputs, tuple(env.items()), password, more), compute, size)
    if isinstance(result, _CachedError):
        raise TerminalError(result.message, reason=result.reason, step="render", remedy=result.remedy)
    return result


def _inputs(view: ClusterView, image: ImageInfo) -> _Inputs:
    changes = tuple(_changes(view, image))
    changed = {change.path for change, _ in changes}
    others = {change.path for change, _ in changes if change.strategy != "override" and change.path in image.other_texts}
    return _Inputs(
        image=image.name,
        templates=tuple(image.templates.items()),
        modes=(*image.modes.items(), *((path, PACKED_MODE) for path in sorted(others))),
        changes=changes,
        originals=(
            *((path, image.small_files[path]) for path in sorted(changed) if path in image.small_files),
            *((path, image.other_texts[path]) for path in sorted(others)),
        ),
        opaque=frozenset((changed - others).intersection(image.opaque)) if changed else frozenset(),
    )


def _changes(view: ClusterView, image: ImageInfo) -> Iterable[tuple[ConfigChange, str]]:
    """Yields the changes in order, with the sources of their texts."""
    for document in image.configs:
        try:
            yield ConfigChange.from_document(document), IMAGE
        except ConfigError as error:
            raise TerminalError(
                f"reading config.yml of image {image.name}: {error}", reason=Reason.TEMPLATE_FAILED, step="render", remedy="fix the image"
            ) from error
    for config in view.spec.configs:
        if config.match is None or config.match == image.name:
            place = config.data_from.place if config.data_from is not None else None
            text = config.data if place is None else view.config_texts.get(place)
            if text is not None:
                yield ConfigChange(path=config.path, data=text, strategy=str(config.strategy)), place[0] if place is not None else SPEC


def _render(inputs: _Inputs, env: Mapping[str, str], more: Mapping[str, object]) -> Texts:
    """Applies the changes to templates and other files, then renders the templates."""
    data: dict[str, object] = {**env, "Env": dict(env), "Values": dict(env), **more}
    files: Texts = {}
    originals, templates, modes = dict(inputs.originals), dict(inputs.templates), dict(inputs.modes)
    secret: set[str] = set()
    merged = 0
    for change, source in inputs.changes:
        if source == SECRET:
            secret.add(change.path)
        old = templates[change.path] if change.path in templates else originals.get(change.path, "")
        merged += len(old) + len(change.data) if change.strategy == "merge" else 0
        new = _apply(inputs, change, old, source, merged)
        if change.path in templates:
            templates[change.path] = new
        else:
            originals[change.path] = new
            files[change.path] = (new, modes.get(change.path, 0o644))
    budget = Budget()
    for path, text in templates.items():
        target = path.removesuffix(TEMPLATE_SUFFIX)
        try:
            rendered = render(text, data, name=f"{inputs.image}:{path}", budget=budget)
        except TemplateError as error:
            raise TerminalError(
                f"rendering {path} of image {inputs.image}: {error}",
                reason=Reason.TEMPLATE_FAILED,
                step="render",
                remedy="fix the template in the image, or replace the file with an entry in spec.configs",
            ) from error
        if path in secret:
            secret.add(target)
        files[target] = (rendered, modes.get(path, modes.get(target, 0o644)))
    return {path: (text, mode & ~GROUP_AND_OTHERS if path in secret else mode) for path, (text, mode) in files.items()}


def _apply(inputs: _Inputs, change: ConfigChange, old: str, source: str, merged: int) -> str:
    try:
        if change.strategy != "override" and change.path in inputs.opaque:
            raise ConfigError(f"{change.strategy} supports only text files of at most 1 MiB; use override for this file")
        if merged > MAX_MERGED:
            raise ConfigError(
                f"the changes of this image merge more than {MAX_MERGED >> 20} MiB of text; use override for the largest files"
            )
        return apply_config(old, change)
    except ConfigError as error:
        by_image = source == IMAGE
        raise TerminalError(
            f"changing {change.path} of image {inputs.image} by {'its config.yml' if by_image else 'spec.configs'}: {error}",
            reason=Reason.TEMPLATE_FAILED if by_image else Reason.INVALID_SPEC,
            step="render",
            remedy="fix the image" if by_image else "fix spec.configs",
        ) from error


def _files(texts: Texts, password: str) -> tuple[File, ...]:
    """Converts texts to files. Only root may read files with the registry's password, as if their text came from a Secret."""
    return tuple(
        File(path, text.encode(), mode & ~GROUP_AND_OTHERS if password and password in text else mode)
        for path, (text, mode) in sorted(texts.items())
    )
