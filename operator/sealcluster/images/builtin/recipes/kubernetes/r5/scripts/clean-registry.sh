#!/usr/bin/env bash
# clean-registry.sh REGISTRY_DATA REGISTRY_CONFIG: removes the registry. Idempotent.
. ./common.sh

data=${1:-/var/lib/registry}
config=${2:-/etc/registry}
take_over
stop_service registry registry-pull.socket
stop_service registry registry-pull.service
stop_service registry registry.service
if [ -L "$data" ]; then
  rm -f "$data"
elif installed registry && grep -qsxF "    rootdirectory: $data" "$config/registry_config.yml"; then
  # The folder may have other files too. It goes below if it is empty.
  rm -rf "$data/docker/registry"
  printf '%s\n' "$data" "$data/docker" >>"$STATE/folders"
fi
uninstall registry
log "removed the registry"
