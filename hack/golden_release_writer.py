"""Creates a cluster on simulated hosts with a release's command line and operator, and keeps what they wrote.

`gen_golden_release.py` runs it in the unpacked release, so every import is that release's code. Where releases name a
thing differently, the script asks for each name.
"""

import importlib
import json
import shutil
import sys
import tempfile
from pathlib import Path
from types import SimpleNamespace
from typing import Any

from public_interface import interface

RELEASE = Path.cwd()


def first(*places: str) -> Any:
    """Returns the first of these `module:name` that the release has."""
    for place in places:
        module, _, name = place.partition(":")
        if any((RELEASE / top / f"{module.replace('.', '/')}.py").exists() for top in ("operator", "tests")):
            return getattr(importlib.import_module(module), name)
    raise LookupError(f"the release has none of {places}")


def write_json(path: Path, value: Any) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(json.dumps(value, indent=1, sort_keys=True) + "\n")


def write_hosts(cli: Any, environment: Any, target: Path) -> None:
    """Writes the journals and managed files of the hosts, in the form of `gen_golden_state.py`."""
    records = first("sealcluster.cli.state.records:Records", "sealcluster.cli.records:Records")(cli.state, "default")
    management = SimpleNamespace(
        state=(records.directory / "state.json").read_text().rstrip("\n"),
        pki=environment.run(records.management.load_pki()),
    )
    spec = json.loads(cli("status", "-o", "json").out)["spec"]
    simulation = SimpleNamespace(**{**vars(environment), "management": management})
    write = first("simulator.release_records:_write_records", "sealcluster.testing.releases:_keep")
    write(simulation, first("sealcluster.api.spec:SealClusterSpec").model_validate(spec), target)


def write_failure(cli: Any, environment: Any, target: Path) -> None:
    """Writes what the commands print and store while the images cannot be pulled."""
    environment.images.failing = 1_000_000
    assert cli.run("--timeout", "1m", nodes="10.0.0.12").code != 0
    shutil.copytree(cli.state / "default", target / "failed/state-directory/default")
    for command in ("status", "plan", "preflight", "logs", "version"):
        write_json(target / f"failed/output/{command}.json", json.loads(cli(command, "-o", "json").out))
    environment.images.failing = 0


def main(target: Path) -> None:
    (target / "manifests").mkdir()
    for example in (RELEASE / "examples").glob("*.yaml"):
        shutil.copy(example, target / "manifests")
    shutil.copy(RELEASE / "charts/sealcluster/values.yaml", target)
    (target / "interface.txt").write_text("".join(f"{line}\n" for line in interface()))
    with tempfile.TemporaryDirectory() as folder:
        cli = first("unit.cli.conftest:CommandLine")(Path(folder))
        environment = cli.environment if hasattr(cli, "environment") else cli.outside
        cli.machines("a", "b")
        write_failure(cli, environment, target)
        done = cli.run(nodes="10.0.0.12")
        assert done.code == 0, done.err
        write_hosts(cli, environment, target / "cluster/hosts")
        shutil.copytree(cli.state / "default", target / "cluster/state-directory/default")
        if (RELEASE / "tests/backup_files.py").exists():
            records = first("unit.cli.test_recover:records_of")(cli)
            first("backup_files:write_backup")(target / "cluster/backup.age", records, b"etcd")
        assert cli("pivot", "default", "-n", "clusters").code == 0
        first("unit.cli.test_pivot:operate")(cli, first("unit.cli.test_pivot:is_ready"))
        objects = environment.kube.store.objects
        kept = [{"plural": key[0], "object": objects[key]} for key in sorted(objects) if key[0] != "events"]
        write_json(target / "cluster/objects.json", kept)
        environment.end()


if __name__ == "__main__":
    main(Path(sys.argv[1]))
