"""Runs Argo CD's two controllers, its repository server and redis as processes.

The processes carry the plane's mark, and their files are in the plane's folder. Therefore taking the plane down, even after a crash,
ends them too. Tests create and read applications with kubectl. Argo CD's API server starts only for `cli`.
"""

import os
import shlex
import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from urllib.parse import urlsplit

from sealab import conda
from sealab.argocd import manifests
from sealab.command import progress
from sealab.debian import LOADER, installed
from sealab.errors import LabError
from sealab.gobuild import binary
from sealab.paths import SOURCE
from sealab.plane import Plane
from sealab.plane.process import Process, end, spawn
from sealab.requirements import SEARCH, install_missing

VERSION = "v3.2.11"
QUICKEST = conda.ARGO_CD[0] if conda.available() else VERSION
"""A version that need not be compiled, if this computer can get one."""

_REDIS, _API, _REPOSITORIES, _METRICS = 6379, 8080, 8081, 8082
_SETS = {"metrics": 8090, "probe": 8091, "webhook": 8092}
"""Fixed ports, because Argo CD has its own network namespace."""
_READY_SECONDS = 20
_SERVER_SECONDS = 120
_TOOLS = {"ip": "iproute2", "nsenter": "util-linux", "git": "git"}
_LIBRARIES = ("lib/x86_64-linux-gnu", "usr/lib/x86_64-linux-gnu")


