"""`sealcluster schema`."""

import json
from importlib.resources import files
from typing import Annotated, Literal

import typer
import yaml

from sealcluster.api.crd import editor_schema
from sealcluster.cli.output.terminal import echo

_Tool = Annotated[Literal["editor", "kustomize"], typer.Option("--for", metavar="TOOL", help="editor (also for kubeconform) or kustomize.")]


def schema(tool: _Tool = "editor") -> None:
    """Print the JSON schema of a SealCluster, or the schema with which Kustomize merges spec.hosts by name."""
    document = editor_schema() if tool == "editor" else yaml.safe_load((files("sealcluster.api") / "kustomize-schema.yaml").read_text())
    echo(json.dumps(document, indent=2))
