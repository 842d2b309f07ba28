"""Files on a host that depend on the spec: rendered templates and files changed by Config objects. Pure.

Every plan needs these files for every host. Their inputs hardly ever change, so the results are cached.
"""

import json
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from sys import getsizeof

from sealcluster.api.conditions import Reason
from sealcluster.api.remedies import Remedy
from sealcluster.core.digest import digest
from sealcluster.core.errors import TerminalError
from sealcluster.core.host_view import HostView
from sealcluster.core.images.resolved import ImageInfo, image_set
from sealcluster.core.ops import File
from sealcluster.core.view import ClusterView
from sealcluster.render.cache import SizedCache
from sealcluster.render.configs import ConfigChange, ConfigError, apply_config
from sealcluster.render.gotemplate.budget import Budget
from sealcluster.render.gotemplate.template import TemplateError, render
from sealcluster.rules.hosts.environment import application_env, host_env

TEMPLATE_SUFFIX = ".tmpl"
GROUP_AND_OTHERS = 0o077
"""Permissions to remove from files with secrets, so that only root can read them."""
DEFAULT_MODE = 0o644
"""Mode of a rendered or changed file for which the image has none."""
PACKED_MODE = 0o755
"""Mode of the image's files on a host. One that may be a script keeps it when text is added."""
IMAGE = "image"
SPEC = "spec"
SECRET = "Secret"
"""Sources of a change's text. The fourth is ``ConfigMap``."""
MAX_MERGED = 1 << 20
"""Characters of YAML that all merges of one image may read.

Without this limit, a thousand small merges would take longer than a large one.
"""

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
    """Path and text of each changed plain file, as the image has it."""
    opaque: frozenset[str]
    """Changed files whose text is not known, so that they can only be overridden."""


_cache: SizedCache[tuple[File, ...] | TerminalError] = SizedCache(16 << 20)


def rootfs_files(view: ClusterView, host: HostView) -> tuple[File, ...]:
    """Return the files of the rootfs and patch images, by their paths in the root file system. Later images win."""
    return _render_cached(view, image_set(view.desired_images(host)), host_env(view, host))


def application_files(view: ClusterView, host: HostView, image: ImageInfo) -> tuple[File, ...]:
    """Return the files of an application image, with paths relative to its working directory."""
    return _render_cached(view, (image,), application_env(view, host, image))


def add_on_files(
    view: ClusterView,
    image: ImageInfo,
    env: Mapping[str, str],
    data: Mapping[str, object],
) -> tuple[File, ...]:
    """Return the files of an add-on. Its templates also see `data`, and its charts' values may be templates too."""
    value_templates = {path: text for path, text in image.other_texts.items() if _CHART_VALUES.fullmatch(path)}
    image = replace(image, templates={**image.templates, **value_templates})
    return _render_cached(view, (image,), env, json.dumps(data, sort_keys=True))


def files_digest(files: Iterable[File]) -> str:
    """Return the digest of the files' paths, modes and contents."""
    fields: list[str | bytes] = []
    for file in files:
        fields += [file.path, f"{file.mode:o}", file.content]
    return digest(*fields)


def _render_cached(
    view: ClusterView,
    images: Sequence[ImageInfo],
    env: Mapping[str, str],
    extra_json: str = "{}",
) -> tuple[File, ...]:
    """Return the rendered and changed files of the images. `extra_json` holds further data for the templates."""
    inputs = tuple(_inputs(view, image) for image in images)
    password = view.registry_password

    def compute() -> tuple[File, ...] | TerminalError:
        texts: Texts = {}
        try:
            for image in inputs:
                texts.update(_render(image, env, json.loads(extra_json)))
        except TerminalError as error:
            return _failure(error.message, error.remedy, error.reason)  # never raised: its traceback would grow each time
        return _as_files(texts, password)

    def size(result: tuple[File, ...] | TerminalError) -> int:
        """Estimate the bytes that the cache holds for this entry: its key and its result."""
        texts = [("", extra_json), *env.items()]
        for image in inputs:
            texts += [*image.templates, *image.originals]
            texts += [("", change.data) for change, _ in image.changes]
        key_size = sum(getsizeof(name) + getsizeof(text) for name, text in texts)
        if isinstance(result, TerminalError):
            return key_size
        return key_size + sum(len(file.content) for file in result)

    result = _cache.get((inputs, tuple(env.items()), password, extra_json), compute, size)
    if isinstance(result, TerminalError):
        raise _failure(result.message, result.remedy, result.reason)
    return result


