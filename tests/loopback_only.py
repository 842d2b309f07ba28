"""Keeps tests from connecting to anything but loopback, even if the guard that they test is broken.

It applies to the files that import the fixture, and to the folders whose `conftest.py` does. It ends with each file, because the same process
may go on to tests that reach the machines of a lab.
"""

import ipaddress
import socket

import pytest


@pytest.fixture(autouse=True, scope="module")
def loopback_only():
    connect = socket.socket.connect

    def guarded(self, address):
        internet = self.family in (socket.AF_INET, socket.AF_INET6)
        if internet and address[0] != "localhost" and not ipaddress.ip_address(address[0]).is_loopback:
            pytest.fail(f"a test connects to {address[0]}")
        return connect(self, address)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(socket.socket, "connect", guarded)
        yield
