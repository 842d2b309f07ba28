# Takes a snapshot of etcd if one is due, and offers a backup of the newest one to the workers. A systemd timer runs it on the control-plane hosts.
# It runs as a job like those of SealCluster, with a directory and entries in the journal, so that commands see it and wait for it.
# Uses: base journal op take_snapshot offer_copy timer
# Inputs: R cluster manager interval tick lead offers_all keep version spared spared_until reserve_mib
# Inputs: tree repository file_prefix all_series members about listing own_keys settled
export LC_ALL=C
umask 077
step=etcd-snapshot-timer
digest=timer
flush=''
data_uid='' least_revision=0

# The host must still belong to the cluster, and to the manager that has set the timer.
is_ours() {
	read -r owner _ 2>/dev/null <"$S/owner" && [ "$owner" = "$cluster" ] || return 1
	read -r _ _ seen_manager _ 2>/dev/null <"$S/generation" || return 0
	[ "$seen_manager" = "$manager" ]
}

# A restore may need the oldest snapshot, from its preparation until etcd starts again.
is_busy() {
	for other in "$S"/jobs/*/; do
		if [ -e "${other}id" ] && ! [ -s "${other}rc" ] && job_lives "${other%/}"; then return 0; fi
	done
	case $(latest_entries | awk '$4 ~ /^etcd-restore/ { last = $4 } END { print last }') in
	etcd-restore-prepare | etcd-restore-stop | etcd-restore-return) return 0 ;;
	esac
	return 1
}

# Sets `left` to the seconds until the next snapshot. An operator goes first, until it has missed its turn. Without one, the last tick within the
# interval takes it. The half minute allows for ticks that are not exact. A time in the future comes from a clock that was wrong.
is_due() {
	read -r last _ 2>/dev/null <"$snapshots/$(numbers | head -n 1).proof" && number "$last" || return 0
	age=$(($(date +%s) - last))
	[ "$(latest_entries | awk 'END { print $4 }')" != "$step" ] || lead=0
	left=$((interval + lead - age))
	[ "$age" -lt -30 ] || [ "$left" -le $((lead ? 30 : tick - 30)) ]
}

# Prints who has taken the newest snapshot: `timer` or `manager`. Prints nothing if the member has got other data since.
taker() {
	latest_entries | awk -v step="$step" '
		$4 ~ /^(etcd-restore|etcd-restore-start|etcd-replace-start|kubeadm-init|kubeadm-join)$/ { who = "" }
		$4 ~ /^etcd-snapshot/ && $3 == "done" { who = "manager" }
		$4 == step { who = "timer" }
		END { print who }'
}

# Is the newest snapshot yet to be offered? A manager may have ended before it copied its own. Sets `taken_by`.
owes_copy() {
	[ -n "$tree" ] || return 1
	taken_by=$(taker)
	owed=$(numbers | head -n 1)
	[ "$taken_by" = timer ] || { [ "$taken_by" = manager ] && [ -n "$offers_all" ]; } || return 1
	[ "$owed" != "$settled" ] && ! is_offered "$owed"
}

# Sets `version` and `spared`. A command that was interrupted in an update has not told the timer of it.
follow_updates() {
	running=$(sed -n 's/^ *image: .*:\(v[0-9]*\.[0-9]*\.[0-9]*\).*/\1/p' "$R/etc/kubernetes/manifests/kube-apiserver.yaml" 2>/dev/null)
	version=$(printf '%s\n' "$version" "$running" | sort -V | tail -n 1)
	[ "$spared_until" = 0 ] || [ "$(date +%s)" -lt "$spared_until" ] || spared=''
	began=$(latest_entries | awk '$4 == "etcd-snapshot-update" { time = $2 } $4 == "safeguards" { time = "" } END { print time }')
	[ -n "$began" ] || return 0
	for old in $(numbers); do
		read -r last _ <"$snapshots/$old.proof" && [ "$last" -le "$began" ] && spared="$spared $old" && break
	done
}

# Only offering a manager's snapshot is no job that managers see, or they would take it for a sign that they were missed. Their jobs wait for it too.
begin_job() {
	attempt=$(latest_entries | awk -v step="$step" '$4 == step { last = $6 } END { print last + 1 }')
	d=$S/jobs/$step-$digest-$attempt
	rm -rf "$S/jobs/$step-$digest-"*
	mkdir -p "$d/began" && command exec 9>"$d/lock" && flock 9 || return 1
	[ -n "$is_job" ] || return 0
	printf '%s %s %s\n' "$step" "$digest" "$attempt" >"$d/id" || return 1
	compact
	journal started -
}

is_ours || exit 0
due=1
is_due || due=''
# The operator's turn ends before the next tick. It may replace or remove this script meanwhile.
if [ -z "$due" ] && [ "$lead" != 0 ] && [ "$left" -le "$tick" ] && [ $# = 0 ]; then
	sleep "$left"
	[ -e "$0" ] || exit 0
	exec sh "$0" again
fi
[ -n "$due" ] || owes_copy || exit 0
take_lock 10 && is_ours && ! is_busy || exit 0
is_job=1
[ -n "$due" ] || [ "$taken_by" = timer ] || is_job=''
follow_updates
begin_job || fail "taking a snapshot of etcd: writing to $S failed: $(disk_usage "$S")" 73
release_lock
(
	if [ -n "$due" ]; then
		find_etcd
		# Copies of data that no longer change must not displace older snapshots.
		output=$(etcdctl_here get health 2>&1) || fail "$doing: its member is not healthy: $(reason "$output")" 69
		take_snapshot
	fi
	[ -n "$tree" ] || exit 0
	yield_to_etcd
	offer_copy "$(numbers | head -n 1)"
) >"$d/log" 2>&1 9>&-
rc=$?
note_result "$rc" "$(tail -n 1 "$d/log")"
state=failed
[ "$rc" != 0 ] || state='done'
if [ -n "$is_job" ] && is_ours && take_lock 120; then journal "$state" "$rc"; fi
printf '%s 0\n' "$rc" >"$d/rc"
cat "$d/log"
exit "$rc"
