"""Bills of materials in the CycloneDX format: every Debian package and Python wheel of the image or of a program."""

import re
from collections.abc import Iterator
from email.parser import HeaderParser
from pathlib import Path
from typing import Any
from urllib.parse import quote

from sealcluster.api.built_in import OPERATOR
from sealcluster.images.builtin.recipe import load_recipe
from sealcluster.images.operator import layers
from sealcluster.images.operator.build import REPOSITORY
from sealimage import program


def image_bill(root: Path, version: str, digest: str) -> dict[str, Any]:
    """Returns the bill of materials for the files of the operator's image. Its Python is no Debian package."""
    image = {"type": "container", "name": REPOSITORY, "version": version, "purl": f"pkg:oci/{REPOSITORY}@{quote(digest)}"}
    packages = (root / "var/lib/dpkg/status").read_text().strip().split("\n\n")
    (reference,) = load_recipe(ref=OPERATOR).containers(f"{OPERATOR}:v{version}").values()
    python = reference.rpartition(":")[2].partition("-")[0]
    interpreter = _component("python", python, f"pkg:generic/python@{python}", [{"expression": "PSF-2.0"}])
    return _bill(image, [interpreter, *_debian(root, packages), *_python(root / layers.SITE)])


def program_bill(root: Path, version: str) -> dict[str, Any]:
    """Returns the bill of materials for the files of a program for Linux."""
    packages = [path.read_text() for path in (root / "var/lib/dpkg/status.d").iterdir()]
    return _bill({"type": "application", "name": OPERATOR, "version": version}, [*_debian(root, packages), *_python(root / program.SITE)])


def _bill(subject: dict[str, Any], components: list[dict[str, Any]]) -> dict[str, Any]:
    ordered = sorted(components, key=lambda component: component["purl"])
    return {"bomFormat": "CycloneDX", "specVersion": "1.6", "version": 1, "metadata": {"component": subject}, "components": ordered}


def _debian(root: Path, packages: list[str]) -> Iterator[dict[str, Any]]:
    for entry in packages:
        fields = HeaderParser().parsestr(entry)
        name, version = fields["Package"], fields["Version"]
        purl = f"pkg:deb/debian/{quote(name)}@{quote(version, safe=':')}?arch={fields['Architecture']}"
        yield _component(name, version, purl, _debian_licences(root / "usr/share/doc" / name / "copyright"))


def _debian_licences(file: Path) -> list[dict[str, Any]]:
    """Returns the licences that a copyright file names in Debian's machine-readable format. Older files have only text."""
    text = file.read_text(errors="replace") if file.is_file() else ""
    names = re.findall(r"^License:[ \t]*(\S.*)$", text, re.MULTILINE) if text.startswith("Format:") else []
    return [{"license": {"name": name}} for name in sorted({name.strip() for name in names})]


def _python(site: Path) -> Iterator[dict[str, Any]]:
    for path in site.glob("*.dist-info/METADATA"):
        fields = HeaderParser().parsestr(path.read_text())
        name, version = re.sub(r"[-_.]+", "-", fields["Name"]).lower(), fields["Version"]
        yield _component(name, version, f"pkg:pypi/{name}@{quote(version)}", _python_licences(fields))


def _python_licences(fields: Any) -> list[dict[str, Any]]:
    """Returns the licence of a wheel: an SPDX expression, the older free text, or the classifiers."""
    if expression := fields["License-Expression"]:
        return [{"expression": expression}]
    text = fields["License"] or ""
    classified = [value.rsplit(" :: ", 1)[1] for value in fields.get_all("Classifier", []) if value.startswith("License :: ")]
    names = [text] if 0 < len(text) < 80 and "\n" not in text else classified
    return [{"license": {"name": name}} for name in names]


def _component(name: str, version: str, purl: str, licences: list[dict[str, Any]]) -> dict[str, Any]:
    found = {"licenses": licences} if licences else {}
    return {"type": "library", "name": name, "version": version, "purl": purl, "bom-ref": purl, **found}
