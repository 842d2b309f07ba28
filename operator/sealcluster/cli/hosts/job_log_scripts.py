"""Shell scripts that read job logs on a host. They change nothing there and leave no process behind."""

from __future__ import annotations

import shlex
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

JOBS = "/var/lib/sealcluster/jobs"
FOLLOWED_JOBS = 3
"""How many of the newest jobs on a host are followed."""
MAX_BYTES = 65536
"""Bytes of one log that the script returns at once."""

_SHARED = """
state() {
	if [ -s "$1/rc" ]; then
		read -r rc took <"$1/rc"
		[ "$rc" = 0 ] && echo "done in $took s" || echo "exit code $rc after $took s"
	elif [ -e "$1/lock" ] && ! flock -n "$1/lock" true; then
		echo running
	else
		echo interrupted
	fi
}
"""

_SHOW = """
cd {root} 2>/dev/null || {{ echo 'no job has run on this host'; exit 0; }}
for d in $(ls -tr | tail -n {jobs}); do
	[ -f "$d/id" ] || continue
	read -r step digest attempt <"$d/id"
	[ -z {step} ] || [ "$step" = {step} ] || grep -q -s -x -F -e {step} "$d/earlier-steps" || continue
	echo "== $step, attempt $attempt: $(state "$d")"
	tail -n {lines} "$d/log" 2>/dev/null | awk 1 # adds a missing newline at the end
	if [ -s "$d/unit.log" ]; then
		echo '-- log of the related systemd unit at that time'
		tail -n {lines} "$d/unit.log"
	fi
done
"""

_FOLLOW = """
cd {root} 2>/dev/null || exit 0
from() {{
	case $1 in
{offsets}	*) echo {otherwise} ;;
	esac
}}
for d in $(ls -tr | tail -n {jobs}); do
	[ -f "$d/id" ] || continue
	read -r step digest attempt <"$d/id"
	size=$(wc -c <"$d/log" 2>/dev/null) || size=0
	state=$(state "$d")
	from=$(from "$d")
	if [ "$from" = end ]; then
		from=$size
		[ "$state" != running ] || from=0
	fi
	end=$((from + {most}))
	[ "$end" -le "$size" ] || end=$size
	if [ "$end" -lt "$size" ] || [ "$state" = running ]; then # more text follows: whole lines only, because part of a secret is not redacted
		whole=$({{ tail -c "+$((from + 1))" "$d/log" | head -c "$((end - from))" | tr '\\0' ' '; echo x; }} |
			LC_ALL=C awk '{{ n += last; last = length($0) + 1 }} END {{ print n + 0 }}')
		[ "$whole" = 0 ] && [ "$end" -ge "$((from + {most}))" ] || end=$((from + whole)) # a line longer than the limit is split
	fi
	echo "{mark} $d $end $step $attempt $state"
	[ "$end" -le "$from" ] || {{ tail -c "+$((from + 1))" "$d/log" | head -c "$((end - from))"; echo; }}
done
"""


def show_script(jobs: int, lines: int, step: str = "", root: str = JOBS) -> str:
    """Returns a script that prints the newest jobs with the last lines of their logs. `step`: only jobs of this step."""
    return _SHARED + _SHOW.format(root=shlex.quote(root), jobs=int(jobs), lines=int(lines), step=shlex.quote(step))


def follow_script(offsets: Mapping[str, int] | None, mark: str, root: str = JOBS) -> str:
    """Returns a script that prints what the newest jobs wrote since `offsets` (bytes by job directory). None: show running jobs only."""
    cases = "".join(f"\t{shlex.quote(name)}) echo {int(at)} ;;\n" for name, at in (offsets or {}).items())
    return _SHARED + _FOLLOW.format(
        root=shlex.quote(root), offsets=cases, otherwise="end" if offsets is None else "0", jobs=FOLLOWED_JOBS, most=MAX_BYTES, mark=mark
    )


@dataclass
class LogFollower:
    """Follows the jobs of one host: creates the script for each read and parses its output."""

    mark: str
    """Start of the lines in which the script describes a job. Random, so that no log contains it."""
    on_line: Callable[[str], None]
    """Called with each new line."""
    offsets: dict[str, int] | None = None
    _found: dict[str, int] = field(default_factory=dict)
    _states: dict[str, str] = field(default_factory=dict)
    _title: str = ""

    def next_script(self, root: str = JOBS) -> str:
        """Returns the script for the next read."""
        self._found, self._title = {}, ""
        return follow_script(self.offsets, self.mark, root)

    def read_line(self, text: str) -> None:
        """Parses one line of the script's output."""
        if not text.startswith(self.mark + " "):
            if text and self._title:
                self.on_line(f"{self._title}: {text}")
            return
        _mark, name, size, step, attempt, state = text.split(" ", 5)
        self._found[name] = int(size)
        self._title = f"{step} #{attempt}"
        first = self.offsets is None
        if self._states.get(name) != state and not (first and state != "running"):
            self.on_line(f"{self._title} {state}")
        self._states[name] = state

    def finish(self) -> None:
        """Stores the offsets after a complete read. An interrupted read is repeated."""
        self.offsets = {**(self.offsets or {}), **self._found}
