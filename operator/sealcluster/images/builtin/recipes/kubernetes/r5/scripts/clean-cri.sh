#!/usr/bin/env bash
# clean-cri.sh CRI_DATA: removes containerd, its containers and its images, if these scripts installed it. Idempotent.
. ./common.sh

data=${1:-/var/lib/containerd}
installed cri || exit 0

# Containers outlive containerd, so this kills their shims and processes too.
stop_service cri containerd.service
for comm in /proc/[0-9]*/comm; do
  pid=${comm#/proc/}
  pid=${pid%/comm}
  read -r name 2>/dev/null <"$comm" || continue
  if [ "$name" = containerd-shim ]; then kill -KILL "$pid" || log "shim $pid has ended by itself"; fi
done
for file in /run/containerd/io.containerd.runtime.v2.task/*/*/init.pid; do
  [ -f "$file" ] || continue
  pid=$(<"$file")
  [ ! -d "/proc/$pid" ] || kill -KILL "$pid" || log "container process $pid has ended by itself"
done

unmount_below /run/containerd/ /run/netns/cni- "$data/io.containerd." "$data/tmpmounts/" "$data/.probe-"
rm -rf /run/containerd /run/nri /run/netns/cni-*
# The folder may be a disk that has other files too.
rm -rf "$data"/io.containerd.* "$data/tmpmounts" "$data"/.probe-??????
[ "$data" != /var/lib/containerd ] || printf '%s\n' "$data" >>"$STATE/folders"
rm -f "$STATE"/config.{written,new} "$STATE/cri.started"
uninstall cri
log "removed containerd"