@dataclass
class ArgoCD:
    """Argo CD beside one management plane."""

    plane: Plane
    version: str = VERSION
    processes: dict[str, Process] = field(default_factory=dict)
    launcher: Sequence[str] = ()
    """A command that runs each of Argo CD's processes in its own place."""

    @property
    def folder(self) -> Path:
        """Folder with its kubeconfig, work files and one log per process."""
        return self.plane.folder / "argocd"

    @classmethod
    def install(cls, plane: Plane, version: str = VERSION) -> "ArgoCD":
        """Builds Argo CD (minutes with cold caches) and applies CRDs and settings. Starts no process."""
        binary("argocd", version)
        install_missing(_TOOLS, progress)
        made = cls(plane, version)
        for name in ("tmp", "tls", "ssh", "gpg", "plugins", "bin"):
            (made.folder / name).mkdir(parents=True)
        made._provide_kustomize()
        manifests.install(plane, version)
        return made

    def start(self, reach: Sequence[str] = ()) -> None:
        """Starts the processes. They reach only the plane and these `address:port`s.

        Raises LabError with the end of the log if a process ends.
        """
        kubeconfig = self._kubeconfig()
        api = urlsplit(self.plane.server).netloc
        ready = self.folder / "netns-ready"
        command = [sys.executable, "-m", "sealab.argocd.netns", str(ready), api, *reach]
        self._spawn("netns", command, {"PYTHONPATH": str(SOURCE)})
        self._wait(ready.exists, "the network namespace")
        common = self._environment() | {"KUBECONFIG": str(kubeconfig)}
        self._inside("redis", self._redis(), {})
        self._inside("repo-server", self._repo_server(), common | {"ARGOCD_BINARY_NAME": "argocd-repo-server"})
        self._inside("controller", self._controller(), common | {"ARGOCD_BINARY_NAME": "argocd-application-controller"})
        self._inside("sets", self._sets(), common | {"ARGOCD_BINARY_NAME": "argocd-applicationset-controller"})

    def cli(self, *words: str) -> str:
        """Runs `argocd …` without a login, and returns its output. Raises LabError if it fails."""
        if "server" not in self.processes:
            settings = {"KUBECONFIG": str(self.folder / "kubeconfig"), "ARGOCD_BINARY_NAME": "argocd-server"}
            self._inside("server", self._server(), self._environment() | settings)
            self._wait(lambda: self._client("app", "list").returncode == 0, "the API server", _SERVER_SECONDS)
        done = self._client(*words)
        if done.returncode != 0:
            raise LabError(f"running argocd {' '.join(words)}: exit code {done.returncode}: {done.stderr.strip()}")
        return done.stdout

    def stop(self) -> None:
        """Ends all processes. Their logs stay until the plane is removed."""
        end(self.processes.values())
        self.processes = {}

    def check(self) -> None:
        """Raises LabError if a process has ended by itself."""
        for name, process in self.processes.items():
            if not process.alive:
                raise LabError(f"running Argo CD: its {name} ended: {self.log_tail(name)}")

    def log_tail(self, name: str, lines: int = 5) -> str:
        """Returns the end of a process's log."""
        return " / ".join((self.folder / f"{name}.log").read_text(errors="replace").splitlines()[-lines:])

    def _redis(self) -> list[str]:
        """Returns the command line of Debian's redis, run from a folder because an installed package would start its service."""
        root = installed(("redis-server",))
        search = ":".join(str(root / place) for place in _LIBRARIES)
        return [
            *(str(root / LOADER), "--library-path", search, str(root / "usr/bin/redis-server")),
            *("--bind", "127.0.0.1", "--port", str(_REDIS), "--dir", str(self.folder / "tmp")),
            *("--save", "", "--appendonly", "no"),
            *("--set-proc-title", "no"),  # a process title overwrites the environment, which contains the plane's mark
        ]

    def _repo_server(self) -> list[str]:
        loopback = ["--address", "127.0.0.1", "--port", str(_REPOSITORIES), "--metrics-address", "127.0.0.1"]
        return [str(binary("argocd", self.version)), "--redis", f"127.0.0.1:{_REDIS}", *loopback]

    def _controller(self) -> list[str]:
        peers = ["--redis", f"127.0.0.1:{_REDIS}", "--repo-server", f"127.0.0.1:{_REPOSITORIES}"]
        return [str(binary("argocd", self.version)), *peers, "--metrics-port", str(_METRICS), "--namespace", manifests.NAMESPACE]

    def _server(self) -> list[str]:
        peers = ["--redis", f"127.0.0.1:{_REDIS}", "--repo-server", f"127.0.0.1:{_REPOSITORIES}"]
        loopback = ["--address", "127.0.0.1", "--port", str(_API), "--insecure", "--disable-auth"]
        return [str(binary("argocd", self.version)), *peers, *loopback, "--namespace", manifests.NAMESPACE]

    def _client(self, *words: str) -> subprocess.CompletedProcess[str]:
        command = self._in_namespace([str(binary("argocd", self.version)), "--server", f"127.0.0.1:{_API}", "--plaintext", *words])
        return subprocess.run(command, env={"HOME": str(self.folder)}, capture_output=True, text=True, timeout=_SERVER_SECONDS, check=False)

    def _provide_kustomize(self) -> None:
        """Writes the command `kustomize build`, which the repository server runs. kubectl contains the real Kustomize."""
        script = self.folder / "bin" / "kustomize"
        kubectl = shlex.quote(str(binary("kubectl")))
        script.write_text(f'#!/bin/sh\n[ "$1" = build ] || exit 2\nshift\nexec {kubectl} kustomize "$@"\n')
        script.chmod(0o755)

    def _sets(self) -> list[str]:
        """Returns the command line of the ApplicationSet controller."""
        addresses = [word for what, port in _SETS.items() for word in (f"--{what}-addr", f"127.0.0.1:{port}")]
        peers = ["--argocd-repo-server", f"127.0.0.1:{_REPOSITORIES}"]
        return [str(binary("argocd", self.version)), *addresses, *peers, "--namespace", manifests.NAMESPACE]

    def _environment(self) -> dict[str, str]:
        return {
            "HOME": str(self.folder),
            "PATH": f"{self.folder / 'bin'}:{os.environ.get('PATH', os.defpath)}",
            "TMPDIR": str(self.folder / "tmp"),
            "ARGOCD_FAKE_IN_CLUSTER": "true",  # makes the plane the destination kubernetes.default.svc
            "ARGOCD_RECONCILIATION_TIMEOUT": "5s",
            "ARGOCD_RECONCILIATION_JITTER": "0s",
            "ARGOCD_APPLICATIONSET_CONTROLLER_REQUEUE_AFTER": "5s",
            "ARGOCD_TLS_DATA_PATH": str(self.folder / "tls"),
            "ARGOCD_SSH_DATA_PATH": str(self.folder / "ssh"),
            "ARGOCD_GPG_ENABLED": "false",
            "ARGOCD_GNUPGHOME": str(self.folder / "gpg"),
            "ARGOCD_GPG_DATA_PATH": str(self.folder / "gpg"),
            "ARGOCD_PLUGINSOCKFILEPATH": str(self.folder / "plugins"),
            # Writes each resource's health into the Application. Otherwise only Argo CD's API server returns it.
            "ARGOCD_APPLICATION_CONTROLLER_PERSIST_RESOURCE_HEALTH": "true",
        }

    def _kubeconfig(self) -> Path:
        copy = self.folder / "kubeconfig"
        shutil.copy(self.plane.kubeconfig, copy)  # with its mode
        self.plane.kubectl("config", "set-context", "--current", "--namespace", manifests.NAMESPACE, "--kubeconfig", str(copy))
        return copy

    def _inside(self, name: str, argv: list[str], environment: dict[str, str]) -> None:
        self._spawn(name, self._in_namespace(argv), environment)

    def _in_namespace(self, argv: list[str]) -> list[str]:
        nsenter = shutil.which("nsenter", path=SEARCH)
        assert nsenter is not None  # install() has installed it
        return [*self.launcher, nsenter, f"--net=/proc/{self.processes['netns'].pid}/ns/net", *argv]

    def _spawn(self, name: str, argv: list[str], environment: dict[str, str]) -> None:
        self.processes[name] = spawn(argv, self.folder / f"{name}.log", self.plane.folder, environment)

    def _wait(self, reached: Callable[[], bool], what: str, seconds: int = _READY_SECONDS) -> None:
        deadline = time.monotonic() + seconds
        while not reached():
            self.check()
            if time.monotonic() > deadline:
                raise LabError(f"starting Argo CD: {what} is not there after {seconds} s")
            time.sleep(0.05)
