"""Clients that continuously use the API servers, and an application through its Service.

Like any robust client, they retry a failed request once (on the next API server, or again through the Service).
"""

import base64
import http.client
import json
import ssl
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import yaml

from labkit.product import wait_for

# The counter has eight digits, so it is also valid base64, as a Secret needs it.
PAUSE = 0.4
"""Seconds between two writes."""


@dataclass
class ApiClient:
    """Writes a counter into a ConfigMap or a Secret and reads it back, through each of `addresses()` in turn."""

    kubeconfig: Path
    addresses: Callable[[], list[str]]
    folder: Path
    timeout: float = 10.0
    """Limit for each request in seconds."""
    resource: str = "configmaps"
    pause: float = PAUSE
    looks_first: bool = False
    """Whether to read the counter before each write too, for `lost`."""
    writes: int = 0
    confirmed: int = 0
    """The last value of the counter whose write was confirmed."""
    retries: int = 0
    failures: list[str] = field(default_factory=list)
    lost: list[int] = field(default_factory=list)
    """Confirmed values that were gone before the next write."""
    longest: float = 0.0
    """Duration of the slowest write in seconds, including its retry."""

    def __post_init__(self) -> None:
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._context = self._credentials()
        self._count = 0

    def _credentials(self) -> ssl.SSLContext:
        content = yaml.safe_load(self.kubeconfig.read_text())
        user, cluster = content["users"][0]["user"], content["clusters"][0]["cluster"]
        files = {}
        for name, text in (
            ("ca", cluster["certificate-authority-data"]),
            ("crt", user["client-certificate-data"]),
            ("key", user["client-key-data"]),
        ):
            files[name] = self.folder / f"traffic.{name}"
            files[name].write_bytes(base64.b64decode(text))
        context = ssl.create_default_context(cafile=str(files["ca"]))
        context.check_hostname = False  # requests go to each control-plane host's address
        context.load_cert_chain(files["crt"], files["key"])
        return context

    def __enter__(self) -> "ApiClient":
        self._ask(self.addresses()[0], "POST", "", {"metadata": {"name": "traffic"}, "data": {"count": f"{0:08}"}})
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stop.set()
        self._thread.join(60)

    def _run(self) -> None:
        while not self._stop.wait(self.pause):
            self._write()

    def _write(self) -> None:
        began = time.monotonic()
        self._count += 1
        said = []
        targets = self.addresses()
        for attempt in range(2):
            address = targets[(self._count + attempt) % len(targets)]
            try:
                if self.looks_first and int(self._ask(address, "GET", "/traffic")["data"]["count"]) < self.confirmed:
                    self.lost.append(self.confirmed)
                self._ask(address, "PATCH", "/traffic", {"data": {"count": f"{self._count:08}"}})
                self.confirmed = self._count
                seen = self._ask(address, "GET", "/traffic")
                if int(seen["data"]["count"]) != self._count:
                    self.failures.append(f"{address}: wrote {self._count}, read {seen['data']['count']}")
                self.writes += 1
                self.retries += attempt
                self.longest = max(self.longest, time.monotonic() - began)
                return
            except (OSError, http.client.HTTPException, AssertionError) as error:
                said.append(f"{address}: {error!r}")
                time.sleep(0.5)
        self.failures.append(f"write {self._count} at {time.time():.1f}: {'; then '.join(said)}")

    def _ask(self, address: str, method: str, path: str, body: Any = None) -> Any:
        connection = http.client.HTTPSConnection(address, 6443, context=self._context, timeout=self.timeout)
        try:
            kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
            connection.request(
                method, f"/api/v1/namespaces/default/{self.resource}{path}", json.dumps(body) if body else None, {"Content-Type": kind}
            )
            answer = connection.getresponse()
            content = answer.read()
            assert answer.status < 300, f"{answer.status} {content[:200]!r}"
            return json.loads(content)
        finally:
            connection.close()


class SteadyClient(ApiClient):
    """Writes and reads through one address, without a pause after a failure. The server's certificate must name the address."""

    silence = 0.0
    """Longest time without an answer, in seconds."""

    def _run(self) -> None:
        self._context.check_hostname = True
        answered = time.monotonic()
        while not self._stop.wait(0.1):
            self._count += 1
            address = self.addresses()[0]
            try:
                self._ask(address, "PATCH", "/traffic", {"data": {"count": str(self._count)}})
                seen = self._ask(address, "GET", "/traffic")
            except (OSError, http.client.HTTPException, AssertionError):
                continue
            finally:
                self.silence = max(self.silence, time.monotonic() - answered)
            answered = time.monotonic()
            self.writes += 1
            if int(seen["data"]["count"]) != self._count:
                self.failures.append(f"wrote {self._count}, read {seen['data']['count']}")

    def goes_on(self, what: str, writes: int = 20) -> float:
        """Waits for more answers, and returns and resets the longest silence."""
        until = self.writes + writes
        wait_for(f"answers after {what}", lambda: self.writes > until, 60)
        silence, self.silence = self.silence, 0.0
        print(f"{what}: {silence:.1f} s without an answer")  # noqa: T201 - pytest shows it with -s, and when a test fails
        return silence


class ServiceClient:
    """Continuously requests a URL from a machine."""

    LOG = "/tmp/traffic.log"

    def __init__(self, machine: Any, url: str) -> None:
        self.machine, self.url = machine, url

    def __enter__(self) -> "ServiceClient":
        loop = (
            f"while [ -e {self.LOG} ]; do curl -s -m 3 -o /dev/null {self.url} && echo ok || "
            f"{{ why=$?; sleep 0.5; curl -s -m 3 -o /dev/null {self.url} && date +retry-%s-$why || date +lost-%T; }} >>{self.LOG}.lost; "
            f"echo . >>{self.LOG}; sleep 0.3; done"
        )
        self.machine.exec(f": >{self.LOG}; : >{self.LOG}.lost; setsid sh -c '{loop}' >/dev/null 2>&1 </dev/null &")
        return self

    def __exit__(self, *_: object) -> None:
        self.asked = self.machine.exec(f"wc -l <{self.LOG}").stdout.decode().strip()
        words = self.machine.exec(f"cat {self.LOG}.lost").stdout.decode().split()
        self.repeated = [tuple(map(int, word.split("-")[1:])) for word in words if word.startswith("retry")]
        """When each repeated request ended, and curl's exit code for its first attempt."""
        self.retries, self.lost = len(self.repeated), [word for word in words if word.startswith("lost")]
        self.machine.exec(f"rm -f {self.LOG} {self.LOG}.lost")
