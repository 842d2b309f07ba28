"""Judges the reports of `timed_tests.sh`: a test has passed, has failed, or has no answer yet."""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass, replace

from sealcluster.core.facts import HostFacts
from sealcluster.core.objects import printable
from sealcluster.core.ports import FactsQuery
from sealcluster.core.repair.symptoms import DIRECTORY_TEST, DISK_TEST, KUBELET, NO_ANSWER_YET, POD_NETWORK_TEST, POD_TEST, RUNTIME
from sealcluster.core.safety.redact import whole_words

Lines = Callable[[str], list[str]]

FAILURE_STANDS = 300.0
"""A failure stands during the next run if that has begun within so many seconds. An older one says nothing about the host."""
MAX_WORDS = 600
_TIMED_OUT = 124
_THREE_NUMBERS = re.compile(r"([0-9]{1,9}) ([0-9]{1,12}(?:\.[0-9]+)?) ([0-9]{1,12}(?:\.[0-9]+)?)")
_RUNTIME_ERRORS = ("code = DeadlineExceeded", "code = Unavailable", "server is not initialized")
_NO_ADDRESS = "no IP addresses available"
_DISK_ERRORS = ("Read-only file system", "Input/output error")
_DIRECTORY_ERRORS = (
    *_DISK_ERRORS,
    *("No space left on device", "Disk quota exceeded", "Too many links", "Structure needs cleaning"),
    *("Permission denied", "Operation not permitted", "Not a directory", "File exists"),
)
"""What keeps the kubelet from making a directory too. A missing parent is not among them: the kubelet may remove ours at any moment."""


@dataclass(frozen=True, slots=True)
class Result:
    """What has come of a test. With no field set, it has passed or was not due."""

    refusal: str = ""
    given_up_after: int = 0
    """The seconds after which the kubelet gives up, if the test has taken longer."""
    is_pending: bool = False

    @property
    def has_failed(self) -> bool:
        """True after a refusal, or after too long a silence."""
        return bool(self.refusal or self.given_up_after)


def judge(report: list[str], refusal_in: Callable[[str], str] = lambda _: "") -> Result:
    """Return the result of a test. `refusal_in` finds the words of a failure in its output.

    The first line has the patience, the start of the newest run, and the time. The second has exit code, start and end of the last
    run that has ended, if there is one. Its output follows.
    """
    if not report:
        return Result()
    newest = _THREE_NUMBERS.fullmatch(report[0])
    if newest is None:
        return Result(is_pending=True)
    patience, began, now = map(float, newest.groups())
    given_up = Result(given_up_after=int(patience))
    running = given_up if now - began >= patience else Result(is_pending=True)
    last = _THREE_NUMBERS.fullmatch("".join(report[1:2]))
    if last is None:
        return running
    code, last_began, ended = map(float, last.groups())
    result = given_up if ended - last_began >= patience else Result(refusal_in(" ".join(report[2:])), is_pending=code == _TIMED_OUT)
    still_stands = result.has_failed and began - ended < FAILURE_STANDS and running.is_pending
    return result if last_began == began or still_stands else running


