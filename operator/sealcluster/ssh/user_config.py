"""Asks `ssh -G` what the user's OpenSSH configuration says of a host. Only the command line does that."""

from __future__ import annotations

import getpass
import glob
import hashlib
import os
import pwd
import re
import shutil
import socket
import subprocess
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from sealcluster.core.errors import TerminalError, invalid_spec
from sealcluster.core.hosts.identity import Identity

SECONDS = 60.0
"""Limit for `ssh -G`, which runs the commands of `Match exec`."""
SYSTEM_FILE = Path("/etc/ssh/ssh_config")
GLOBAL_KNOWN_HOSTS = ("/etc/ssh/ssh_known_hosts", "/etc/ssh/ssh_known_hosts2")

Values = Mapping[str, Sequence[str]]
"""Values of settings, by their names in lower case."""

_NOBODY = "sealcluster-no-user"
_BUILT_IN_KEYS = {"~/.ssh/id_rsa", "~/.ssh/id_ecdsa", "~/.ssh/id_ed25519"}
_USER_KNOWN_HOSTS = ("~/.ssh/known_hosts", "~/.ssh/known_hosts2")
_OF_KEY_CHECKING = {
    "hostname",
    "hostkeyalias",
    "userknownhostsfile",
    "globalknownhostsfile",
    "stricthostkeychecking",
    "knownhostscommand",
    "revokedhostkeys",
}
_SETTING = re.compile(r"(?m)^[ \t]*(\w+)[ \t=]+(\S.*)")
_WORD = re.compile(r'"([^"]+)"|(\S+)')
_TOKEN = re.compile(r"%(.)")
_BYTE_ORDER_MARKS = ("\\357\\273\\277", "\\377\\376", "\\376\\377")
"""As ssh prints them."""


@dataclass(frozen=True, slots=True)
class HostConfig:
    """Settings of one name. Those that the configuration lacks are empty."""

    address: str
    user: str = ""
    port: int = 0
    identity: Identity = field(default_factory=Identity)
    jump: str = ""
    """The value of ProxyJump."""
    command: str = ""
    """The ProxyCommand, with its tokens replaced."""


@dataclass(frozen=True, slots=True)
class KeyChecking:
    """How `ssh` checks the host key of one name."""

    address: str
    files: tuple[Path, ...]
    """The user's and the system's known_hosts files."""
    alias: str = ""
    """The value of HostKeyAlias."""
    is_strict: bool = False
    """True for `StrictHostKeyChecking yes`, and for a `KnownHostsCommand`, which may know a key that the files lack."""
    revoked: Path | None = None
    """The file of RevokedHostKeys."""

    @classmethod
    def by_default(cls, address: str) -> KeyChecking:
        """Returns what `ssh` does without a configuration."""
        return cls(address, tuple(Path(file).expanduser() for file in (*_USER_KNOWN_HOSTS, *GLOBAL_KNOWN_HOSTS)))


def user_file() -> Path:
    """The user's configuration."""
    return Path.home() / ".ssh/config"


def host_config(file: Path, name: str, user: str = "", port: int = 0) -> HostConfig:
    """The settings for `ssh -l USER -p PORT NAME`. Raises TerminalError if the file cannot be read."""
    if not file.is_file():
        return HostConfig(name.lower(), user, port)
    values = _values(name, file, user, port)
    first = _first(values)
    address, login, number = first.get("hostname", name).lower(), first.get("user", ""), int(first.get("port", 22))
    tokens = _tokens(name, address, login or getpass.getuser(), number, first)
    command = "" if first.get("proxyusefdpass") == "yes" else first.get("proxycommand", "")
    return HostConfig(
        address=address,
        user=login,
        port=port or (0 if number == 22 else number),
        identity=_identity(values, tokens),
        jump=_expanded(first.get("proxyjump", ""), tokens),
        command=_expanded(command, tokens),
    )


