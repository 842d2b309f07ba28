# The main process of a job's systemd unit.
# At the end it writes the result to a temporary file, appends to the journal, removes secrets, and renames the result to `rc`. So a job with
# `rc` is complete. Only the journal is flushed to disk. After a power loss it decides: a job directory without a result was interrupted.
# Uses: env base journal
# Inputs: R PATH d step digest attempt flush seconds final watched cluster steps
umask 077
cd "$d" || exit 74
exec 9>lock
flock -w 30 9 || exit 75
[ -s rc ] && exit 0
# With -C, only one process can create the mark.
set -C
true 2>/dev/null >began || exit 75
set +C

log_max=1048576
stopped=
late=
child=
# Hundredths of a second since boot.
ticks() {
	read -r up _ </proc/uptime
	up=${up%.*}${up#*.}
}
ticks
begin=$up
# born <content of /proc/PID/stat>: start time of the process in hundredths of a second.
born() {
	# shellcheck disable=SC2086 # the fields are words
	set -- ${1##*)}
	printf '%s\n' "${20}"
}
# Copies the input, up to the limit of a log. Fails if some of it may be left.
copy_beginning() {
	if command -v stdbuf >/dev/null 2>&1; then
		stdbuf -o0 head -c "$log_max" || return 1
	else
		head -c "$log_max" || return 1
	fi
	read -r _ position </proc/self/fdinfo/1 && [ "$position" -lt "$log_max" ]
}
# Succeeds if a user's script ends within a moment. Its last command may be the `reboot` that stops this job.
is_ending() {
	[ -e may-reboot ] || return 1
	for _ in 1 2 3 4 5 6 7 8 9 10; do
		[ -e ending ] || sleep 0.2
	done
	[ -e ending ]
}
# tell_system <result>: prints the job's line for the system's journal, which gets the output of its unit.
tell_system() {
	printf 'cluster %s, step %s, attempt %s: %s\n' "$cluster" "$steps" "$attempt" "$1"
}
export HOME=/root
: >out
mkfifo -m 600 pipe || exit 74
(
	exec 9>&-
	# On a named pipe, `tail` of the Rust coreutils waits for another writer. So `cat` reads it.
	copy_beginning >log || cat | tail -c 65536 >log.tail
	: >logged
) <pipe &
trap 'stopped=1' TERM
setsid /bin/sh ./run >pipe 2>&1 </dev/null 9>&- &
child=$!
wait "$child"
rc=$?

if [ -n "$stopped" ]; then
	# systemd counts RuntimeMaxSec from the start of this process. On a busy host that is long before its first command.
	lived=$(($(born "$(cat /proc/self/stat)") - $(born "$(cat "/proc/$$/stat")")))
	if [ "$lived" -ge $((seconds * 100 - 100)) ]; then
		kill -KILL "-$child" 2>/dev/null
		wait "$child"
		rc=124
		late=1
	elif ! is_ending; then
		tell_system interrupted
		exit 76
	elif [ "$rc" -gt 128 ]; then # the signal has ended the first wait
		wait "$child"
		rc=$?
	fi
fi

# A background process of the job may keep the pipe open: do not wait for its output.
n=0
while ! [ -e logged ] && [ "$n" -lt 200 ]; do
	n=$((n + 1))
	sleep 0.01
done
if [ -n "$late" ]; then
	last=log
	[ ! -s log.tail ] || last=log.tail
	[ -z "$(tail -c 1 "$last")" ] || printf '\n' >>"$last"
	printf 'stopped after %s seconds: time limit reached\n' "$seconds" >>"$last"
fi

# Save the log of the unit that the job depends on: it may explain the failure. One byte more than is shown tells that the log was cut.
if [ "$rc" != 0 ] && [ -n "$watched" ] && command -v journalctl >/dev/null 2>&1; then
	timeout 5 journalctl -u "$watched.service" -n 60 --no-pager -o short-iso 2>/dev/null | tail -c 8193 >unit.log
fi

ticks
took=$((up - begin))
result="$rc $((took / 100)).$((took / 10 % 10))$((took % 10))"
put_result() {
	printf '%s\n' "$result" >rc.tmp && read -r written <rc.tmp && [ "$written" = "$result" ]
}
if ! put_result 2>/dev/null; then
	rm -f "$S/reserve"
	put_result
fi
state=failed
[ "$rc" != 0 ] || state='done'
# A host that was just cleaned has no journal.
if [ -e "$S/journal" ]; then
	take_lock 120 && journal "$state" "$rc"
	release_lock
fi
rm -rf in pipe
mv rc.tmp rc
exec 9>&- # whoever waits for the result waits for this lock
if [ "$rc" = 0 ]; then tell_system 'done'; else tell_system "failed with exit code $rc"; fi
[ -n "$final" ] && [ "$rc" = 0 ] && ! [ -e "$S/owner" ] || exit 0
# The host was just cleaned. The script that waits for the result removes our remaining files. If it does not, this process removes them.
n=0
while [ -d "$d" ] && [ "$n" -lt 600 ]; do
	n=$((n + 1))
	sleep 0.2
done
cd /
rm -rf "$d"
if ! [ -e "$S/owner" ]; then
	rmdir "$S/jobs" 2>/dev/null && rm -f "$S/lock" && rmdir "$S"
fi
