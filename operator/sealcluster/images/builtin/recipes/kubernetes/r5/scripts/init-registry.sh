#!/usr/bin/env bash
# init-registry.sh REGISTRY_DATA REGISTRY_CONFIG: starts the registry as registry.service. Idempotent.
. ./common.sh

data=${1:-/var/lib/registry}
config=${2:-/etc/registry}
[ -f "$ROOTFS/etc/registry_htpasswd" ] || die "$ROOTFS/etc/registry_htpasswd is missing"
take_over
make_folder "$data"
put registry "$ROOTFS/cri/registry" /usr/bin/registry 0755
put registry "$ROOTFS/etc/registry_config.yml" "$config/registry_config.yml" 0644
put registry "$ROOTFS/etc/registry_htpasswd" "$config/registry_htpasswd" 0600
# The registry is installed before containerd and removed without it, so it has a copy of its own.
put registry "$ROOTFS/scripts/wait-for-mounts.sh" /usr/bin/registry-wait-for-mounts 0755
list_mount_records registry registry
sed -e "s#serve /etc/registry#serve $config#" -e "s#@DATA@#$data#" "$ROOTFS/etc/registry.service" |
  put_text registry "$UNITS/registry.service" 0644
systemctl daemon-reload
systemctl enable --quiet registry.service
systemctl restart registry.service
port=$(sed -n 's/^ *addr: *:\([0-9]*\)$/\1/p' "$config/registry_config.yml" | head -n 1)
wait_for 30 "the registry on port $port" listening "$port"
log "the registry listens on port $port"
