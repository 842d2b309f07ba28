"""BMCs for a lab's machines: one Redfish emulator each, on the lab's bridge. Taking the lab down ends them."""

import hashlib
import os
import socket
import ssl
import subprocess
import sys
import threading
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path

import bcrypt

from sealab.command import MARK, run
from sealab.errors import LabError
from sealab.machines import Lab
from sealab.machines.identity import new_password

USERNAME = "admin"
FIRST_PORT = 5100
"""A BMC listens on this port plus the number of its machine."""


@dataclass(frozen=True)
class Bmc:
    """The running BMC of one machine."""

    address: str
    port: int
    username: str
    password: str = field(repr=False)
    fingerprint: str
    """SHA-256 of its certificate: 64 hexadecimal digits in lower case."""
    ca: str = field(repr=False)
    """Its self-signed certificate (PEM), which is valid for `address`."""
    folder: Path
    """Has `tls.crt`, `password`, and the emulator's `log`."""

    def orders(self) -> list[str]:
        """Returns the values of `ResetType` that it has received so far."""
        return (self.folder / "orders").read_text().splitlines()


def serve(lab: Lab, names: Iterable[str]) -> dict[str, Bmc]:
    """Starts a BMC for each of these machines. Returns when all of them answer."""
    wanted = list(dict.fromkeys(names))
    if unknown := [name for name in wanted if name not in lab.machines]:
        raise LabError(f"starting a BMC for {', '.join(unknown)}: no such machine; lab {lab.name} has {', '.join(lab.machines)}")
    bmcs = {name: _start(lab, name) for name in wanted}
    for name, bmc in bmcs.items():
        _wait(name, bmc)
    return bmcs


def _start(lab: Lab, name: str) -> Bmc:
    address, port = lab.bridge_address, FIRST_PORT + lab.machines[name].record.index
    try:
        listener = socket.create_server((address, port))
    except OSError as error:
        raise LabError(f"starting the BMC of {name} on {address}:{port}: {error.strerror}") from error
    with listener:
        bmc = _write_files(lab, lab.layout.run / "bmc" / name, port)
        with (bmc.folder / "log").open("wb") as log:
            process = subprocess.Popen(
                [sys.executable, "-m", "sealab.bmc_emulator", lab.name, name, bmc.folder, str(listener.fileno())],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                pass_fds=[listener.fileno()],
                env={**os.environ, MARK: lab.name, "PYTHONPATH": str(Path(__file__).parents[1])},
                start_new_session=True,  # Ctrl-C must end the command, but not the BMC
            )
    threading.Thread(target=process.wait, daemon=True).start()  # reaps it after the lab has killed it
    return bmc


def _write_files(lab: Lab, folder: Path, port: int) -> Bmc:
    folder.mkdir(parents=True, exist_ok=True, mode=0o700)
    request = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "365"]
    request += ["-subj", f"/CN=BMC of {folder.name}", "-addext", f"subjectAltName=IP:{lab.bridge_address}"]
    run(*request, "-out", str(folder / "tls.crt"), "-keyout", str(folder / "tls.key"), lab=lab.name)
    password = new_password()
    (folder / "password").write_text(password)
    # The fewest rounds, because every request is checked.
    (folder / "users").write_text(f"{USERNAME}:{bcrypt.hashpw(password.encode(), bcrypt.gensalt(4)).decode()}\n")
    (folder / "orders").write_text("")
    certificate = (folder / "tls.crt").read_text()
    fingerprint = hashlib.sha256(ssl.PEM_cert_to_DER_cert(certificate)).hexdigest()
    return Bmc(lab.bridge_address, port, USERNAME, password, fingerprint, certificate, folder)


def _wait(name: str, bmc: Bmc) -> None:
    """Waits for a TLS handshake. The port listens from the start, and closes if the emulator ends."""
    try:
        ssl.get_server_certificate((bmc.address, bmc.port), timeout=60)
    except OSError as error:
        tail = " | ".join((bmc.folder / "log").read_text(errors="replace").splitlines()[-3:])
        raise LabError(f"starting the BMC of {name}: {error}; {tail or 'its log is empty'}") from error