def key_checking(file: Path, name: str, user: str, port: int) -> KeyChecking:
    """Returns how `ssh -l USER -p PORT NAME` checks the host key. Raises TerminalError if the file cannot be read."""
    in_force = (file, SYSTEM_FILE) if _is_usual(file) else (file,)
    if not any(keyword in _OF_KEY_CHECKING for each in in_force for keyword, _ in settings_in(each)):
        return KeyChecking.by_default(name)  # saves a process for each host
    values = _values(name, file, user, port)
    first = _first(values)
    address = first.get("hostname", name).lower()
    tokens = _tokens(name, address, user, port, first)
    # ssh prints paths without quotes, and with the account's home instead of $HOME.
    texts = (*(values.get("userknownhostsfile") or _USER_KNOWN_HOSTS), *(values.get("globalknownhostsfile") or GLOBAL_KNOWN_HOSTS))
    paths = (path for text in texts for path in re.split(r" (?=[/~])", text) if path != "none")
    of_account = f"^{re.escape(str(Path(_account().pw_dir, '.ssh')))}/"
    files = tuple(Path(_path(re.sub(of_account, "~/.ssh/", path), tokens)) for path in paths)
    is_strict = first.get("stricthostkeychecking") in ("true", "yes") or "knownhostscommand" in first
    revoked = Path(_path(first["revokedhostkeys"], tokens)) if "revokedhostkeys" in first else None
    return KeyChecking(address, files, first.get("hostkeyalias", "").lower(), is_strict, revoked)


def restricts_host_keys(file: Path) -> bool:
    """Returns True if the configuration may make `ssh` refuse a key that the default known_hosts files would allow."""
    settings = ((keyword, words) for keyword, words in settings_in(file) if keyword in _OF_KEY_CHECKING - {"hostname"})
    return any(keyword != "stricthostkeychecking" or {"true", "yes"} & set(map(str.lower, words)) for keyword, words in settings)


def settings_in(file: Path, including: tuple[Path, ...] = ()) -> Iterator[tuple[str, list[str]]]:
    """Yields the keyword, in lower case, and the words of each line of a configuration and of the files that it includes.

    It does not matter to which hosts a line applies. A file that cannot be read has no lines.
    """
    try:
        text = file.read_text(encoding="utf-8-sig", errors="replace") if file.is_file() and file not in including else ""
    except OSError:
        return
    including = (*including, file)
    for keyword, rest in _SETTING.findall(text.replace("\0", "")):  # as in UTF-16
        words = [quoted or plain for quoted, plain in _WORD.findall(re.split(r"\s#", rest)[0])]
        if keyword.lower() != "include":
            yield keyword.lower(), words
            continue
        for pattern in words:
            for path in sorted(glob.glob(str(including[0].parent / os.path.expanduser(pattern)))):  # noqa: PTH111, PTH207 - never raise
                yield from settings_in(Path(path).resolve(), including)


def _first(values: Values) -> dict[str, str]:
    return {key: found[0] for key, found in values.items() if found and found[0] != "none"}


def _is_usual(file: Path) -> bool:
    """Returns True if `ssh` reads this file by itself, and then also the system's. It ignores $HOME."""
    return file == Path(_account().pw_dir, ".ssh/config")


def _values(name: str, file: Path, user: str, port: int) -> Values:
    program = shutil.which("ssh")
    if program is None:
        if any(settings_in(file)):  # ignoring a ProxyJump or a HostName could lead to another machine
            raise unreadable(file, "that needs the command ssh, which is not installed", "install OpenSSH's client, or move the file away")
        return {}
    if file.is_file():
        _refuse_carriage_returns(file)
    words = [*(("-l", user) if user else ()), *(("-p", str(port)) if port else ()), "--", name]
    usual = _is_usual(file)
    values = _ask(program, [*(() if usual else ("-F", str(file))), *words], file)
    if user or values["user"] != [_account().pw_name]:
        return values
    # ssh prints the local user if the files name none. A last entry tells the two cases apart.
    with tempfile.NamedTemporaryFile("w", prefix="sealcluster-ssh-") as wrapper:
        included = "".join(f'Include "{path.absolute()}"\n' for path in ((file, SYSTEM_FILE) if usual else (file,)))
        wrapper.write(f"{included}Host *\n  User {_NOBODY}\n")
        wrapper.flush()
        named = _ask(program, ["-F", wrapper.name, *words], file)["user"] != [_NOBODY]
    return values if named else {**values, "user": []}


