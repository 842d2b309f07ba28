#!/usr/bin/env bash
# registry-pull.sh: runs the read-only registry with the current key, once the host has both. Idempotent.
. ./common.sh

unit=registry-pull.service
socket=registry-pull.socket
restarting=/run/registry-pull.restarting
if ! listed registry "$UNITS/$unit" || [ ! -e "$REGISTRY_ACCESS/server.pem" ]; then exit 0; fi
port=$(<"$REGISTRY_ACCESS/port")

# Succeeds if the process itself answers. It tells a client without TLS that it is an HTTPS server.
answers() (
  exec 3<>"/dev/tcp/127.0.0.1/$port" && printf 'GET / HTTP/1.0\r\n\r\n' >&3 && read -r -t 5 _ status _ <&3 && [ "$status" = 400 ]
)

if ! grep -qsxF "ListenStream=$port" "$UNITS/$socket"; then
  ! listening "$port" || die "port $port is in use; free it, or set spec.registry.pullPort"
  [ ! -e "$UNITS/$socket" ] || systemctl stop $socket $unit
  sed "s#@PORT@#$port#" "$ROOTFS/etc/$socket" | put_text registry "$UNITS/$socket" 0644
fi
[ "$(systemctl is-enabled $unit)" = enabled ] || systemctl enable --quiet --no-reload $unit
systemctl is-active --quiet $socket || systemctl daemon-reload

# It reads its logins again by itself, and the rest only at its start. Its certificates matter only with another key.
config=$(sed -n 's/^ExecStart=.* serve //p' "$UNITS/$unit")
identity=$(sed '/END PRIVATE KEY/q' "$REGISTRY_ACCESS/server.pem" | cat - "$config" /usr/bin/registry | cksum)
if ! systemctl is-active --quiet $unit || ! grep -qsxF "$identity" "$STATE/registry-pull.started"; then
  # A registry that has to cut a download ends with a failure.
  trap 'rm -f $restarting' EXIT
  touch $restarting
  systemctl restart $unit
  wait_for 60 "the read-only registry on port $port" answers
  put_text registry "$STATE/registry-pull.started" 0600 <<<"$identity"
fi
log "the read-only registry listens on port $port"
