"""A real database for tests: CloudNativePG's operator, Debian's PostgreSQL, and a chart for each."""

import tempfile
from pathlib import Path

import yaml

from sealab.containers import Packer
from sealab.debian import installed, versions, with_libraries
from sealab.gobuild import binary, module_folder, origin
from sealab.mirror import charts
from sealab.mirror.images import _publish as publish
from sealab.oci import Entry, Image, Settings, tree
from sealab.paths import SOURCE

NAME = "cloudnative-pg"
VERSION = "1.30.2"

OPERATOR_CHART = f"charts.example/{NAME}:{VERSION}"
"""Its release belongs in the namespace cnpg-system."""
DATABASE_CHART = "charts.example/database:1.0.0"
POSTGRESQL = "registry.example/postgresql:15"
"""CloudNativePG reads the major version from the tag."""
PROGRAMS = "usr/lib/postgresql/15/bin"

_PACKAGES = ("postgresql-15", "dash", "coreutils", "libc-bin")
_DATABASE = SOURCE / "charts" / "database"
_LIBRARIES = "usr/lib/postgresql/15/lib"
_DATA = ("usr/share/postgresql", "usr/share/zoneinfo", "usr/lib/locale")


def inputs() -> list[str]:
    """Returns texts that change whenever this part of the mirror does."""
    files = [Path(__file__), Path(charts.__file__), *sorted(_DATABASE.rglob("*.yaml"))]
    return [origin("cnpg-manager"), str(versions(_PACKAGES)), *(file.read_text() for file in files)]


def postgresql_root() -> Path:
    """Returns a root folder with PostgreSQL's server and clients in `PROGRAMS`."""
    return installed(_PACKAGES)


def write(folder: Path) -> None:
    """Writes the two container images and the two charts."""
    publish(folder, f"ghcr.io/{NAME}/{NAME}", VERSION, _operator, ())
    repository, tag = POSTGRESQL.split(":")
    publish(folder, repository, tag, _postgresql, ())
    with tempfile.TemporaryDirectory() as scratch:
        _write_operator_chart(Path(scratch))
        for ref, chart in ((OPERATOR_CHART, Path(scratch)), (DATABASE_CHART, _DATABASE)):
            repository, version = ref.split(":")
            charts.publish(folder, repository, version, chart)


def _operator(packer: Packer) -> Image:
    # The operator learns its architectures from the names in this folder, relative to its working directory.
    program = Entry("operator/manager_amd64", source=binary("cnpg-manager"), mode=0o755)
    settings = Settings(entrypoint=("/manager",), workdir="/", user="65532:65532")
    return packer.pack(settings, [program, Entry("manager", link=program.path)])


def _postgresql(packer: Packer) -> Image:
    root = postgresql_root()
    programs = [f"{PROGRAMS}/{path.name}" for path in (root / PROGRAMS).iterdir()]
    entries = list(with_libraries(root, [*programs, "bin/dash", "usr/bin/locale"]))
    # The compiler for queries would need LLVM, which is larger than all the rest.
    entries += [entry for entry in tree(root / _LIBRARIES, _LIBRARIES) if "llvm" not in entry.path and "/bitcode" not in entry.path]
    entries += [entry for folder in _DATA for entry in tree(root / folder, folder)]
    entries += [
        Entry("usr/bin/sh", link="dash"),
        Entry("etc/passwd", content=b"postgres:x:26:26::/var/lib/postgresql:/bin/sh\n"),
        Entry("etc/group", content=b"postgres:x:26:\n"),
    ]
    return packer.pack(Settings(env={"PATH": f"/{PROGRAMS}:/usr/bin"}, user="26"), entries)


def _write_operator_chart(chart: Path) -> None:
    """Wraps the manifest of the release in a chart, because the project's own chart is in no registry of packages."""
    manifest = module_folder(NAME, f"github.com/{NAME}/{NAME}") / "releases" / f"cnpg-{VERSION}.yaml"
    objects = [each for each in yaml.load_all(manifest.read_text(), yaml.CSafeLoader) if each["kind"] != "Namespace"]
    (deployment,) = (each for each in objects if each["kind"] == "Deployment")
    # With a tenth of a processor, the operator answers its probes too late on a busy computer.
    del deployment["spec"]["template"]["spec"]["containers"][0]["resources"]["limits"]
    (chart / "templates").mkdir()
    (chart / "templates/operator.yaml").write_text(yaml.dump_all(objects, Dumper=yaml.CSafeDumper))
    (chart / "Chart.yaml").write_text(f"apiVersion: v2\nname: {NAME}\nversion: {VERSION}\n")
