# Runs tests that may take longer than an observation. Such a test goes on in the background, and a later observation reports its result.
# All observers share it, so tests do not pile up. Times are seconds since the boot. `host/health.py` reads the reports.
test_records=$R/run/sealcluster-tests

# Its arguments: name, time of the start, command. It writes to its working directory, so a test whose records were deleted leaves no result.
# shellcheck disable=SC2016 # the inner shell expands them
test_recorder='began=$1
shift
said=$("$@" 2>&1)
code=$?
read -r ended _ </proc/uptime
printf "%s %s %s\n%s\n" "$code" "$began" "$ended" "$said" >"$0.result"'

# Sets `request_timeout` to the seconds for which the kubelet waits for containerd.
read_request_timeout() {
	request_timeout=0 duration=''
	[ ! -r "$R/var/lib/kubelet/config.yaml" ] || while read -r key value; do
		[ "$key" != runtimeRequestTimeout: ] || duration=${value#[\"\']}
	done <"$R/var/lib/kubelet/config.yaml"
	for scale in h3600 m60 s1; do
		letter=${scale%%[0-9]*}
		amount=${duration%%"$letter"*}
		number "$amount" || continue
		case $amount in [1-9]*) request_timeout=$((request_timeout + amount * ${scale#?})) ;; esac
		duration=${duration#*"$letter"}
	done
	[ "$request_timeout" -gt 0 ] || request_timeout=120
}

# test_in_foreground <seconds> <command>...: sets `code` and `said`.
test_in_foreground() {
	said=$(exec timeout "$@" 2>&1)
	code=$?
}

# report_at_once <name> <patience>: reports `code` and `said` of a test that has no records.
report_at_once() {
	section test "$1"
	printf '%s 0 0\n%s 0 0\n%s\n' "$2" "$code" "$said"
}

# read_test <name>: sets `now`, `began` for its newest run, and `code`, `result_of`, `ended` and `said` for the last run that has ended.
read_test() {
	began='' code='' result_of='' ended='' said='' reported=''
	[ ! -s "$test_records/$1.result" ] || {
		read -r code result_of ended
		while IFS= read -r words; do said=${said:+$said }$words; done
	} <"$test_records/$1.result"
	[ ! -s "$test_records/$1.began" ] || read -r began <"$test_records/$1.began"
	[ ! -s "$test_records/$1.reported" ] || read -r reported <"$test_records/$1.reported"
	read -r now _ </proc/uptime
}

# Has the newest run ended within the last minute, after its observer had left?
has_unreported_result() {
	[ -n "$ended" ] && [ "$result_of" = "$began" ] && [ "$reported" != "$began" ] && [ $((${now%.*} - ${ended%.*})) -lt 60 ]
}

# start_test <name> <command>...: starts it unless it runs. It inherits the lock on descriptor 7, and nothing of the connection or of a job.
start_test() (
	name=$1
	shift
	[ -d "$test_records" ] || mkdir -m 700 "$test_records"
	cd "$test_records" && exec 7>>"$name.lock" || exit 1
	flock -n 7 || exit 0
	read_test "$name"
	! has_unreported_result || exit 0
	echo "$now" >"$name.began" || exit 1
	setsid sh -c "$test_recorder" "$name" "$now" "$@" </dev/null >/dev/null 2>&1 3>&- 4>&- 5>&- 6>&- 8>&- 9>&- &
)

# await_test <name> <seconds> <patience> <command>...: waits until the test is so many seconds old, and reports it. `code` is empty while it runs.
# The patience is the time after which the kubelet gives up.
await_test() {
	tested=$1 seconds=$2 patience=$3
	shift 3
	if ! start_test "$tested" "$@"; then # /run is full
		test_in_foreground "$((seconds + 1))" "$@"
		report_at_once "$tested" "$patience"
		return
	fi
	read_test "$tested"
	began=${began:-$now}
	seconds=$((seconds + ${began%.*} - ${now%.*}))
	[ "$seconds" -le 0 ] || await_unlocked "$seconds" "$test_records/$tested.lock"
	read_test "$tested"
	section test "$tested"
	printf '%s\n' "$patience ${began:=$now} $now" "$code $result_of $ended" "$said"
	if [ "$result_of" = "$began" ]; then
		echo "$began" >"$test_records/$tested.reported"
	else
		code=''
	fi
}

# forget_test <name>: for a part that has answered.
forget_test() {
	! is_awaited "$1" || rm -f "$test_records/$1.began" "$test_records/$1.result"
}

# test_patiently <name> <patience> <command>...: for a part that has not answered at once.
test_patiently() {
	tested=$1 patience=$2
	shift 2
	await_test "$tested" 3 "$patience" timeout -k 1 "$((patience + 1))" "$@"
	[ "$code" != 0 ] || forget_test "$tested"
}

# is_awaited <name>: has an earlier observation left this test running or failed? Other tests are first tried without records.
is_awaited() {
	[ -s "$test_records/$1.began" ]
}