def with_test_results(facts: HostFacts, lines: Lines, query: FactsQuery) -> HostFacts:
    """Return the facts with the results of all timed tests."""
    has_leaked = bool(lines("leaked-addresses"))
    containers = [name for name, _ in (*query.static_pods, *query.proxies)]
    registries = [unit for unit, _ in query.registries]
    results = {
        DISK_TEST: judge(lines(f"test {DISK_TEST}"), lambda said: _first_of(_DISK_ERRORS, said)),
        DIRECTORY_TEST: judge(lines(f"test {DIRECTORY_TEST}"), _directory_refusal),
        RUNTIME: judge(lines(f"test {RUNTIME}"), lambda said: _runtime_refusal(said, facts)),
        **{name: judge(lines(f"test {name}")) for name in (KUBELET, *containers, *registries)},
    }
    for name in (POD_TEST, POD_NETWORK_TEST):
        results[name] = judge(lines(f"test {name}"), lambda said: _sandbox_refusal(said, has_leaked=has_leaked))
    may_have_leaked = lines("unlisted-sandboxes") and _NO_ADDRESS in "".join(lines(f"test {POD_NETWORK_TEST}"))
    if may_have_leaked and not results[POD_NETWORK_TEST].has_failed:
        results[POD_NETWORK_TEST] = Result(is_pending=True)
    return replace(
        facts,
        unwritable=(*facts.unwritable, "/var/lib/sealcluster") if results[DISK_TEST].refusal else facts.unwritable,
        has_silent_disk=bool(results[DISK_TEST].given_up_after),
        directory_failure=results[DIRECTORY_TEST].refusal,
        has_silent_directory=bool(results[DIRECTORY_TEST].given_up_after),
        silent_units=tuple(unit for unit in (RUNTIME, KUBELET, *registries) if results[unit].has_failed),
        silent_containers=tuple(name for name in containers if results[name].has_failed),
        pod_failure=_why_no_pod(results[POD_TEST], ""),
        pod_network_failure=_why_no_pod(results[POD_NETWORK_TEST], _waiting_plugins(lines("cni-processes"))),
        has_leaked_addresses=has_leaked,
        pending_tests=tuple(name for name, result in results.items() if result.is_pending),
    )


def _first_of(errors: tuple[str, ...], said: str) -> str:
    return next((error for error in errors if error in said), "")


def _directory_refusal(said: str) -> str:
    """Return the directory in which none for a pod can be made, with the error."""
    directory, error = re.match(r"<(/[^>]{1,200})> ", said), _first_of(_DIRECTORY_ERRORS, said)
    return printable(f"{directory[1]}: {error}", MAX_WORDS) if directory and error else ""


def _runtime_refusal(said: str, facts: HostFacts) -> str:
    """Return the words that show a runtime which does not serve.

    containerd stays up without its CRI plugin, as with a damaged database. A crictl that does not fit the runtime gets the same
    answer, so the log decides.
    """
    if "code = Unimplemented" in said:
        return facts.unit_errors.get(RUNTIME, "")
    return _first_of(_RUNTIME_ERRORS, said)


def _sandbox_refusal(said: str, *, has_leaked: bool) -> str:
    """Return containerd's words without crictl's quoting, and without the IDs that differ with every test.

    A crictl that fails by itself, a plugin's policy, and pods that need all addresses are no faults of the host.
    """
    _, is_refused, answer = said.rpartition("run pod sandbox: rpc error: ")
    is_full = _NO_ADDRESS in said and not has_leaked
    if not is_refused or is_full or " NRI " in said:
        return ""
    words = answer.strip().removesuffix('"').replace('\\"', '"')
    return printable(whole_words(re.sub(r'^code = \w+ desc = | ?"?[0-9a-f]{64}"?', "", words), MAX_WORDS), MAX_WORDS)


def _why_no_pod(result: Result, cause: str) -> str:
    """Return why the test pod has not started; empty if it has."""
    if result.given_up_after:
        silence = f"no answer in {result.given_up_after} s"
    elif result.is_pending:
        silence = NO_ANSWER_YET
    else:
        return result.refusal
    return f"{silence}: {cause}" if cause else silence


def _waiting_plugins(processes: list[str]) -> str:
    """Describe the running CNI plugins. Each line has a name, and then ID and name of the holder of the lock that it waits for."""
    plugins = sorted(words for line in processes if (words := printable(line, 64).split(maxsplit=2)))
    for name, *holder in plugins:
        if len(holder) == 2:
            return f"the CNI plugin {name} waits for a lock that {holder[1]} (process {holder[0]}) holds"
        if holder:  # the process that took it has ended, and a child has inherited it
            return f"the CNI plugin {name} waits for a lock"
    names = sorted({words[0] for words in plugins})
    return f"these CNI plugins have not ended: {', '.join(names[:5])}" if names else ""