def _refuse_carriage_returns(file: Path) -> None:
    """Refuse a file whose lines end with a carriage return alone. ssh takes it for one line, which may be a comment."""
    try:
        data = file.read_bytes().strip()
    except OSError as error:
        raise unreadable(file, error.strerror or str(error)) from error
    if b"\r" in data and b"\n" not in data:
        raise unreadable(file, "its lines end with carriage returns, which ssh does not understand", "save it with Unix line breaks")


def _account() -> pwd.struct_passwd:
    try:
        return pwd.getpwuid(os.getuid())
    except KeyError as error:
        text = f"running ssh: this workstation has no user with the ID {os.getuid()}"
        raise invalid_spec(text, "pass addresses instead of names") from error


def _ask(program: str, words: Sequence[str], file: Path) -> Values:
    command = [program, "-G", "-T", *words]
    try:
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, timeout=SECONDS, check=False)  # nosec B603  # no shell
    except (OSError, subprocess.TimeoutExpired) as error:
        raise unreadable(file, str(error)) from error
    if done.returncode != 0:
        said = " ".join(done.stderr.decode(errors="replace").strip().splitlines()[:1])
        if any(mark in said for mark in _BYTE_ORDER_MARKS):
            raise unreadable(file, f"ssh does not accept a byte order mark: {said}", "save the file as UTF-8 without one")
        raise unreadable(file, f"ssh says: {said or f'exit code {done.returncode}'}")
    values: dict[str, list[str]] = {"user": []}
    for line in os.fsdecode(done.stdout).splitlines():
        key, _, value = line.partition(" ")
        values.setdefault(key, []).append(value)
    return values


def unreadable(file: Path, cause: str, remedy: str = "correct it, or pass addresses") -> TerminalError:
    """The error for a configuration that cannot be used."""
    return invalid_spec(f"reading {file}: {cause}", remedy)


def _tokens(name: str, address: str, user: str, port: int, first: Mapping[str, str]) -> dict[str, str]:
    """The tokens of ssh_config(5), which `ssh -G` leaves in paths and commands."""
    here, jump = socket.gethostname(), first.get("proxyjump", "")
    connection = hashlib.sha1(f"{here}{address}{port}{user}".encode(), usedforsecurity=False).hexdigest()
    local = {"d": str(Path.home()), "i": str(os.getuid()), "u": getpass.getuser(), "l": here, "L": here.partition(".")[0]}
    remote = {"h": address, "n": name, "k": first.get("hostkeyalias", name), "p": str(port), "r": user, "j": jump}
    return {"%": "%", "C": connection, **local, **remote}


def _expanded(text: str, tokens: Mapping[str, str]) -> str:
    return _TOKEN.sub(lambda match: tokens.get(match[1], match[0]), text)


def _path(text: str, tokens: Mapping[str, str]) -> str:
    return os.path.abspath(os.path.expanduser(os.path.expandvars(_expanded(text, tokens))))  # noqa: PTH100, PTH111 - these never raise


def _identity(values: Values, tokens: Mapping[str, str]) -> Identity:
    keys = values.get("identityfile", ())
    if _BUILT_IN_KEYS.issubset(keys) and all(key.startswith("~/.ssh/id_") for key in keys):
        keys = ()  # ssh prints its defaults if the files name none
    paths = (_path(key, tokens) for key in keys)
    # If only the public half of a key is on disk, it selects a key of the agent.
    files = (path if Path(path).is_file() else f"{path}.pub" for path in paths)
    certificates = (_path(path, tokens) for path in values.get("certificatefile", ()))
    agent = next(iter(values.get("identityagent", ())), "SSH_AUTH_SOCK")
    return Identity(
        keys=tuple(dict.fromkeys(path for path in files if Path(path).is_file())),
        certificates=tuple(path for path in certificates if Path(path).is_file()),
        only="yes" in values.get("identitiesonly", ()),
        agent="" if agent in ("SSH_AUTH_SOCK", "$SSH_AUTH_SOCK") else agent if agent == "none" else _path(agent, tokens),
    )
