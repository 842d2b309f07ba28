# Starts a job or finds it, then waits for its end. Standard input: a tar of the job's files.
# Uses: base journal generation
# Inputs: R N cluster fence generation step digest attempt flush job seconds wait keep final owned
d=$S/jobs/$job
staged=''

# Removes the staged files before any answer, because they contain secrets.
remove_staged() {
	[ -z "$staged" ] || rm -rf "$staged"
	staged=''
}

answer() {
	remove_staged
	section "$@"
	section end
	exit 0
}

# Ends the script if the host belongs to another cluster. This check comes before every write.
check_owner() {
	[ -e "$S/owner" ] || return 0
	owner='' name=''
	read -r owner name <"$S/owner"
	[ "$owner" = "$cluster" ] || answer other "$owner" "$name"
}

# Ends the script on an unclaimed host, unless the job is a claim: an outdated operator must not touch a host that was released in the
# meantime.
check_claimed() {
	if [ -z "$owned" ] || [ -d "$d" ] || [ -e "$S/owner" ]; then return; fi
	if [ -n "$staged" ]; then
		# Remove the directories that staging created, unless another process has begun to use them.
		remove_staged
		rmdir "$S/store" 2>/dev/null
		rmdir "$S/jobs" 2>/dev/null && rm -f "$S/lock" && rmdir "$S" 2>/dev/null
	fi
	answer free
}

check_fence() {
	seen_cluster='' seen=0
	[ -e "$S/fence" ] && read -r seen_cluster seen <"$S/fence"
	[ "$seen_cluster" = "$cluster" ] && number "$seen" || seen=0
	[ "$seen" -le "$fence" ] || answer fenced "$seen"
	keep_generation || answer managed "$seen_manager"
	if [ "$seen" -lt "$fence" ] || [ "$seen_cluster" != "$cluster" ]; then
		replace "$S/fence" "$cluster $fence" || answer refused "writing $S/fence: $(df -P -k "$S" | tail -n 1)"
	fi
}

write_id() {
	printf '%s %s %s\n' "$step" "$digest" "$attempt" >"$staged/id" && [ -s "$staged/id" ]
}

stage() {
	output=$(mktemp -d "$S/jobs/.stage.XXXXXX" 2>&1) || answer refused "$output"
	staged=$output
	# Only a write that has failed is repeated in a subshell, for the words of its error.
	if ! output=$(tar -x -o -p -C "$staged" -f - 2>&1) || ! { write_id 2>/dev/null || output=$(write_id 2>&1); }; then
		answer refused "$(printf '%s' "$output" | tr '\n' ' ' | cut -c 1-400)"
	fi
}

# After an upgrade of packages, needrestart restarts all services that use replaced libraries, also the job in which the upgrade runs. So jobs refuse
# that. Older releases of systemd know fewer settings.
launch() {
	unit=sealcluster-$job
	for settings in 'Type=exec -p RefuseManualStop=yes' 'Type=simple -p RefuseManualStop=yes' Type=simple; do
		# shellcheck disable=SC2086 # the settings are words
		if output=$(systemd-run -q --unit="$unit" --collect -p $settings -p KillMode=mixed -p RuntimeMaxSec="$seconds" \
			-p TimeoutStopSec=15 -p SyslogIdentifier=sealcluster /bin/sh "$d/wrapper" 2>&1); then
			return 0
		fi
		case $output in
		*'already loaded'* | *'already exists'*) return 0 ;;
		*[Ff]'ailed to parse service type'* | *'Invalid argument'* | *'nknown assignment'* | *'nknown property'*) ;;
		*) break ;;
		esac
	done
	return 1
}

