# Prints a snapshot of etcd, after a line with its size and digest.
# Uses: base owner store snapshot
# Inputs: R cluster number
check_owner
# $$ is the shell that also runs later scripts.
read -r process _ </proc/self/stat
renice -n 19 -p "$process" >/dev/null 2>&1
database=$snapshots/$number.db
if ! [ -e "$snapshots/$number.proof" ] || ! [ -e "$database" ]; then
	printf 'none\n'
	exit 0
fi
# Later snapshots may replace this one meanwhile. Open files stay readable.
exec 7<"$database"
printf 'snapshot %s %s\n' "$(stat -L -c %s "/proc/$process/fd/7")" "$(digest_of "/proc/$process/fd/7")"
cat <&7
