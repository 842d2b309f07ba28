#!/usr/bin/env bash
# kubernetes-proxy-env FILE: writes the host's proxy settings for a service that is about to start, with the cluster's
# names and networks in NO_PROXY. The service's own environment wins over /etc/environment, which systemd does not read.
set -euo pipefail
umask 077

# value_of NAME: prints the variable's last value in /etc/environment, without quotes, a comment or spaces at its end.
value_of() {
  LC_ALL=C sed -n -E "1s/^\xef\xbb\xbf//; s/^[[:space:]]*(export[[:space:]]+)?$1=[[:space:]]*//p" /etc/environment | tail -n 1 |
    LC_ALL=C sed -E -e 's/^"([^"]*)".*/\1/; t' -e "s/^'([^']*)'.*/\1/; t" -e "s/^[\"']//; s/[[:space:]]*(#.*)?\$//"
}

names=(HTTP_PROXY HTTPS_PROXY NO_PROXY http_proxy https_proxy no_proxy)
if [ -z "${HTTP_PROXY:-}${HTTPS_PROXY:-}${http_proxy:-}${https_proxy:-}" ] && LC_ALL=C grep -qsi _proxy= /etc/environment; then
  for name in "${names[@]}"; do
    value=$(value_of "$name")
    [ -z "$value" ] || export "$name=$value"
  done
fi
# shellcheck source=/dev/null
[ ! -r /etc/profile.d/zz-kubernetes-no-proxy.sh ] || . /etc/profile.d/zz-kubernetes-no-proxy.sh
# An apostrophe in a password would end the quoted value, so it is encoded as in any URL.
for name in "${names[@]}"; do
  [ -z "${!name:-}" ] || printf "%s='%s'\n" "$name" "${!name//\'/%27}"
done >"$1"
