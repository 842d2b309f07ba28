"""Writes the CustomResourceDefinition into crds/. With --check, only tests whether the file is up to date."""

import argparse
import json
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import yaml

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "operator"))

from sealcluster.api.base import VALIDATIONS, ApiModel, Immutable
from sealcluster.api.cluster import GROUP, KIND, PLURAL, VERSION, SealCluster
from sealcluster.api.crd import structural
from sealcluster.api.messages import sentence_for
from sealcluster.api.scalars import DNS_LABEL_PATTERN
from sealcluster.api.spec import SealClusterSpec
from sealcluster.api.validation.immutable_fields import INHERITED, OPTIONAL

ROOT = Path(__file__).resolve().parent.parent
TARGET = ROOT / "crds" / "sealclusters.sealcluster.io.yaml"
HEADER = "# Generated from operator/sealcluster/api by hack/gen_crds.py; do not edit.\n"
_WIDE = 10
"""Priority of the columns that only `kubectl get -o wide` prints."""


def crd() -> dict[str, Any]:
    """Returns the whole CustomResourceDefinition, ready to be written as YAML."""
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": f"{PLURAL}.{GROUP}"},
        "spec": {
            "group": GROUP,
            "scope": "Namespaced",
            # not `sc`: kubectl would read it as StorageClass
            "names": {
                "kind": KIND,
                "listKind": f"{KIND}List",
                "plural": PLURAL,
                "singular": KIND.lower(),
                "shortNames": ["seal"],
                "categories": ["sealcluster-io"],  # not `all`: `kubectl delete all --all` would delete clusters
            },
            "versions": [
                {
                    "name": VERSION,
                    "served": True,
                    "storage": True,
                    "schema": {"openAPIV3Schema": _root()},
                    "subresources": {"status": {}},
                    "additionalPrinterColumns": _columns(),
                }
            ],
        },
    }


def _root() -> dict[str, Any]:
    schema = structural(SealCluster)
    properties = schema["properties"]
    properties["apiVersion"] = {"type": "string", "description": f"API version of the object: {GROUP}/{VERSION}."}
    properties["kind"] = {"type": "string", "description": f"Kind of the object: {KIND}."}
    properties["metadata"] = {
        "type": "object",
        "properties": {"name": {"type": "string", "maxLength": 63}},
    }
    _describe(properties["spec"])
    _patterns_to_rules(properties["spec"])
    status = properties["status"]
    # -1 differs from every generation, so tools wait for the operator instead of treating an object without status as finished
    status["default"] = {"observedGeneration": -1}
    del status["properties"]["observedGeneration"]["default"]
    name = {**_rule("self.metadata.name", DNS_LABEL_PATTERN), "fieldPath": ".metadata.name"}  # metadata cannot have rules of its own
    return {**schema, "required": ["metadata", "spec"], VALIDATIONS: [name, *_immutability_rules(SealClusterSpec)]}


def _immutability_rules(model: type[ApiModel], path: str = "spec") -> list[dict[str, str]]:
    """Returns a CEL rule for each field marked `Immutable`. They are rules of the whole object, because they depend on its status.

    They hold once the cluster is initialised. Before that, only the state record tells whether a host was touched.
    """
    rules: list[dict[str, str]] = []
    for info in model.model_fields.values():
        field = f"{path}.{info.alias}"
        for mark in info.metadata:
            if isinstance(mark, Immutable):
                same = f"self.{field} == oldSelf.{field}"
                if field in OPTIONAL:
                    same = f"(has(self.{field}) ? has(oldSelf.{field}) && {same} : !has(oldSelf.{field}))"
                entry = {"rule": same, "message": f"cannot be changed: {mark.why}; restore the previous value", "fieldPath": f".{field}"}
                if field in INHERITED:
                    entry |= _inherited_rule(field, mark)
                rules.append(entry | {"rule": f"!has(oldSelf.status.initialized) || !oldSelf.status.initialized || {entry['rule']}"})
        if isinstance(info.annotation, type) and issubclass(info.annotation, ApiModel):
            rules += _immutability_rules(info.annotation, field)
    return rules


