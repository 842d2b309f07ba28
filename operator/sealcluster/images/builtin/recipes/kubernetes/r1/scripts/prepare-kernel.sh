#!/usr/bin/env bash
# kubernetes-prepare-kernel: runs before each start of the kubelet. Loads modules, sets the sysctls of the pod network,
# which other files may have overridden at boot, and turns swap off if the init script decided so.
set -euo pipefail
PATH=$PATH:/usr/sbin:/sbin
state=/var/lib/sealcluster/image

while read -r module; do
  # A module may be built in, or not needed in this cluster. Preflight reports those that are missing.
  modprobe -q "$module" || true
done </etc/modules-load.d/kubernetes.conf

for name in net/ipv4/ip_forward net/bridge/bridge-nf-call-iptables; do
  [ ! -e "/proc/sys/$name" ] || [ "$(<"/proc/sys/$name")" = 1 ] || echo 1 >"/proc/sys/$name"
done

# The file lists the swap areas that the clean script turns on again. /etc/fstab stays as it is.
if [ -e "$state/swap" ] && [ -e /proc/swaps ]; then
  areas=$(awk 'NR > 1 { print $1 }' /proc/swaps)
  if [ -n "$areas" ]; then
    sort -u -o "$state/swap" "$state/swap" - <<<"$areas"
    swapoff -a
  fi
fi
