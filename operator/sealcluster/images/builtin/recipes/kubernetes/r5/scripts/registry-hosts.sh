#!/usr/bin/env bash
# registry-hosts.sh DOMAIN:PORT: tells containerd how to reach the cluster's registry. Nothing restarts. Idempotent.
. ./common.sh

server=$1
plain=http://$server
installed cri || exit 0
if [ -e "$REGISTRY_ACCESS/pull-login" ]; then
  url=https://${server%:*}:$(<"$REGISTRY_ACCESS/port")
  login=$(<"$REGISTRY_ACCESS/pull-login")
elif [ "${SEALOS_SYS_REGISTRY_TLS:-}" != on ] && [ -n "${registryPassword:-}" ]; then
  # A cluster changes over only once all its hosts have these scripts.
  url=$plain
  login=${registryUsername:?}:$registryPassword
else
  exit 0
fi

# hosts_toml SOURCE: prints a hosts.toml of the image with the registry's URL, its CA and the login.
hosts_toml() {
  local line
  while IFS= read -r line || [ -n "$line" ]; do
    printf '%s\n' "${line//"\"$plain\""/"\"$url\""}"
    case $line in
    "server = \"$plain\"" | *"[host.\"$plain\"]") [ "$url" = "$plain" ] || echo "  ca = \"$REGISTRY_ACCESS/ca.crt\"" ;;
    esac
  done <"$ROOTFS/etc/$1"
  printf '  [host."%s".header]\n    Authorization = "Basic %s"\n' "$url" "$(printf '%s' "$login" | base64 -w 0)"
}

# put_registry SOURCE NAME: writes a hosts.toml, in which the mirrors of others stay. Drift repair uses the copy of our part.
put_registry() {
  local ours merged
  ours=$(hosts_toml "$1")
  merged=$(bash merge-hosts.sh - "/etc/containerd/certs.d/$2/hosts.toml" "$STATE/hosts-$2.toml" <<<"$ours")
  put_text cri "/etc/containerd/certs.d/$2/hosts.toml" 0600 <<<"$merged"
  put_text cri "$STATE/hosts-$2.toml" 0600 <<<"$ours"
}

if [ ! -e "$ROOTFS/etc/hosts.toml" ] || [ ! -e "$ROOTFS/etc/hosts-registry.toml" ]; then
  die "$ROOTFS/etc lacks hosts.toml or hosts-registry.toml"
fi
put_registry hosts.toml _default
put_registry hosts-registry.toml "$server"

# An earlier image in sealos' format has left the login that pushes with its image service. containerd no longer needs it.
shim=/etc/image-cri-shim.yaml
if [ "$url" != "$plain" ] && grep -qs '^auth: .*admin:' $shim; then
  sed -i 's/^auth: .*/auth: "nobody:none"/' $shim
  if systemctl is-active --quiet image-cri-shim.service; then systemctl restart image-cri-shim.service; fi
fi
