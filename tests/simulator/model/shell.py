"""A small shell for scripts of fake images and of contract tests.

Commands: ``bash FILE``, ``cd``, ``export``, ``echo [>> FILE]``, ``touch``, ``rm``, ``sleep``, ``exit``, ``true``, ``false``, ``test -f``,
``reboot``, ``shutdown -r +MINUTES``, ``helm upgrade``, ``kubectl``, and ``model VERB …``, which stands for the work of a real image's script.
Contract tests may also run on real machines, so they never use ``model``.
"""

from __future__ import annotations

import asyncio
import posixpath
import re
import shlex
from collections.abc import Awaitable, Callable, Mapping

from sealcluster.core.facts import Disk
from sealcluster.core.paths import PULL_UNIT
from simulator.model import containerd, helm
from simulator.model.execution import Execution, Failed
from simulator.model.registry_access import MIRRORS, point_containerd, read_push_address, serve
from simulator.model.shutdowns import order_reboot

BINARIES = ("kubeadm", "kubelet", "kubectl")
Program = Callable[[Execution, list[str], Mapping[str, str]], Awaitable[None]]

_SEPARATORS = re.compile(r";|\n")
_VARIABLE = re.compile(r"\$\{?([A-Za-z_][A-Za-z0-9_]*)\}?")
_DEPTH = 8


async def bash(run: Execution, cwd: str, text: str, env: Mapping[str, str], depth: int = 0) -> None:
    """Run commands one after another. Raises `Failed` if the last one fails or, after ``set -e``, an earlier one."""
    if depth > _DEPTH:
        raise Failed(2, "bash: scripts call each other without end")
    lines = [line for raw in _SEPARATORS.split(text) if (line := raw.strip()) and not line.startswith("#")]
    stops_at_failure = False
    for number, line in enumerate(lines, 1):
        stops_at_failure = stops_at_failure or line.startswith("set -e")
        commands = [shlex.split(_VARIABLE.sub(lambda m: env.get(m.group(1), ""), each)) for each in line.split("&&")]
        for words in filter(None, commands):
            try:
                cwd = await _command(run, cwd, words, env, depth)
            except Failed as failure:
                ends_script = words[0] == "exit" or (stops_at_failure and words is commands[-1])
                if ends_script or number == len(lines):
                    raise
                run.log.append(str(failure))
                break


async def _command(run: Execution, cwd: str, words: list[str], env: Mapping[str, str], depth: int) -> str:
    word, rest = words[0], words[1:]
    if word == "cd":
        return rest[0] if rest[0].startswith("/") else f"{cwd}/{rest[0]}"
    if word == "bash":
        await _script(run, cwd, rest, env, depth)
    elif word == "model":
        await _model(run, [posixpath.normpath(f"{cwd}/{w}") if w.startswith(".") else w for w in rest], env)
    elif words[:3] == ["helm", "upgrade", "--install"]:
        await helm.upgrade(run, cwd, rest)
    elif words[:3] == ["kubectl", "delete", "secret"]:
        helm.delete_secrets(run, rest)
    elif word in ("reboot", "shutdown"):
        order_reboot(run.model, run.machine, 60 * float(rest[-1]) if rest else 0, run)
    elif word == "rm":
        run.machine.files.remove(_path(cwd, rest[0]))
    elif word == "sleep":
        await asyncio.sleep(float(rest[0]))
    else:
        _builtin(run, cwd, word, rest)
    return cwd


async def _script(run: Execution, cwd: str, words: list[str], env: Mapping[str, str], depth: int) -> None:
    if words[0] == "-c":
        await bash(run, cwd, words[1], env, depth + 1)
        return
    path = words[0] if words[0].startswith("/") else f"{cwd}/{words[0]}"
    text = run.machine.files.read(path)
    if text is None:
        raise Failed(127, f"bash: {path}: No such file or directory")
    await bash(run, cwd, text.decode(), env, depth + 1)


def _builtin(run: Execution, cwd: str, word: str, rest: list[str]) -> None:
    if word == "kubectl":
        run.model.note(f"{run.machine.name}: kubectl {' '.join(rest[3:])}")
        if "kube-proxy" in rest:
            helm.reached_cluster(run).proxy_set.kubectl(rest)
    elif word == "exit":
        if int(rest[0]) != 0:
            raise Failed(int(rest[0]), f"exit {rest[0]}")
    elif word == "echo":
        _echo(run, cwd, rest)
    elif word == "touch":
        path = _path(cwd, rest[0])
        run.machine.files.write(path, run.machine.files.read(path) or b"")
    elif word == "test" and rest[0] == "-f":
        if run.machine.files.read(_path(cwd, rest[1])) is None:
            raise Failed(1, f"test -f {rest[1]}")
    elif word == "kubelet-is-stopped":
        if run.machine.units.active("kubelet"):
            raise Failed(1, "port 10250 is in use")
    elif word == "false":
        raise Failed(1, "false")
    elif word not in ("true", "export", "set"):
        raise Failed(127, f"bash: {word}: command not found")