def _inherited_rule(field: str, mark: Immutable) -> dict[str, str]:
    """Returns the rule and the message for a field that may be left out, and written out with the value that the status shows.

    Where neither the status nor the old spec tells the value, the operator compares it with the records.
    """
    new, old, shown = f"self.{field}", f"oldSelf.{field}", f"oldSelf.status.{field.removeprefix('spec.')}"
    is_shown = f"has({shown.rpartition('.')[0]})"
    return {
        "rule": f"!has({new}) || (has({old}) && {new} == {old}) || ({is_shown} ? {new} == {shown} : !has({old}))",
        "messageExpression": f"'cannot be changed from ' + ({is_shown} ? {shown} : {old}) + ': {mark.why}; restore the previous value'",
    }


def _patterns_to_rules(schema: dict[str, Any]) -> None:
    """Replaces each pattern by a rule. The API server quotes a pattern in its refusal, and of a rule only the message."""
    if "pattern" in schema:
        schema[VALIDATIONS] = [_rule("self", schema.pop("pattern")), *schema.get(VALIDATIONS, [])]
    # A rule for 16 long references of each image, or for 7 more jump hosts of each host, exceeds the cost that the API server allows.
    fields = [field for name, field in schema.get("properties", {}).items() if name not in ("intermediateRefs", "via")]
    for child in (*fields, schema.get("items"), schema.get("additionalProperties")):
        if child is not None:
            _patterns_to_rules(child)


def _rule(value: str, pattern: str) -> dict[str, str]:
    return {"rule": f"{value}.matches({json.dumps(pattern)})", "message": sentence_for(pattern)}


def _describe(schema: dict[str, Any]) -> None:
    """Adds the defaults of all fields to their descriptions, because `kubectl explain` does not print defaults."""
    for field in schema.get("properties", {}).values():
        field["description"] += default_note(field)
        _describe(field.get("items", field))


def default_note(field: Mapping[str, Any]) -> str:
    """Returns the sentence about the default with which a field's description ends. Empty if there is no default, or an empty one."""
    value = field.get("default")
    return "" if value in (None, "", {}, []) else f" Default: {value if isinstance(value, str) else json.dumps(value)}."


def _columns() -> list[dict[str, Any]]:
    def column(name: str, path: str, kind: str = "string", *, wide: bool = False) -> dict[str, Any]:
        return {"name": name, "type": kind, "jsonPath": path, **({"priority": _WIDE} if wide else {})}

    ready = '.status.conditions[?(@.type=="Ready")]'
    return [
        column("Ready", f"{ready}.status"),
        column("Phase", ".status.phase"),
        column("Control-Plane", ".status.nodes.controlPlane"),
        column("Workers", ".status.nodes.workers"),
        column("Version", ".status.version"),
        column("Progress", ".status.progress.message"),
        column("Age", ".metadata.creationTimestamp", "date"),
        column("Reason", f"{ready}.reason", wide=True),
        column("Message", f"{ready}.message", wide=True),
        column("Endpoint", ".status.endpoint", wide=True),
        column("Image", ".spec.images[0].ref", wide=True),
        column("Paused", ".spec.paused", "boolean", wide=True),
    ]


class _Dumper(yaml.SafeDumper):
    """Writes repeated parts in full. YAML anchors would make the CRD hard to read."""

    def ignore_aliases(self, data: object) -> bool:
        return True


def render() -> str:
    """Returns the text of the file."""
    return HEADER + yaml.dump(crd(), Dumper=_Dumper, sort_keys=False, width=120, allow_unicode=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="change nothing; exit with code 1 if the file is out of date")
    options = parser.parse_args()
    text = render()
    if options.check:
        if not TARGET.exists() or TARGET.read_text() != text:
            print(f"{TARGET.relative_to(ROOT)} is out of date: run python hack/gen_crds.py", file=sys.stderr)
            return 1
        return 0
    TARGET.parent.mkdir(exist_ok=True)
    TARGET.write_text(text)
    subprocess.run([sys.executable, str(ROOT / "hack" / "gen_chart.py")], check=True)  # the chart contains the CRD as a template
    return 0


if __name__ == "__main__":
    sys.exit(main())