def _inputs(view: ClusterView, image: ImageInfo) -> _Inputs:
    """Collect what the files of an image are made from. Of its plain files, only the changed ones count."""
    changes = tuple(_changes(view, image))
    changed = {change.path for change, _ in changes}
    edited = {change.path for change, _ in changes if change.strategy != "override"}
    edited_others = sorted(path for path in edited if path in image.other_texts)

    originals = [(path, image.small_files[path]) for path in sorted(changed) if path in image.small_files]
    originals += [(path, image.other_texts[path]) for path in edited_others]
    opaque: set[str] = set()
    if changed:  # most images have no changes, and their list of files may be long
        opaque = changed.difference(edited_others).intersection(image.opaque)
    return _Inputs(
        image=image.name,
        templates=tuple(image.templates.items()),
        modes=(*image.modes.items(), *((path, PACKED_MODE) for path in edited_others)),
        changes=changes,
        originals=tuple(originals),
        opaque=frozenset(opaque),
    )


def _changes(view: ClusterView, image: ImageInfo) -> Iterable[tuple[ConfigChange, str]]:
    """Yield the changes of the image's config.yml, then those of `spec.configs`, each with the source of its text."""
    for document in image.configs:
        try:
            yield ConfigChange.from_document(document), IMAGE
        except ConfigError as error:
            raise _failure(f"reading config.yml of image {image.name}: {error}", "fix the image") from error
    for config in view.spec.configs:
        if config.match not in (None, image.name):
            continue
        if config.data_from is None:
            source = SPEC
            text = config.data
        else:
            source, _name, _key = config.data_from.place
            text = view.config_texts.get(config.data_from.place)
        if text is not None:
            yield ConfigChange(path=config.path, data=text, strategy=str(config.strategy)), source


def _render(inputs: _Inputs, env: Mapping[str, str], extra: Mapping[str, object]) -> Texts:
    """Apply the changes to an image's templates and plain files, then render the templates.

    Only root may read a file with text from a Secret.
    """
    templates, changed_files = _apply_changes(inputs)
    modes = dict(inputs.modes)
    files: Texts = {path: (text, modes.get(path, DEFAULT_MODE)) for path, text in changed_files.items()}
    secret_paths = {change.path for change, source in inputs.changes if source == SECRET}

    data: dict[str, object] = {**env, "Env": dict(env), "Values": dict(env), **extra}
    budget = Budget()
    for path, text in templates.items():
        target = path.removesuffix(TEMPLATE_SUFFIX)
        try:
            rendered = render(text, data, name=f"{inputs.image}:{path}", budget=budget)
        except TemplateError as error:
            raise _failure(
                f"rendering {path} of image {inputs.image}: {error}",
                "fix the template in the image, or replace the file with an entry in spec.configs",
            ) from error
        if path in secret_paths:
            secret_paths.add(target)
        files[target] = (rendered, modes.get(path, modes.get(target, DEFAULT_MODE)))

    for path in secret_paths.intersection(files):
        text, mode = files[path]
        files[path] = (text, mode & ~GROUP_AND_OTHERS)
    return files


def _apply_changes(inputs: _Inputs) -> tuple[dict[str, str], dict[str, str]]:
    """Apply an image's changes in order. Return its templates and its changed plain files, as texts by path."""
    originals = dict(inputs.originals)
    templates = dict(inputs.templates)
    changed_files: dict[str, str] = {}
    merged_size = 0
    for change, source in inputs.changes:
        texts = templates if change.path in templates else changed_files
        old = texts.get(change.path, originals.get(change.path, ""))
        if change.strategy == "merge":
            merged_size += len(old) + len(change.data)
        texts[change.path] = _apply_change(inputs, change, old, source, merged_size)
    return templates, changed_files


def _apply_change(inputs: _Inputs, change: ConfigChange, old: str, source: str, merged_size: int) -> str:
    """Return the text after one change. A failure raises a TerminalError that blames the image or the spec."""
    try:
        if change.strategy != "override" and change.path in inputs.opaque:
            message = f"{change.strategy} supports only text files of at most 1 MiB; use override for this file"
            raise ConfigError(message)
        if merged_size > MAX_MERGED:
            message = f"the changes of this image merge more than {MAX_MERGED >> 20} MiB of text"
            raise ConfigError(f"{message}; use override for the largest files")
        return apply_config(old, change)
    except ConfigError as error:
        if source == IMAGE:
            raise _failure(f"changing {change.path} of image {inputs.image} by its config.yml: {error}", "fix the image") from error
        raise _failure(
            f"changing {change.path} of image {inputs.image} by spec.configs: {error}", "fix spec.configs", Reason.INVALID_SPEC
        ) from error


def _failure(message: str, remedy: str | Remedy, reason: Reason = Reason.TEMPLATE_FAILED) -> TerminalError:
    return TerminalError(message, reason=reason, step="render", remedy=remedy)


def _as_files(texts: Texts, password: str) -> tuple[File, ...]:
    """Return the texts as files, sorted by path. Only root may read a file that contains the registry's password."""
    files = []
    for path, (text, mode) in sorted(texts.items()):
        has_password = bool(password) and password in text
        final_mode = mode & ~GROUP_AND_OTHERS if has_password else mode
        files.append(File(path, text.encode(), final_mode))
    return tuple(files)
