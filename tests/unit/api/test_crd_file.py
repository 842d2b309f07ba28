"""The checked-in CRD is up to date, structural, bounded and described."""

import importlib.util
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Annotated, Any

import pytest
import yaml
from pydantic import BaseModel, BeforeValidator, Field

from labkit.manifests import ROOT
from sealcluster.api import MAX_HOSTS, ConditionType
from sealcluster.api.crd import SchemaError, structural

GENERATOR = ROOT / "hack" / "gen_crds.py"
CRD = yaml.safe_load((ROOT / "crds" / "sealclusters.sealcluster.io.yaml").read_text())
VERSION = CRD["spec"]["versions"][0]
SCHEMA = VERSION["schema"]["openAPIV3Schema"]

FORBIDDEN = {
    "$ref",
    "$defs",
    "definitions",
    "const",
    "oneOf",
    "allOf",
    "not",
    "patternProperties",
    "prefixItems",
    "uniqueItems",
    "title",
}
KEEP_NULLS = (".spec.hostScripts[].hostSelector", ".spec.hostScripts[].hostSelector.*")
"""Without its null, such a selector would select more hosts. Everywhere else, a null means that the field is absent."""
NESTED = ("properties", "items", "additionalProperties")


def nodes(schema: dict[str, Any], path: str = "") -> Iterator[tuple[str, dict[str, Any]]]:
    yield path, schema
    for name, child in schema.get("properties", {}).items():
        yield from nodes(child, f"{path}.{name}")
    if "items" in schema:
        yield from nodes(schema["items"], f"{path}[]")
    if isinstance(schema.get("additionalProperties"), dict):
        yield from nodes(schema["additionalProperties"], f"{path}.*")


NODES = dict(nodes(SCHEMA))
LEAVES = [path for path in NODES if path not in {"", ".metadata", ".apiVersion", ".kind"}]


def test_the_file_is_up_to_date() -> None:
    done = subprocess.run([sys.executable, str(GENERATOR), "--check"], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr


def test_check_notices_a_difference(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    spec = importlib.util.spec_from_file_location("gen_crds", GENERATOR)
    assert spec is not None and spec.loader is not None
    generator = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(generator)
    stale = tmp_path / "crd.yaml"
    monkeypatch.setattr(generator, "TARGET", stale)
    monkeypatch.setattr(generator, "ROOT", tmp_path)
    monkeypatch.setattr(sys, "argv", ["gen_crds.py", "--check"])
    assert generator.main() == 1
    stale.write_text(generator.render() + "# touched\n")
    assert generator.main() == 1
    stale.write_text(generator.render())
    assert generator.main() == 0


@pytest.mark.parametrize("path", LEAVES)
def test_node_is_structural_and_bounded(path: str) -> None:
    node = NODES[path]
    assert not FORBIDDEN & node.keys()
    assert node.get("nullable") == (True if path in KEEP_NULLS else None)
    assert "anyOf" not in node
    assert "type" in node or node.get("x-kubernetes-int-or-string")
    assert not isinstance(node.get("exclusiveMinimum"), int)
    match node.get("type"):
        case "array":
            assert "items" in node
            assert "maxItems" in node, "CEL needs a bound to know what a rule can cost"
        case "object" if node.get("additionalProperties"):
            assert "properties" not in node
            assert "maxProperties" in node
        case "object":
            assert node.get("x-kubernetes-preserve-unknown-fields") or "properties" in node
        case "string":
            assert {"maxLength", "enum", "format"} & node.keys()
        case "integer" if path.startswith(".spec"):
            assert {"minimum", "maximum"} <= node.keys()


@pytest.mark.parametrize("path", [path for path in LEAVES if path != ".metadata.name" and path.rpartition(".")[2].isidentifier()])
def test_every_field_is_explained(path: str) -> None:
    assert NODES[path].get("description"), f"{path}: kubectl explain would print nothing"


def test_defaults_and_immutability_are_part_of_the_descriptions() -> None:
    """`kubectl explain` prints neither the default nor the rules of a field."""
    spec = {path: node for path, node in NODES.items() if path.startswith(".spec.")}
    defaults = {path: node["default"] for path, node in spec.items() if node.get("default") not in (None, {}, "")}
    assert defaults[".spec.certificates.validity"] == "10y"
    assert [
        path
        for path, value in defaults.items()
        if f"Default: {str(value).replace('False', 'false').replace('True', 'true')}." not in spec[path]["description"]
    ] == []
    immutable = [rule["fieldPath"] for rule in SCHEMA["x-kubernetes-validations"] if "oldSelf" in rule["rule"]]
    assert ".spec.network.podSubnet" in immutable
    assert [path for path in immutable if "Cannot be changed once the first host is being set up: " not in spec[path]["description"]] == []


def test_free_form_are_only_the_kubeadm_documents_and_values() -> None:
    free = {path for path, node in NODES.items() if node.get("x-kubernetes-preserve-unknown-fields")}
    documents = (f".spec.kubeadm.{name}" for name in ("cluster", "init", "join", "kubelet", "kubeProxy"))
    assert free == {".spec.images[].values", ".spec.hosts[].kubelet", *documents}


def test_no_field_of_the_spec_asks_for_a_secret() -> None:
    for path in NODES:
        if path.startswith(".spec"):
            assert not any(word in path.lower() for word in ("password", "passphrase", "privatekey", "token")), path


def test_lists_with_named_entries_are_keyed() -> None:
    keys = {path: node["x-kubernetes-list-map-keys"] for path, node in NODES.items() if node.get("x-kubernetes-list-type") == "map"}
    assert keys == {".spec.hosts": ["name"], ".spec.hostScripts": ["name"], ".status.conditions": ["type"]}
    assert NODES[".spec.hosts"]["maxItems"] == MAX_HOSTS
    assert NODES[".status.hosts"]["x-kubernetes-list-type"] == "atomic"
    assert NODES[".status.conditions"]["maxItems"] >= len(ConditionType)


def test_status_is_a_subresource_that_starts_unobserved() -> None:
    assert VERSION["subresources"] == {"status": {}}
    assert NODES[".status"]["default"] == {"observedGeneration": -1}
    assert NODES[".status.observedGeneration"]["type"] == "integer"
    assert SCHEMA["required"] == ["metadata", "spec"]
    assert CRD["spec"]["names"]["shortNames"] == ["seal"]
    assert CRD["spec"]["names"]["categories"] == ["sealcluster-io"]


class Leaf(BaseModel):
    a: int


class Recursive(BaseModel):
    child: "Recursive | None" = None


class Union(BaseModel):
    either: Leaf | int


class Pair(BaseModel):
    pair: tuple[int, str]


class Misplaced(BaseModel):
    labels: Annotated[dict[str, str], BeforeValidator(dict), Field(max_length=3)]


class Distinct(BaseModel):
    items: set[int]


@pytest.mark.parametrize(
    ("model", "field"),
    [
        (Recursive, "Recursive.child"),
        (Union, "Union.either"),
        (Pair, "Pair.pair"),
        (Distinct, "Distinct.items"),
        (Misplaced, "Misplaced.labels"),
    ],
)
def test_unsupported_schema_is_an_error_that_names_the_field(model: type[BaseModel], field: str) -> None:
    with pytest.raises(SchemaError, match=field):
        structural(model)
