"""Gives the way between this computer and a lab machine a round-trip time, on a kernel without netem.

The machine sends what is meant for this computer to a tap device on the bridge, and a thread passes it on later. Whole packets are delayed, so TCP's
windows and handshakes take as long as on a real line, for SSH and the API server alike.
"""

import fcntl
import os
import select
import struct
import threading
import time
from collections import deque
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from sealab.command import run
from sealab.machines import Lab, Machine

TUNSETIFF = 0x400454CA
TAP_WITHOUT_HEADER = 0x1002
DETOUR = "02:00:00:00:00:64"
"""Hardware address behind the tap device."""


@contextmanager
def delayed(lab: Lab, machine: Machine, seconds: float) -> Iterator[None]:
    """Delays all packets from the machine to this computer."""
    bridge, name = lab.layout.bridge, f"{lab.layout.link_prefix}d"
    tap = os.open("/dev/net/tun", os.O_RDWR)
    ended = threading.Event()
    try:
        fcntl.ioctl(tap, TUNSETIFF, struct.pack("16sH22x", name.encode(), TAP_WITHOUT_HEADER))
        computer = Path(f"/sys/class/net/{bridge}/address").read_text().strip()
        run("ip", "link", "set", bridge, "address", computer)  # otherwise a bridge takes the lowest address of its ports
        run("ip", "link", "set", name, "master", bridge, "txqueuelen", "10000", "up")
        run("bridge", "link", "set", "dev", name, "learning", "off")
        run("bridge", "fdb", "add", DETOUR, "dev", name, "master", "static")
        relay = threading.Thread(target=_relay, args=(tap, _address(computer), seconds, ended))
        relay.start()
        try:
            machine.exec(f"ip neigh replace {lab.bridge_address} lladdr {DETOUR} dev eth0 nud permanent")
            yield
            machine.exec(f"ip neigh del {lab.bridge_address} dev eth0")
        finally:
            ended.set()
            relay.join()
    finally:
        os.close(tap)


def _relay(tap: int, computer: bytes, seconds: float, ended: threading.Event) -> None:
    waiting: deque[tuple[float, bytes]] = deque()
    detour = _address(DETOUR)
    while not ended.is_set():
        pause = max(0.0, waiting[0][0] - time.monotonic()) if waiting else 0.1
        if select.select([tap], [], [], pause)[0]:
            frame = os.read(tap, 65536)
            if frame.startswith(detour):
                waiting.append((time.monotonic() + seconds, computer + frame[len(detour) :]))
        while waiting and waiting[0][0] <= time.monotonic():
            os.write(tap, waiting.popleft()[1])


def _address(text: str) -> bytes:
    return bytes.fromhex(text.replace(":", ""))
