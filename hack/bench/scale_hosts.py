"""Hosts of a finished cluster in their own process, and the ports through which an operator observes them.

Each host has one prepared response. The benchmark measures the cost of reading responses, without SSH and TLS.
"""

import asyncio
import pickle
import resource
import sys
import time
from collections import deque
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

from sealcluster.core.cluster_facts import ClusterFacts, LeaderLease, ServingRequest
from sealcluster.core.facts import HostFacts
from sealcluster.core.network.network_facts import NetworkObjects, Outcome
from sealcluster.core.ports import PKI, ApiServer, FactsQuery, HostTarget

LIMIT = 1 << 26
IDLE = 30.0
"""Seconds after which an idle connection is closed. Shorter than the interval between observations, so that each one needs a new connection."""
WAITING = 4096
"""Connections that may wait to be accepted."""
CONNECTIONS = "connections"
"""Request for the number of open connections. All other requests concern a host."""


class Wire:
    """One connection, opened when needed and closed when idle. Responses arrive in the order of the requests."""

    def __init__(self, path: str) -> None:
        self._path = path
        self._waiting: deque[asyncio.Future[bytes]] = deque()
        self._writer: asyncio.StreamWriter | None = None
        self._closing: asyncio.TimerHandle | None = None
        self._lock = asyncio.Lock()

    async def ask(self, question: Any) -> Any:
        """Send one request and return the response."""
        async with self._lock:
            if self._writer is None:
                reader, self._writer = await asyncio.open_unix_connection(self._path, limit=LIMIT)
                self._reading = asyncio.create_task(self._read(reader))
            future: asyncio.Future[bytes] = asyncio.get_running_loop().create_future()
            self._waiting.append(future)
            self._writer.write(_framed(pickle.dumps(question)))
            if self._closing is not None:
                self._closing.cancel()
            self._closing = asyncio.get_running_loop().call_later(IDLE, self._close)
        return pickle.loads(await future)

    def _close(self) -> None:
        if self._writer is not None and not self._waiting:
            self._reading.cancel()
            self._writer.close()
            self._writer = None

    async def _read(self, reader: asyncio.StreamReader) -> None:
        while True:
            answer = await reader.readexactly(int.from_bytes(await reader.readexactly(4), "big"))
            future = self._waiting.popleft()
            if not future.done():
                future.set_result(answer)


def _framed(data: bytes) -> bytes:
    return len(data).to_bytes(4, "big") + data


class WireHosts:
    """`Hosts` of one cluster, with one connection per host."""

    def __init__(self, path: str, keys: Mapping[str, str]) -> None:
        self._wires = {name: Wire(path) for name in keys}
        self._keys = keys

    def host(self, target: HostTarget) -> "WireHost":
        """The host with this name."""
        return WireHost(self._wires[target.name], target.name, self._keys[target.name])

    async def close(self) -> None:
        """Nothing to close: idle connections close themselves."""


class WireHost:
    """`HostPort` of a finished host. Any attempt to change it is an error of the benchmark."""

    bastion_keys = ()

    def __init__(self, wire: Wire, name: str, key: str) -> None:
        self._wire, self._name, self.host_key = wire, name, key

    async def facts(self, query: FactsQuery) -> HostFacts:
        """Observe the host."""
        found: HostFacts = await self._wire.ask((self._name, query.preflight))
        if query.network is None:
            return found
        canary = (query.network.canary.address,) if query.network.canary else ()
        probed = (*query.network.pods, *canary, query.network.service, query.network.dns)
        return replace(found, network_probe=dict.fromkeys(probed, Outcome.ANSWERED))

    @asynccontextmanager
    async def read_content(self, digest: str, tree: str, cluster_id: str) -> AsyncIterator[AsyncIterator[bytes]]:
        """Yield the description of an image. A finished cluster needs no other content."""

        async def blocks() -> AsyncIterator[bytes]:
            yield await self._wire.ask(digest)

        yield blocks()

    def disconnect(self) -> None:
        """Do nothing: idle connections close themselves."""

    def __getattr__(self, verb: str) -> Any:
        raise AssertionError(f"{self._name}: the operator called `{verb}` on a finished cluster")


class WireWorkloads:
    """`Workloads` and `Workload` in one."""

    def __init__(self, wire: Wire) -> None:
        self._wire = wire

    def open(self, cluster: str, endpoints: Sequence[ApiServer], domain: str, pki: PKI) -> "WireWorkloads":
        return self

    async def facts(self) -> ClusterFacts:
        """Nodes of the cluster."""
        found: ClusterFacts = await self._wire.ask("workload")
        return found

    async def network_objects(self) -> NetworkObjects:
        """The objects of the pod network."""
        found: NetworkObjects = await self._wire.ask("network")
        return found

    async def leader_leases(self) -> Mapping[str, LeaderLease]:
        """The Leases, which were renewed a moment ago."""
        return dict.fromkeys(await self._wire.ask("leases"), LeaderLease(time.time(), 15))

    async def pod_refusal(self, namespace: str) -> str:
        """The answer to a dry run of a new pod."""
        return str(await self._wire.ask("admission"))

    async def write_canary(self, version: str, ports: tuple[int, ...], api_port: int) -> str:
        """One request, which is admitted like that pod."""
        return await self.pod_refusal("default")

    async def kubelet_error(self, host: str, node: str) -> str:
        """One request with an answer that is just as empty."""
        return await self.pod_refusal("default")

    async def serving_requests(self) -> tuple[ServingRequest, ...]:
        """No kubelet asks for a certificate."""
        return ()


def raise_file_limit() -> None:
    """Raise the limit of open files, for one connection per host."""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))


def open_connections(path: str) -> int:
    """Number of connections that the operator has open to hosts."""
    return asyncio.run(Wire(path).ask(CONNECTIONS))


async def serve(stored: dict[str, Any], path: str) -> None:
    """Answer requests until killed."""
    raise_file_limit()
    answers = {
        **stored["hosts"],
        **stored["descriptions"],
        **{name: stored[name] for name in ("workload", "network", "leases", "admission")},
    }
    connections = 0

    async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        nonlocal connections
        connections += 1
        try:
            while True:
                question = pickle.loads(await reader.readexactly(int.from_bytes(await reader.readexactly(4), "big")))
                writer.write(_framed(pickle.dumps(connections - 1) if question == CONNECTIONS else answers[question]))
        except asyncio.IncompleteReadError:
            writer.close()
        finally:
            connections -= 1

    server = await asyncio.start_unix_server(answer, path, backlog=WAITING)
    sys.stdout.write("ready\n")
    sys.stdout.flush()
    await server.serve_forever()


if __name__ == "__main__":
    asyncio.run(serve(pickle.loads(Path(sys.argv[1]).read_bytes()), sys.argv[2]))
