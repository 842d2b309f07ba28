#!/usr/bin/env bash
# kubernetes-proxy-env FILE: writes the host's proxy settings for a service that is about to start, with the cluster's
# names and networks in NO_PROXY. The service's own environment wins over /etc/environment, which systemd does not read.
set -euo pipefail
umask 077

names=(HTTP_PROXY HTTPS_PROXY NO_PROXY http_proxy https_proxy no_proxy)
if [ -z "${HTTP_PROXY:-}${HTTPS_PROXY:-}${http_proxy:-}${https_proxy:-}" ] && [ -r /etc/environment ]; then
  for name in "${names[@]}"; do
    value=$(sed -n -E "s/^[[:space:]]*(export[[:space:]]+)?$name=[\"']?([^\"']*).*/\2/p" /etc/environment | tail -n 1)
    [ -z "$value" ] || export "$name=$value"
  done
fi
# shellcheck source=/dev/null
[ ! -r /etc/profile.d/zz-kubernetes-no-proxy.sh ] || . /etc/profile.d/zz-kubernetes-no-proxy.sh
for name in "${names[@]}"; do
  [ -z "${!name:-}" ] || printf "%s='%s'\n" "$name" "${!name}"
done >"$1"
