"""A real haproxy on this machine."""

import os
import platform
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from sealab.debian import installed


@contextmanager
def running(config: Path) -> Iterator[subprocess.Popen[bytes]]:
    """Checks the configuration, and runs Debian's haproxy with it."""
    root = installed(["haproxy"])
    environment = {**os.environ, "LD_LIBRARY_PATH": str(root / "usr/lib" / f"{platform.machine()}-linux-gnu")}
    program = root / "usr/sbin/haproxy"
    checked = subprocess.run([program, "-c", "-f", config], env=environment, capture_output=True, text=True, check=False)
    assert checked.returncode == 0, checked.stderr
    assert "WARNING" not in checked.stderr
    with subprocess.Popen([program, "-db", "-f", config], env=environment, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            yield process
        finally:
            process.kill()
