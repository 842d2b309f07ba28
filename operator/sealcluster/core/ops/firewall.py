"""The operation on a host's firewall."""

from __future__ import annotations

from sealcluster.core.ops.declaration import Op, operation
from sealcluster.core.ops.inputs import Inputs, word


@operation(script="op_open_firewall", repeatable=True, secrets={}, unit="", destroys=None)
class OpenFirewall(Op):
    """Make these our rules in firewalld and ufw, whichever is on: now, and after a reload or a reboot.

    `CleanHost` removes them.
    """

    addresses: tuple[str, ...]
    """Hosts that may connect to every port."""
    pod_subnet: str
    """May do the same, and is forwarded."""
    port: int = 0
    """A TCP port that is open to everybody; 0: none."""
    pod_subnet_ipv6: str = ""

    def inputs(self) -> Inputs:
        inputs = Inputs(
            {"pods": word(self.pod_subnet), "pods6": self.pod_subnet_ipv6 and word(self.pod_subnet_ipv6), "port": self.port or ""}
        )
        return inputs.put("in/addresses", "".join(f"{word(address)}\n" for address in self.addresses))
