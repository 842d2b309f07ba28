# Runs one of the steps that precede a job's own operation, with journal entries of its own. `place` is laid out like a job's directory.
# Until the step has succeeded, the job's output names it, so that a timeout is put down to it too.
# Uses: base journal
# Inputs: R place step digest attempt flush

record() {
	take_lock 120 && journal "$@" && release_lock && return
	printf 'writing %s failed: %s\n' "$S/journal" "$(df -P -k "$S" | tail -n 1)" >&2
	exit 73
}

printf '%s\n' "$step" >out
record started -
(cd "$place" && exec /bin/sh ./run) || {
	rc=$?
	record failed "$rc"
	exit "$rc"
}
record 'done' 0
: >out
