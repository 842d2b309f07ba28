"""The results of `sealcluster image`."""

from __future__ import annotations

import json
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import asdict
from typing import Any

from sealcluster.api.built_in import OPERATOR
from sealcluster.cli.output.columns import columns, table
from sealcluster.core.images.builtin import inputs_of, recipe_of
from sealcluster.core.images.resolved import ImageInfo
from sealcluster.core.paths import OPERATOR_NAMESPACE
from sealcluster.images.assembly.export import Saved
from sealcluster.images.builtin.check import Finding
from sealcluster.images.reference import DEFAULT_REGISTRY, RegistryReference
from sealcluster.images.registry.credentials import DOCKER_HUB_KEY

INDENT = "  "


def document(info: ImageInfo) -> dict[str, Any]:
    """Returns what `inspect` says of an image."""
    return {
        "ref": info.ref,
        "digest": info.digest,
        "arch": info.arch,
        "type": info.type,
        "version": info.version,
        "recipe": recipe_of(info) or None,
        "size": sum(part.size for part in (*info.parts, *info.registry.blobs)),
        "labels": dict(info.labels),
        "env": dict(info.env),
        "commands": list(info.commands),
        "containerImages": sorted(f"{repository}:{tag}" for repository, tag in info.registry.tags()),
        "builtFrom": [asdict(item) for item in inputs_of(info)],
    }


def lines(image: Mapping[str, Any]) -> list[str]:
    """Returns a `document` as text."""
    facts = [[f"{key}:", str(image[key])] for key in ("ref", "digest", "arch", "type", "version", "recipe") if image[key]]
    sections = {
        "labels": [[f"{key}={value}"] for key, value in image["labels"].items()],
        "env": [[f"{key}={value}"] for key, value in image["env"].items()],
        "commands": [[command] for command in image["commands"]],
        "container images": [[name] for name in image["containerImages"]],
        "built from": [[item["digest"][:19], item["source"]] for item in image["builtFrom"]],
    }
    found = columns([*facts, ["size:", f"{image['size'] / (1 << 20):.1f} MiB"]])
    for title, rows in sections.items():
        if rows:
            found += [f"{title}:", *columns(rows, INDENT)]
    return [line if line.isprintable() else ascii(line)[1:-1] for line in found]  # an image must not control the terminal


def listing(images: Sequence[Saved]) -> list[str]:
    """Returns a table of images."""
    return table(["IMAGE", "ARCH", "DIGEST"], [[image.name, image.arch, image.digest] for image in images])


def findings(results: Sequence[Finding]) -> list[str]:
    """Returns a line for each source, and after them each remedy once."""
    found = []
    for result in results:
        found += [f"FAILED  {result.source}", f"        {result.problem}"] if result.problem else [f"ok      {result.source}"]
    found.append(f"{sum(not result.problem for result in results)} of {len(results)} sources are fine")
    return [*found, *dict.fromkeys(f"remedy: {result.remedy}" for result in results if result.remedy)]


def install_commands(chart: RegistryReference, helm_options: Sequence[str], *, helm_login: bool, pull_secret: bool) -> list[str]:
    """Returns the shell commands that install the operator. They take the login from variables, so that no password is printed."""
    commands, namespace, secret = [], ["--namespace", OPERATOR_NAMESPACE], f"{OPERATOR}-pull"
    user, password = '"$REGISTRY_USER"', '"$REGISTRY_PASSWORD"'
    install = ["helm", "install", OPERATOR, f"oci://{chart.host}/{chart.repository}", "--version", chart.tag, *namespace]
    install += ["--create-namespace", *helm_options]
    if helm_login:
        login = shlex.join(["helm", "registry", "login", chart.registry, *helm_options, "--password-stdin"])
        commands.append(f"printf %s {password} | {login} --username {user}")
    if pull_secret:
        server = DOCKER_HUB_KEY if chart.registry == DEFAULT_REGISTRY else chart.registry
        # printf is part of the shell, so the password is in the arguments of no process.
        auth = f"$(printf %s:%s {user} {password} | base64 | tr -d '\\n')"
        template = shlex.quote(json.dumps({"auths": {server: {"auth": "%s"}}}))
        create = shlex.join(
            ["kubectl", "create", "secret", "docker-registry", secret, *namespace, "--from-file=.dockerconfigjson=/dev/stdin"]
        )
        commands += [f"kubectl create namespace {OPERATOR_NAMESPACE}", f'printf {template} "{auth}" | {create}']
        install += ["--set", f"imagePullSecrets[0].name={secret}"]
    return [*commands, shlex.join(install)]
