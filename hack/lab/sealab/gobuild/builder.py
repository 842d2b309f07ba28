"""Builds Go commands on first use, and caches them under a hash of all their inputs."""

import hashlib
import json
import os
import shutil
import subprocess
import tempfile
import time
from collections.abc import Iterable
from pathlib import Path

from sealab import conda
from sealab.command import progress
from sealab.debian import unpacked
from sealab.errors import LabError
from sealab.gobuild.recipes import RECIPES, Recipe
from sealab.gobuild.toolchain import go, go_env, go_version
from sealab.paths import CACHE, SOURCE, locked

_NEEDED_BYTES = 6 << 30
"""Free disk space for a build. A cold build of Kubernetes fills about 5 GB of Go's caches and the lab's own."""

_PROGRESS_SECONDS = 10
_TEST = ".test"

GIVEN = "SEALAB_PROGRAMS"
"""Variable that names a folder with finished programs. They take the place of the lab's default versions."""


def binary(name: str, version: str | None = None, arch: str = "") -> Path:
    """Returns the path of a command, e.g. `binary("kubelet", "v1.34.3")`. Without a version: the lab's default. Without `arch`: for this host.

    Builds the command if the cache lacks it (minutes with cold caches). Parallel callers build it once.
    """
    return binaries([name], version, arch)[name]


def binaries(names: Iterable[str], version: str | None = None, arch: str = "") -> dict[str, Path]:
    """Returns the paths of several commands of one module. One `go build` builds all missing ones.

    What conda-forge has comes from there. Raises LabError if no recipe has all of them, or if the build fails.
    """
    wanted = list(dict.fromkeys(names))
    if version is None and not arch and (given := _given(wanted)):
        return given
    if not arch and conda.offers(wanted, version):
        return {name: conda.program(name, version) for name in wanted}
    recipe = recipe_of(wanted, version)
    folder = CACHE / "bin" / (build_key(recipe) + (f"-{arch}" if arch else ""))
    paths = {name: folder / name for name in wanted}
    if all(path.exists() for path in paths.values()):
        return paths
    with locked(folder.parent / f"{folder.name}.lock"):
        missing = [name for name in wanted if not paths[name].exists()]
        if missing:
            _build(recipe, missing, folder, arch)
    return paths


def _given(names: list[str]) -> dict[str, Path]:
    """Returns the paths of these commands in the folder that `GIVEN` names; nothing unless it has all of them."""
    folder = os.environ.get(GIVEN)
    if not folder:
        return {}
    paths = {name: Path(folder) / name for name in names}
    return paths if all(path.exists() for path in paths.values()) else {}


def origin(name: str, version: str | None = None, arch: str = "") -> str:
    """Returns a text that changes whenever the command does, without building or fetching it."""
    if not arch and conda.offers([name], version):
        return conda.key(name, version)
    return build_key(recipe_of([name], version))


def recipe_of(names: Iterable[str], version: str | None = None) -> Recipe:
    """Returns the recipe that builds all these commands. Raises LabError if there is none."""
    names = list(names)
    for recipe in RECIPES:
        if all(name in recipe.commands for name in names) and version in (None, recipe.version):
            return recipe
    known = ", ".join(f"{recipe.module} {recipe.version}" for recipe in RECIPES)
    raise LabError(f"building {' '.join(names)} {version or ''}: no recipe; the lab builds {known}")


def build_key(recipe: Recipe) -> str:
    """Returns the folder name in the cache: module, version and a hash of sources, pinned versions, flags and Go's version."""
    module = SOURCE / "go" / recipe.module
    digest = hashlib.sha256(f"{go_version()}\n{recipe.ldflags}\n{sorted(recipe.commands.items())}\n".encode())
    if recipe.flags:
        digest.update(f"{recipe.flags} {recipe.borrowed} {recipe.library}\n".encode())
    for path in sorted(module.rglob("*")):
        if path.is_file():
            digest.update(f"{path.relative_to(module)}\n".encode() + path.read_bytes())
    return f"{recipe.module}-{recipe.version}-{digest.hexdigest()[:16]}"


