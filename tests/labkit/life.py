"""The cluster whose life `tests/e2e/life` follows. All that its stages know is in files beside the lab, so a later run can go on with it."""

import shutil
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import Any

import yaml

from labkit import own_wheel
from labkit.add_ons import STANDARD, pretend_queue, states
from labkit.database import Client
from labkit.product import Site
from labkit.self_managed import OWN, SelfManaged
from sealab import mirror, registry
from sealab.machines import Lab, MachineSpec, lab_names
from sealab.mirror import FLANNEL, cloudnative_pg
from sealab.versions import KUBERNETES, PREVIOUS

KEPT_LAB = "life"
CONTROL_PLANE = "m1"
WORKERS = ("m2", "m3")
SPARES = ("m4", "m5", "m6", "m7")
"""Machines that join in one stage."""
MACHINES = tuple(MachineSpec(name, disk_gib=12) for name in (CONTROL_PLANE, *WORKERS, *SPARES))
SOURCES = (f"kubernetes:{KUBERNETES}", f"kubernetes:{PREVIOUS}", FLANNEL, *STANDARD, "sealcluster", cloudnative_pg.NAME)


class Life(SelfManaged):
    """A self-managed cluster whose user keeps its manifest in a file."""

    def __init__(self, site: Site) -> None:
        self.machines = site.lab.machines
        super().__init__(site, own_wheel.install(site.folder / "user"), {CONTROL_PLANE: self.machines[CONTROL_PLANE]})
        self._mirror = mirror.serve(site.lab.name, site.lab.bridge_address, SOURCES)
        self.mirror_url = self._mirror.url
        self.source = self.mirror_url
        """What commands get with --mirror."""
        self.notes = site.folder / "notes"
        """Files about the present cluster. A reset deletes them."""
        self.manifest = self.notes / "cluster.yaml"
        self.ledger = self.notes / "rows"

    def close(self) -> None:
        """Stops the mirror."""
        self._mirror.stop()

    @contextmanager
    def mirror_off(self) -> Iterator[None]:
        """Stops the mirror while the context lasts."""
        self._mirror.stop()
        try:
            yield
        finally:
            self._mirror = mirror.serve(self.site.lab.name, self.site.lab.bridge_address, SOURCES)

    @contextmanager
    def only_bundle(self, *words: str) -> Iterator[None]:
        """Writes a bundle of these images as if on another computer. While the context lasts, commands have only that, and the mirror is off."""
        elsewhere, file = self.site.folder / "elsewhere", self.site.folder / "bundle.tar"
        self.command("image", "bundle", *words, "--file", str(file), "--mirror", self.mirror_url, "--state", str(elsewhere))
        self.source = str(file)
        try:
            with self.mirror_off():
                yield
        finally:
            self.source = self.mirror_url
            file.unlink()

    def documents(self) -> list[dict[str, Any]]:
        """Returns the documents of the manifest. The first one is the SealCluster."""
        return list(yaml.safe_load_all(self.manifest.read_text()))

    def write(self, documents: list[dict[str, Any]]) -> None:
        """Writes the manifest."""
        self.manifest.write_text(yaml.safe_dump_all(documents, sort_keys=False))

    def apply(self, documents: list[dict[str, Any]], code: int = 0) -> str:
        """Writes the manifest, applies it, and checks the exit code. Returns the progress that the command has shown."""
        self.write(documents)
        return self.command(
            "apply", "-f", str(self.manifest), "--yes", "--key", str(self.site.key), "--mirror", self.source, code=code
        ).stderr

    def edit(self, *entries: dict[str, Any], without: str = "", **fields: Any) -> str:
        """Adds or replaces entries of spec.images, deletes the entry `without`, sets fields of the spec, and applies the manifest."""
        documents = self.documents()
        spec = documents[0]["spec"]
        by_name = {entry["name"]: entry for entry in (*spec["images"], *entries)}
        spec.update(fields, images=[entry for name, entry in by_name.items() if name != without])
        return self.apply(documents)

    def add_ons(self) -> dict[str, str]:
        """Returns the state of each add-on."""
        return states(self.seal(*OWN)["status"])

    def versions(self) -> set[str]:
        """Returns the versions of the kubelets."""
        return {node["status"]["nodeInfo"]["kubeletVersion"] for node in self.cluster.get("nodes")["items"]}

    def client(self) -> Client:
        """Returns a client of the database."""
        return Client(self.cluster, self.machines[CONTROL_PLANE], self.ledger)


def kept_lab() -> Lab:
    """Returns the lab that stays between runs, and boots it if it is not up."""
    return Lab.load(KEPT_LAB) if KEPT_LAB in lab_names() else Lab.up(KEPT_LAB, MACHINES)


@contextmanager
def life_in(lab: Lab) -> Iterator[Life]:
    """Serves the sources of all images in this lab, and installs the command line of the work tree."""
    folder = lab.layout.data / "site"
    if (folder / "user").exists():
        shutil.rmtree(folder / "user")
    folder.mkdir(exist_ok=True)
    pretend_queue(lab.machines.values())
    with ExitStack() as servers:
        images = registry.serve(lab.name, lab.bridge_address, ())
        servers.callback(images.stop)
        life = Life(Site(lab, images, folder))
        servers.callback(life.close)
        yield life
