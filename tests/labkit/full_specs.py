"""Derives specs from the CRD that together use every field. One cannot, because some fields exclude each other.

An API server accepts them. They describe no cluster that could be built.
"""

import json
import re
from functools import cache

import yaml

from labkit.manifests import ROOT

VALUES = {
    ".images[].ref": "kubernetes:v1.34.3",
    ".hosts[].nodeIP": "192.0.2.11",
    ".hosts[].nodeIPv6": "fd00::11",
    ".hosts[].maintenance": False,
    ".network.podSubnet": "10.72.0.0/13",
    ".network.serviceSubnet": "10.96.0.0/16",
    ".network.podSubnetIPv6": "fd00:1::/56",
    ".network.serviceSubnetIPv6": "fd00:2::/112",
    ".endpoint.host": "api.example",
    ".endpoint.address": "192.0.2.10",
}
"""The values of fields whose rules are more than a pattern."""
TEXTS = (
    "word",
    "Word",
    "1h",
    "v1",
    "/word",
    "https://word.example",
    "0 22 * * 6",
    "ab" * 32,
    "age1" + "q" * 58,
    "word.example/word:v1",
    "1.5.4",
)
"""Any other string is the first of these that matches its patterns."""


@cache
def schema():
    """Return the schema of the spec."""
    crd = yaml.load((ROOT / "crds/sealclusters.sealcluster.io.yaml").read_text(), yaml.CSafeLoader)
    return crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"]


def specs():
    """Return specs that leave all defaults to the API server, and then the same ones with the defaults written out."""
    found = [*_values(schema(), "", with_defaults=False), *_values(schema(), "", with_defaults=True)]
    return json.loads(json.dumps(found))  # they must share no part, because tests edit them


def unused(field, values, path=""):
    """Yield the paths in this schema that none of the values has."""
    if not values:
        yield path
    if "items" in field:
        yield from unused(field["items"], [item for value in values for item in value], f"{path}[]")
    for name, child in field.get("properties", {}).items():
        yield from unused(child, [value[name] for value in values if name in value], f"{path}.{name}")


def _values(field, path, *, with_defaults):
    """Return as many values of a field as it takes to use all the fields in it."""
    if path in VALUES:
        return [VALUES[path]]
    if "items" in field:
        return [[item] for item in _values(field["items"], f"{path}[]", with_defaults=with_defaults)]
    if "properties" not in field:
        return [_plain_value(field, path)]
    choices = {}
    for name, child in field["properties"].items():
        is_filled_in = "default" in child and "properties" not in child
        if with_defaults or not is_filled_in:
            choices[name] = [(name, value) for value in _values(child, f"{path}.{name}", with_defaults=with_defaults)]
    for one, other in re.findall(r"has\(self\.(\w+)\) != has\(self\.(\w+)\)", _rules(field)):
        choices[one] += choices.pop(other)
    for one, others in re.findall(r"^!has\(self\.(\w+)\) \|\| !\((.*)\)$", _rules(field), re.MULTILINE):  # it excludes all of them
        with_it = {name: choice for name, choice in choices.items() if name not in re.findall(r"self\._*([a-zA-Z]+)", others)}
        del choices[one]
        for needs_it in re.findall(rf"^has\(self\.{one}\) \|\| !has\(self\.(\w+)\)$", _rules(field), re.MULTILINE):
            del choices[needs_it]
        return [*_combined(choices), *_combined(with_it)]
    return _combined(choices)


def _combined(choices):
    """Return as many objects as it takes to use each choice of each field."""
    count = max(map(len, choices.values()), default=1)
    return [dict(choice[number % len(choice)] for choice in choices.values()) for number in range(count)]


def _plain_value(field, path):
    if "default" in field:
        return field["default"]
    if "enum" in field:
        return field["enum"][0]
    if field["type"] != "string":
        return {"boolean": True, "integer": field.get("minimum", 1), "object": {"word": "word"}}[field["type"]]
    patterns = [field.get("pattern", ""), *map(json.loads, re.findall(r'^self\.matches\((".*")\)$', _rules(field), re.MULTILINE))]
    matching = [text for text in TEXTS if all(re.search(pattern, text) for pattern in patterns)]
    assert matching, f"add a value for {path} to VALUES"
    return matching[0]


def _rules(field):
    return "\n".join(each["rule"] for each in field.get("x-kubernetes-validations", ()))
