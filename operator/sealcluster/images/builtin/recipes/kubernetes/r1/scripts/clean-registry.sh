#!/usr/bin/env bash
# clean-registry.sh REGISTRY_DATA: removes the registry. Idempotent.
. ./common.sh

data=${1:-/var/lib/registry}
take_over
stop_service registry registry.service
if [ -L "$data" ] || installed registry; then rm -rf "$data"; fi
uninstall registry
log "removed the registry"
