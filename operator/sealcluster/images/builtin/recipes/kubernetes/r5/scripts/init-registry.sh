#!/usr/bin/env bash
# init-registry.sh REGISTRY_DATA REGISTRY_CONFIG: starts the registry as registry.service, and its read-only twin. Idempotent.
. ./common.sh

data=${1:-/var/lib/registry}
config=${2:-/etc/registry}
outdated=/run/registry.outdated

with_paths() { sed -e "s#serve /etc/registry#serve $config#" -e "s#@DATA@#$data#" "$ROOTFS/etc/$1"; }

[ -f "$ROOTFS/etc/registry_htpasswd" ] || die "$ROOTFS/etc/registry_htpasswd is missing"
take_over
make_folder "$data"
# Hosts may be pulling from it, so it restarts only for another binary or configuration. It reads its logins again by itself.
if ! cmp -s "$ROOTFS/cri/registry" /usr/bin/registry || ! cmp -s "$ROOTFS/etc/registry_config.yml" "$config/registry_config.yml"; then
  touch $outdated
fi
put registry "$ROOTFS/cri/registry" /usr/bin/registry 0755
put registry "$ROOTFS/etc/registry_config.yml" "$config/registry_config.yml" 0644
put registry "$ROOTFS/etc/registry_pull.yml" "$config/registry_pull.yml" 0644
put registry "$ROOTFS/etc/registry_htpasswd" "$config/registry_htpasswd" 0600
# The registry is installed before containerd and removed without it, so it has a copy of its own.
put registry "$ROOTFS/scripts/wait-for-mounts.sh" /usr/bin/registry-wait-for-mounts 0755
list_mount_records registry registry registry-pull
with_paths registry.service | put_text registry "$UNITS/registry.service" 0644
with_paths registry-pull.service | put_text registry "$UNITS/registry-pull.service" 0644
systemctl enable --quiet --no-reload registry.service
systemctl daemon-reload
if [ -e $outdated ] || ! systemctl is-active --quiet registry.service; then
  systemctl restart registry.service
else
  # Its next start must know the disks that it has now.
  /usr/bin/registry-wait-for-mounts registry "$data"
fi
rm -f $outdated
bash registry-pull.sh
port=$(sed -n 's/^ *addr: *:\([0-9]*\)$/\1/p' "$config/registry_config.yml" | head -n 1)
wait_for 30 "the registry on port $port" listening "$port"
log "the registry listens on port $port"