def _echo(run: Execution, cwd: str, rest: list[str]) -> None:
    if ">>" in rest:
        at = rest.index(">>")
        path = _path(cwd, rest[at + 1])
        run.machine.files.write(path, (run.machine.files.read(path) or b"") + " ".join(rest[:at]).encode() + b"\n")
    else:
        run.log.append(" ".join(rest))


def _path(cwd: str, name: str) -> str:
    return name if name.startswith("/") else f"{cwd}/{name}"


async def _model(run: Execution, words: list[str], env: Mapping[str, str]) -> None:
    """Run ``model VERB …``. Raises `Failed`."""
    program = _PROGRAMS.get(words[0])
    if program is None:
        raise Failed(127, f"model: {words[0]}: no such verb")
    await program(run, words[1:], env)


async def _install_registry(run: Execution, words: list[str], env: Mapping[str, str]) -> None:
    if run.machine.registry.tree is None:
        raise Failed(1, "registry: no data directory")
    run.machine.units.install("registry")
    if not run.machine.units.active("registry"):
        read_push_address(run.machine)
    run.machine.units.start("registry", run.now)
    if "tls" in words:
        run.machine.units.install(PULL_UNIT)
        serve(run)


async def _install_containerd(run: Execution, words: list[str], env: Mapping[str, str]) -> None:
    containerd.configure(run)
    domain, port = env.get("registryDomain", "sealos.hub"), env.get("registryPort", "5000")
    if words:
        point_containerd(run.machine, f"{domain}:{port}", env, knows_tls="tls" in words)
    else:
        run.machine.files.write(f"{MIRRORS}/{domain}:{port}/hosts.toml", f'server = "http://{domain}:{port}"\n'.encode())
    run.machine.units.forget_package("containerd", run.now)
    run.machine.units.install("containerd")
    run.machine.units.start("containerd", run.now)


async def _install_kubelet(run: Execution, words: list[str], env: Mapping[str, str]) -> None:
    for binary in BINARIES:
        content = run.machine.files.read(f"{words[0]}/bin/{binary}")
        if content is None:
            raise Failed(1, f"cp: cannot stat '{words[0]}/bin/{binary}': No such file or directory")
        run.machine.files.write(f"/usr/bin/{binary}", content, 0o755)
    run.machine.units.forget_package("kubelet", run.now)
    run.machine.units.install("kubelet")
    run.machine.units.table["kubelet"].enabled = True


async def _remove_registry(run: Execution, words: list[str], env: Mapping[str, str]) -> None:
    run.machine.units.remove("registry")
    run.machine.units.remove(PULL_UNIT)


async def _remove_containerd(run: Execution, words: list[str], env: Mapping[str, str]) -> None:
    run.model.pods.kill(run.machine)
    run.machine.units.remove("containerd")
    run.machine.images.clear()
    run.machine.files.remove("/etc/containerd")


async def _remove_kubelet(run: Execution, words: list[str], env: Mapping[str, str]) -> None:
    run.machine.units.remove("kubelet")
    for binary in BINARIES:
        run.machine.files.remove(f"/usr/bin/{binary}")


async def _apply(run: Execution, words: list[str], env: Mapping[str, str]) -> None:
    """``kubectl apply`` of an application. The application ``cni`` provides the network."""
    kube = helm.reached_cluster(run)
    kube.guests.add(words[0])
    if words[0] == "cni":
        kube.cni, kube.network_deleted = True, False


async def _grow_disk(run: Execution, words: list[str], env: Mapping[str, str]) -> None:
    run.machine.hardware.disks["/var/lib"] = Disk(200_000, 100_000)


async def _set_clock(run: Execution, words: list[str], env: Mapping[str, str]) -> None:
    run.machine.skew = 0


async def _fail(run: Execution, words: list[str], env: Mapping[str, str]) -> None:
    raise Failed(int(words[0]), " ".join(words[1:]) or "failed on purpose")


_PROGRAMS: Mapping[str, Program] = {
    "install-registry": _install_registry,
    "install-containerd": _install_containerd,
    "install-kubelet": _install_kubelet,
    "remove-registry": _remove_registry,
    "remove-containerd": _remove_containerd,
    "remove-kubelet": _remove_kubelet,
    "apply": _apply,
    "grow-disk": _grow_disk,
    "set-clock": _set_clock,
    "fail": _fail,
}
