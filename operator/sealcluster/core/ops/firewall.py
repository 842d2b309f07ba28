"""The operation on a host's firewall."""

from __future__ import annotations

from sealcluster.core.ops.declaration import Op, operation
from sealcluster.core.ops.inputs import Inputs, word, words


@operation(script="op_open_firewall", repeatable=True, secrets={}, unit="", destroys=None)
class OpenFirewall(Op):
    """Make these our rules in firewalld and ufw, whichever is on: now, and after a reload or a reboot.

    `CleanHost` removes them.
    """

    addresses: tuple[str, ...]
    """Hosts that may connect to every port."""
    pod_subnet: str
    """May do the same, and is forwarded, but only from the cluster's interfaces."""
    port: int = 0
    """A TCP port that is open to everybody; 0: none."""
    pod_subnet_ipv6: str = ""
    devices: tuple[str, ...] = ()
    """The interfaces of the pod network. A final ``+`` stands for any ending. The host adds those to which it routes pods."""
    link_addresses: tuple[str, ...] = ()
    """The host's addresses on whose interfaces the pods of other hosts arrive without a tunnel."""

    def inputs(self) -> Inputs:
        inputs = Inputs(
            {"pods": word(self.pod_subnet), "pods6": self.pod_subnet_ipv6 and word(self.pod_subnet_ipv6), "port": self.port or ""}
        )
        inputs.values |= {"devices": words(self.devices), "link_addresses": words(self.link_addresses)}
        return inputs.put("in/addresses", "".join(f"{word(address)}\n" for address in self.addresses))
