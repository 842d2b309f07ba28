"""Counts the processes and threads that descend from certain processes, by the kernel's process events. It needs root."""

import socket
import struct
import time
from collections import Counter
from collections.abc import Mapping
from pathlib import Path

NETLINK_CONNECTOR, PROCESS_EVENTS, LISTEN, FORK = 11, 1, 1, 1
NLMSG_DONE, SO_RCVBUFFORCE = 3, 33
EVENT = struct.Struct("=36xI12x4I")
"""Behind the headers of netlink and of the connector: the kind, and for a fork the thread and process IDs of parent and child."""


def count_forks(roots: Mapping[int, str], seconds: float) -> Counter[str]:
    """Waits for so many seconds, and returns what has started below each root meanwhile, added up by the roots' labels."""
    counts: Counter[str] = Counter()
    with socket.socket(socket.AF_NETLINK, socket.SOCK_DGRAM, NETLINK_CONNECTOR) as events:
        events.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 64 << 20)
        events.bind((0, PROCESS_EVENTS))
        request = struct.pack("=4I2HI", PROCESS_EVENTS, 1, 0, 0, 4, 0, LISTEN)
        events.send(struct.pack("=I2H2I", 16 + len(request), NLMSG_DONE, 0, 0, 0) + request)
        events.settimeout(60)  # some process starts all the time, unless this namespace gets no events
        labels = {member: label for root, label in roots.items() for member in _family(root)}
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            kind, _, parent, thread, process = EVENT.unpack_from(events.recv(256))
            if kind != FORK:
                continue
            if thread == process:
                labels[process] = labels.get(parent, "")  # this also forgets an earlier process with the same ID
            if label := labels.get(process):
                counts[label] += 1
    return counts


def _family(process: int) -> list[int]:
    """Returns the process and its descendants."""
    try:
        children = [int(word) for file in Path(f"/proc/{process}/task").glob("*/children") for word in file.read_text().split()]
    except (FileNotFoundError, ProcessLookupError):  # it has just ended
        return []
    return [process, *(member for child in children for member in _family(child))]
