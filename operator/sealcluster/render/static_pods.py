"""Load balancers on workers that lead to the API servers. They are static pods, because these start without an API server.

- lvscare maintains an IPVS virtual server at VIP:port. The control-plane name resolves to the VIP through /etc/hosts.
- haproxy listens on 127.0.0.1:port, which is otherwise free on a worker, and the name resolves to 127.0.0.1. It needs no virtual
  address and no kernel module, and it is not reachable from other machines.

The files are the same for the same set of API servers in any order, because kubelet restarts a static pod whenever its file changes.
"""

from __future__ import annotations

import functools
import hashlib
import ipaddress
from collections.abc import Iterable
from typing import TYPE_CHECKING

from sealcluster.core.ops import File
from sealcluster.core.paths import MANIFESTS
from sealcluster.render.yaml_writer import scalar

if TYPE_CHECKING:
    from jinja2 import Template

LVSCARE_NAME = "kube-sealos-lvscare"
HAPROXY_NAME = "kube-sealcluster-haproxy"
HAPROXY_CONFIG = "/etc/kubernetes/sealcluster-haproxy.cfg"
LOOPBACK = "127.0.0.1"

_MOUNTED_CONFIG = "/etc/sealcluster/haproxy.cfg"
_NODE_CRITICAL = 2000001000
"""The value of the class system-node-critical. At a shutdown, the kubelet orders pods by the number alone, and nothing fills that in for a
static pod. The API server refuses a mirror pod with any other number."""


def lvscare_files(
    *, image: str, vip: str, port: int, api_servers: Iterable[str], node_ip: str, starts_clean: bool = True, ends_last: bool = False
) -> tuple[File, ...]:
    """Return lvscare's static pod. `api_servers` are host:port; `node_ip` is the worker's own address, its route to the VIP.

    lvscare never removes a server that has left its arguments, and the kernel would go on sending connections there. So the pod deletes the
    virtual server first. Without `starts_clean`, the result is the pod that the first releases wrote. With `ends_last`, the pod
    outlasts ordinary ones at a shutdown.
    """
    pod = _template("lvscare.yaml.j2").render(
        name=LVSCARE_NAME,
        image=image,
        virtual_server=f"{vip}:{port}",
        api_servers=_ordered(api_servers),
        node_ip=node_ip,
        starts_clean=starts_clean,
        ends_last=ends_last,
        priority=_NODE_CRITICAL,
    )
    return (File(f"{MANIFESTS}/{LVSCARE_NAME}.yaml", pod.encode(), 0o600),)


def haproxy_files(*, image: str, port: int, api_servers: Iterable[str], ends_last: bool = False) -> tuple[File, ...]:
    """Return haproxy's configuration and its static pod. `api_servers` are host:port.

    The configuration comes first, so that it exists when the pod starts. The pod contains the configuration's digest, so that a
    change restarts it. With `ends_last`, it outlasts ordinary pods at a shutdown.
    """
    config = haproxy_config(port=port, api_servers=api_servers).encode()
    pod = _template("haproxy.yaml.j2").render(
        name=HAPROXY_NAME,
        image=image,
        address=LOOPBACK,
        port=port,
        config=HAPROXY_CONFIG,
        mounted_config=_MOUNTED_CONFIG,
        config_digest=hashlib.sha256(config).hexdigest(),
        ends_last=ends_last,
        priority=_NODE_CRITICAL,
    )
    return (
        File(HAPROXY_CONFIG, config, 0o644),
        File(f"{MANIFESTS}/{HAPROXY_NAME}.yaml", pod.encode(), 0o600),
    )


def haproxy_config(*, port: int, api_servers: Iterable[str]) -> str:
    """Return haproxy.cfg, which passes TCP through to the API servers whose /readyz succeeds.

    An API server that fails two checks loses its open connections, so that kubelets reconnect at once and not after their own timeouts.
    The balancing is `leastconn`, because watches stay open for hours. After a restart old connections end within a second, because the
    new process needs the port.
    """
    return _template("haproxy.cfg.j2").render(address=LOOPBACK, port=port, api_servers=_ordered(api_servers))


@functools.cache
def _template(name: str) -> Template:
    """Compile a template of this package, once per process."""
    from jinja2 import Environment, PackageLoader, StrictUndefined  # noqa: PLC0415 - slow to load; most commands render no static pod

    environment = Environment(
        loader=PackageLoader("sealcluster.render"),
        undefined=StrictUndefined,
        autoescape=False,  # nosec B701 # the output is YAML and haproxy.cfg, never HTML
        trim_blocks=True,
        keep_trailing_newline=True,
    )
    environment.filters["yaml"] = scalar
    return environment.get_template(name)


def _ordered(api_servers: Iterable[str]) -> list[str]:
    """Return each server once, sorted by numeric address (10.0.0.9 before 10.0.0.10), names last."""

    def key(server: str) -> tuple[int, int, str]:
        host = server.rpartition(":")[0].strip("[]")
        try:
            address = ipaddress.ip_address(host)
        except ValueError:
            return 9, 0, server
        return address.version, int(address), server

    return sorted(set(api_servers), key=key)