# Removes the inputs of interrupted jobs and of incomplete uploads, because they contain secrets. Keeps the directories of the last $keep
# ended jobs for troubleshooting.
remove_old_jobs() {
	set -- "$S"/jobs/.stage.*
	[ ! -e "$1" ] || find "$S/jobs" -maxdepth 1 -name '.stage.*' -mmin +60 -exec rm -rf {} +
	for old in "$S"/jobs/*/in; do
		old=${old%/in}
		if [ "$old" != "$d" ] && [ -d "$old/in" ] && ! job_lives "$old"; then rm -rf "$old/in"; fi
	done
	set -- "$S"/jobs/*/rc
	[ $# -gt "$keep" ] || return 0
	# shellcheck disable=SC2012 # our own names have no special characters
	ls -t "$S"/jobs/*/rc | tail -n "+$((keep + 1))" | while read -r old; do
		rm -rf "${old%/rc}"
	done
}

# Ends the script if the directory belongs to another job. Its name contains only a part of the digest, so two jobs can share it.
check_identity() {
	identity=''
	[ ! -e "$d/id" ] || read -r identity <"$d/id"
	[ -z "$identity" ] || [ "$identity" = "$step $digest $attempt" ] || answer refused "$d belongs to another job: $identity"
}

# The timer may have begun a snapshot since the host was observed. This waits for it, and the answer makes the caller ask again. Cleaning ends
# all jobs, and the fence changes nothing.
yield_to_timer() {
	[ -z "$final" ] && [ "$step" != fence ] || return 0
	for timed in "$S"/jobs/etcd-snapshot-timer-*/lock; do
		is_locked "$timed" || continue
		remove_staged
		release_lock
		await_unlocked "$wait" "$timed"
		answer running
	done
}

start_or_find() {
	if ! [ -d "$d" ]; then
		stage
	fi
	if ! take_lock 60; then
		output=$( (: >>"$S/lock") 2>&1) || answer refused "$output"
		answer busy
	fi
	# Check again under the lock: the host may have changed during staging.
	check_owner
	check_claimed
	check_fence
	if [ -d "$d" ] || [ -z "$staged" ]; then
		remove_staged
		release_lock
		check_identity
		return
	fi
	if [ -e "$S/journal" ] && grep -q -F " $step $digest $attempt " "$S/journal"; then
		answer interrupted
	fi
	yield_to_timer
	create_reserve
	compact
	journal started - || answer refused "writing $S/journal: $(df -P -k "$S" | tail -n 1)"
	mv "$staged" "$d"
	staged=''
	# The launch failed and no process runs, so this script ends the attempt.
	if ! launch && ! job_lives "$d" && mkdir "$d/began" 2>/dev/null; then
		journal failed 71
		rm -rf "$d/in"
		printf '%s\n' "$output" >"$d/log"
		printf '71 0\n' >"$d/rc"
	fi
	remove_old_jobs
	release_lock
}

# Waits for the job's end. Its process begins within moments and then holds the lock in its directory until the result is there, so this needs
# no polling: every process that we start costs the host more than it seems.
follow() {
	polls=0
	read_uptime
	until=$((up + wait * 100))
	while ! [ -e "$d/began" ] && ! [ -s "$d/rc" ] && [ "$polls" -lt 15 ]; do
		polls=$((polls + 1))
		sleep 0.04
	done
	while ! [ -s "$d/rc" ]; do
		if await_unlocked "$wait" "$d/lock" && ! [ -s "$d/rc" ]; then
			if ! job_lives "$d" && ! [ -s "$d/rc" ]; then answer interrupted; fi
			sleep 0.2
		fi
		read_uptime
		if [ "$up" -ge "$until" ] && ! [ -s "$d/rc" ]; then answer running; fi
	done
}

# Sets `up` to the hundredths of a second since boot.
read_uptime() {
	read -r up _ </proc/uptime
	up=${up%.*}${up#*.}
}

# last <bytes> <file>...: the end of these files together, after a mark if something was cut off.
last() {
	most=$1
	shift
	if [ -s "${2-}" ]; then # only a log that is far too long has a second file
		printf '[…]\n'
		cat "$@" 2>/dev/null | tail -c "$most"
	else
		[ "$(stat -c %s "$1")" -le "$most" ] || printf '[…]\n'
		tail -c "$most" "$1"
	fi
}

report() {
	read -r rc took <"$d/rc"
	# Write the final journal entry if a full disk kept the job from writing it.
	if [ -e "$S/journal" ] && ! grep -q -E "^j1 [0-9]+ (done|failed) $step $digest $attempt " "$S/journal"; then
		state=failed
		[ "$rc" != 0 ] || state='done'
		take_lock && journal "$state" "$rc"
		release_lock
	fi
	section "rc $rc $took"
	section log
	if [ -s "$d/log" ] || [ -s "$d/log.tail" ]; then last 65536 "$d/log" "$d/log.tail"; fi
	if [ -s "$d/unit.log" ]; then
		section unit
		last 8192 "$d/unit.log"
	fi
	section out
	[ ! -s "$d/out" ] || head -c 4194304 "$d/out"
	if [ "$rc" = 0 ] && [ -n "$final" ] && ! [ -e "$S/owner" ]; then find "$S/" -mindepth 1 -delete && rmdir "$S" 2>/dev/null; fi
	read_uptime
	section waited
	echo $((up - called))
	section end
}

read_uptime
called=$up
check_owner
check_claimed
[ -d "$S/jobs" ] && [ -d "$S/store" ] || output=$(mkdir -p "$S" "$S/jobs" "$S/store" 2>&1) || answer refused "$output"
start_or_find
follow
report
# The script that gathers facts may follow.
[ "$rc" = 0 ] || exit 0
exec </dev/null
