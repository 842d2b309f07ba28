"""A real S3 server with its data in a folder."""

import os
import socket
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from sealab.gobuild import binary
from sealab.plane.ports import free_port

BUCKET = "backups"
ACCESS, SECRET = "lab-id", "lab-secret-key"


@dataclass(frozen=True)
class Server:
    """A running server."""

    endpoint: str
    data: Path
    process: subprocess.Popen[bytes]

    @property
    def environment(self) -> dict[str, str]:
        """Variables for tools of AWS."""
        return {
            "AWS_ENDPOINT_URL": self.endpoint,
            "AWS_REGION": "us-east-1",
            "AWS_ACCESS_KEY_ID": ACCESS,
            "AWS_SECRET_ACCESS_KEY": SECRET,
        }

    def objects(self) -> list[str]:
        """Paths of all objects in the bucket."""
        bucket = self.data / BUCKET
        return sorted(str(p.relative_to(bucket)) for p in bucket.rglob("*.age") if p.is_file())


@contextmanager
def s3_server(folder: Path, address: str = "127.0.0.1", *, certificate: tuple[Path, Path] | None = None) -> Iterator[Server]:
    """Serve `folder` on a free port of this address. `certificate`: its file and that of its key, for TLS."""
    (folder / BUCKET).mkdir(parents=True, exist_ok=True)
    port = free_port()
    tls = ["--cert", certificate[0], "--key", certificate[1]] if certificate else []
    command = [binary("versitygw"), "--port", f"{address}:{port}", "--quiet", *tls, "posix", folder]
    login = {"ROOT_ACCESS_KEY": ACCESS, "ROOT_SECRET_KEY": SECRET}
    process = subprocess.Popen(command, env={**os.environ, **login}, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        deadline = time.monotonic() + 30
        while True:
            try:
                socket.create_connection((address, port), 1).close()
                break
            except OSError:
                assert process.poll() is None and time.monotonic() < deadline, "the S3 server does not start"
                time.sleep(0.05)
        yield Server(f"{'https' if tls else 'http'}://{address}:{port}", folder, process)
    finally:
        process.terminate()
        process.wait()
