# shellcheck shell=bash disable=SC2034 # variables of the scripts that source this file
# Arguments and functions of the baseline scripts:
#
#   CONTENT RESULT "MASTER..." "WORKER..."
#
# CONTENT contains the unpacked and rendered images (kubernetes/, flannel/, hello/). The scripts write the measured times to RESULT as JSON.
# VERSION: of Kubernetes. ENVIRONMENT: the image's variables, as words for export.
# SSH_OPTIONS: options for every ssh. The hosts are addresses of machines with root login.

content=$1 result=$2
read -ra masters <<<"$3"
read -ra workers <<<"$4"
first=${masters[0]}
hosts=("${masters[@]}" "${workers[@]}")
rootfs=/var/lib/sealos/data/baseline/rootfs
logs=$(mktemp -d)
trap 'disconnect; rm -rf "$logs"' EXIT
version=${VERSION:?}
environment="export ${ENVIRONMENT:?}"
started=$(date +%s.%N)
stages=()

# shellcheck disable=SC2086 # SSH_OPTIONS is a list of words
on() {
  ssh ${SSH_OPTIONS:-} -o BatchMode=yes -c aes128-gcm@openssh.com -o ControlMaster=auto -o ControlPersist=120 -S "$logs/ssh-$1" "root@$1" "${@:2}"
}

disconnect() {
  local host
  for host in "${hosts[@]}"; do
    [ ! -S "$logs/ssh-$host" ] || ssh -q -S "$logs/ssh-$host" -O exit "$host"
  done
}

kubectl() { on "$first" "kubectl --kubeconfig /etc/kubernetes/admin.conf$(printf ' %q' "$@")"; }

# every HOST... -- FUNCTION: runs FUNCTION HOST for all hosts in parallel. If one fails, prints its log and ends the script.
every() {
  local host pids=() failed=""
  local targets=()
  while [ "$1" != -- ]; do targets+=("$1") && shift; done
  for host in "${targets[@]}"; do
    "$2" "$host" >"$logs/$2-$host" 2>&1 &
    pids+=($!)
  done
  for index in "${!pids[@]}"; do
    wait "${pids[$index]}" || failed="$failed ${targets[$index]}"
  done
  for host in $failed; do
    echo "baseline: $2 failed on $host:" >&2
    tail -n 30 "$logs/$2-$host" >&2
  done
  [ -z "$failed" ]
}

stage() {
  local now
  now=$(date +%s.%N)
  stages+=("\"$1\": $(awk -v a="${mark:-$started}" -v b="$now" 'BEGIN {printf "%.2f", b - a}')")
  mark=$now
  echo "baseline: ${stages[-1]}" >&2
}

# until_true SECONDS COMMAND...: repeats COMMAND until it succeeds.
until_true() {
  local deadline=$((SECONDS + $1))
  shift
  until "$@" >/dev/null 2>&1; do
    [ "$SECONDS" -lt "$deadline" ] || { echo "baseline: timed out: $*" >&2 && "$@" >&2; }
    sleep 0.3
  done
}

role() { if [[ " ${masters[*]} " == *" $1 "* ]]; then echo master; else echo node; fi; }

push() {
  local leave=(--exclude=./registry --exclude=./cri/registry)
  [ "$1" != "$first" ] || leave=()
  [ "$(role "$1")" = master ] || leave+=(--exclude=./helm)
  tar -C "$content/kubernetes" "${leave[@]}" -b 1024 -cf - . | on "$1" "mkdir -p $rootfs && tar -b 1024 -xf - -C $rootfs"
}

# write_result BYTES: writes the times of all stages, and received bytes by host.
write_result() {
  local total IFS=,
  total=$(awk -v a="$started" -v b="$mark" 'BEGIN {printf "%.2f", b - a}')
  printf '{"seconds": %s, "stages": {%s}, "received_bytes": {%s}}\n' "$total" "${stages[*]}" "$1" >"$result"
}
