"""Router advertisements on a lab's bridge. Machines take their IPv6 address and their default route from them."""

import ipaddress
import socket
import struct
import threading
from contextlib import contextmanager

PREFIX = ipaddress.IPv6Network("fd66:5ea1::/64")
LIFETIME = 20
"""Seconds for which a default route lasts. A machine that ignores the advertisements soon has none."""

_ROUTER_ADVERTISEMENT, _PREFIX_OPTION, _ON_LINK_AND_AUTONOMOUS, _DAY = 134, 3, 0xC0, 86400


@contextmanager
def advertisements(lab):
    """Sends one every two seconds. The lab's host routes nothing, and does not hear them itself."""
    message = struct.pack("!BBHBBHII", _ROUTER_ADVERTISEMENT, 0, 0, 64, 0, LIFETIME, 0, 0)
    message += struct.pack("!BBBBIII", _PREFIX_OPTION, 4, PREFIX.prefixlen, _ON_LINK_AND_AUTONOMOUS, _DAY, _DAY, 0)
    message += PREFIX.network_address.packed
    all_nodes, stop = ("ff02::1", 0, 0, socket.if_nametoindex(lab.layout.bridge)), threading.Event()
    with socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6) as sender:
        sender.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
        sender.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_LOOP, 0)

        def send():
            while not stop.wait(2):
                sender.sendto(message, all_nodes)

        thread = threading.Thread(target=send, daemon=True)
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join()
