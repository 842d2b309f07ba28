"""A PostgreSQL of CloudNativePG in a lab cluster, and a client that remembers which of its rows were confirmed."""

import base64
import os
import subprocess
import threading
import uuid
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

from labkit.cluster import Cluster
from labkit.product import wait_for
from sealab.machines import Machine
from sealab.mirror.cloudnative_pg import DATABASE_CHART, OPERATOR_CHART, POSTGRESQL, PROGRAMS, postgresql_root

NAME = "db"
"""Name of the database's entry, of its namespace and of its Cluster."""
OPERATOR_ENTRY = {"name": "cnpg", "ref": f"chart:oci://{OPERATOR_CHART}", "chart": {"namespace": "cnpg-system"}}
DATABASE_ENTRY = {"name": NAME, "ref": f"chart:oci://{DATABASE_CHART}", "chart": {"images": [POSTGRESQL]}}


class Client:
    """Reaches the primary through its Service from the network of a machine, so it needs no API server once it has the login.

    The file `ledger` has a line for each row that the database has confirmed.
    """

    def __init__(self, cluster: Cluster, machine: Machine, ledger: Path) -> None:
        self._ledger = ledger
        self._psql = ["nsenter", f"--target={machine.pid}", "--net", "chroot", str(postgresql_root()), f"/{PROGRAMS}/psql"]
        self._environment = {
            "PATH": os.environ["PATH"],
            "PGHOST": cluster.get("service", f"{NAME}-rw", "-n", NAME)["spec"]["clusterIP"],
            "PGUSER": "app",
            "PGPASSWORD": base64.b64decode(cluster.get("secret", f"{NAME}-app", "-n", NAME)["data"]["password"]).decode(),
            "PGCONNECT_TIMEOUT": "5",
        }

    def ask(self, statement: str) -> list[str]:
        """Repeats a statement until it succeeds, and returns the lines of its result."""
        tries = []

        def succeeded() -> bool:
            tries.append(self._run(statement))
            return tries[-1].returncode == 0

        try:
            wait_for("the database", succeeded, 600, every=2)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{tries[-1].stderr}") from None
        return tries[-1].stdout.splitlines()

    def write(self) -> bool:
        """Tries once to insert a new row, and tells whether the database has confirmed it."""
        row = f"row-{uuid.uuid4().hex}"
        if self._run(f"INSERT INTO written VALUES ('{row}')").returncode != 0:
            return False
        with self._ledger.open("a") as ledger:
            ledger.write(f"{row}\n")
        return True

    @contextmanager
    def writing(self) -> Iterator[list[bool]]:
        """Writes a row every second. Yields the list to which the outcomes are added."""
        outcomes: list[bool] = []
        ended = threading.Event()

        def keep_writing() -> None:
            while not ended.wait(1):
                outcomes.append(self.write())

        with ThreadPoolExecutor(1) as pool:
            writer = pool.submit(keep_writing)
            try:
                yield outcomes
            finally:
                ended.set()
            writer.result()

    def lost(self) -> set[str]:
        """Returns the confirmed rows that the database lacks."""
        return confirmed(self._ledger) - set(self.ask("SELECT id FROM written"))

    def _run(self, statement: str) -> subprocess.CompletedProcess[str]:
        command = ["timeout", "30", *self._psql, "--no-psqlrc", "--tuples-only", "--no-align", "--command", statement]
        return subprocess.run(command, env=self._environment, capture_output=True, text=True, check=False)


def confirmed(ledger: Path) -> set[str]:
    """Returns the rows of a client's ledger."""
    return set(ledger.read_text().split())