def module_folder(pinned_by: str, module: str) -> Path:
    """Returns the sources of a Go module in the version that the folder `pinned_by` of hack/lab/go pins. Downloads them if they are missing."""
    command = [str(go()), "mod", "download", "-json", module]
    done = subprocess.run(command, cwd=SOURCE / "go" / pinned_by, env=go_env(), capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise LabError(f"finding the sources of {module}: go mod download exited {done.returncode}: {done.stderr.strip()}")
    return Path(json.loads(done.stdout)["Dir"])


def _build(recipe: Recipe, names: list[str], folder: Path, arch: str) -> None:
    """Builds into a scratch folder, then moves each complete binary into place."""
    folder.mkdir(parents=True, exist_ok=True)
    free = shutil.disk_usage(folder).free
    if free < _NEEDED_BYTES:
        raise LabError(
            f"building {recipe.module}: {free >> 20} MB free below {folder}, {_NEEDED_BYTES >> 20} MB needed; "
            "free some, or set SEALAB_CACHE and GOCACHE to a larger disk"
        )
    with tempfile.TemporaryDirectory(dir=folder, prefix=".build-") as scratch:
        started = time.monotonic()
        progress(f"building {recipe.version} of {', '.join(names)} from Go modules{f' for {arch}' if arch else ''}")
        _go_build(recipe, names, Path(scratch), arch)
        for name in names:
            built = Path(scratch) / _output_name(name, recipe.commands[name])
            built.chmod(0o755)
            built.rename(folder / name)
        progress(f"built {', '.join(names)} in {time.monotonic() - started:.0f} s")


def _go_build(recipe: Recipe, names: list[str], target: Path, arch: str) -> None:
    options = ["-mod=readonly", "-trimpath", "-ldflags", recipe.ldflags, *recipe.flags, *_overlay(recipe, target)]
    tests = [name for name in names if name.endswith(_TEST)]
    if commands := [recipe.commands[name] for name in names if name not in tests]:
        _run_go(recipe, ["build", "-v", *options, "-o", f"{target}/", *commands], arch)
    for name in tests:
        _run_go(recipe, ["test", "-c", "-vet=off", *options, "-o", str(target / name), recipe.commands[name]], arch)


def _overlay(recipe: Recipe, scratch: Path) -> list[str]:
    """Writes the recipe's borrowed files, and returns the argument that makes Go read them instead of the module's own."""
    replaced = {}
    for number, (name, borrowed) in enumerate(recipe.borrowed.items()):
        lines = (module_folder(recipe.module, borrowed.module) / borrowed.file).read_text().splitlines(keepends=True)
        copy = scratch / f"borrowed-{number}"
        copy.write_text("".join(line for line in lines if not any(text in line for text in borrowed.without)))
        replaced[str(SOURCE / "go" / recipe.module / name)] = str(copy)
    if not replaced:
        return []
    (scratch / "overlay.json").write_text(json.dumps({"Replace": replaced}))
    return [f"-overlay={scratch / 'overlay.json'}"]


def _environment(recipe: Recipe, arch: str) -> dict[str, str]:
    environment = go_env() | ({"GOARCH": arch} if arch else {})
    if recipe.library:
        root = unpacked([f"lib{recipe.library}-dev"]) / "usr"
        environment |= {
            "CGO_ENABLED": "1",
            "PKG_CONFIG": "true",  # it would look for an installed library
            "CGO_CFLAGS": f"-O2 -I{root}/include",
            "CGO_LDFLAGS": f"-L{root}/lib/x86_64-linux-gnu -l{recipe.library}",
        }
    return environment


def _run_go(recipe: Recipe, arguments: list[str], arch: str) -> None:
    started = spoken = time.monotonic()
    compiled = 0
    tail: list[str] = []
    with subprocess.Popen(
        ["nice", "-n", "5", str(go()), *arguments],
        cwd=SOURCE / "go" / recipe.module,
        env=_environment(recipe, arch),
        stderr=subprocess.PIPE,
        text=True,
    ) as process:
        assert process.stderr is not None
        for line in process.stderr:
            if " " in line:  # other lines are only the names of compiled packages
                tail = [*tail[-19:], line.rstrip()]
            compiled += 1
            if time.monotonic() - spoken > _PROGRESS_SECONDS:
                spoken = time.monotonic()
                progress(f"  … {compiled} packages, {spoken - started:.0f} s, now {line.strip()}")
    if process.returncode != 0:
        raise LabError(f"building {recipe.module}: go {arguments[0]} exited {process.returncode}: " + " | ".join(tail))


def _output_name(name: str, import_path: str) -> str:
    """Returns how Go names a binary: after its import path, without the major version. A test binary has its own name."""
    if name.endswith(_TEST):
        return name
    last = os.path.basename(import_path)  # noqa: PTH119 - an import path, not a file
    if last.startswith("v") and last[1:].isdigit():
        last = import_path.split("/")[-2]
    return last
