"""Operations that bring a joined host to another node address."""

from __future__ import annotations

from sealcluster.core.ops.declaration import Op, operation
from sealcluster.core.ops.inputs import Inputs, Value, word


@operation(script="op_move_host", repeatable=False, secrets={}, unit="kubelet", destroys=None)
class MoveHost(Op):
    """Replace the host's address in its static pods, kubeconfigs and kubelet, and restart them. Safe to repeat, also with another address."""

    former: str
    addresses: tuple[str, ...]
    """One of each family, IPv4 first."""
    api_name: str = ""
    """On a control-plane host: the name in /etc/hosts that leads to its own API server."""
    copy_data: bool = False
    """Keep a copy of etcd's data."""

    def inputs(self) -> Inputs:
        values: dict[str, Value] = {"former": word(self.former), "node_ips": ",".join(map(word, self.addresses))}
        return Inputs({**values, "api_name": self.api_name, "copy_data": self.copy_data})


@operation(script="op_redirect_peers", repeatable=True, secrets={}, unit="", destroys=None)
class RedirectPeers(Op):
    """Until the next boot, lead this host's connections to members of etcd from their former addresses to the new ones."""

    own_address: str
    redirects: tuple[tuple[str, str], ...]
    """(former address, new address). They replace all earlier ones."""

    def inputs(self) -> Inputs:
        lines = "".join(f"{word(former)} {word(new)}\n" for former, new in self.redirects)
        return Inputs({"own_address": word(self.own_address)}).put("in/redirects", lines)


@operation(script="op_restart_host_pods", repeatable=True, secrets={}, unit="containerd", destroys=None)
class RestartHostPods(Op):
    """Restart the pods in the host's network, except static ones. They learn the Node's address only when they start."""
