#!/usr/bin/env bash
# kubernetes-wait-for-mounts UNIT: runs before each start of containerd, the kubelet and the registry. Fails while one of
# the unit's data directories lacks its marker, so that systemd tries again. SealCluster writes markers and record.
# RequiresMountsFor= would not do: it takes any disk for the right one, and a unit that it has failed stays down.
set -euo pipefail

unit=$1
record=/etc/kubernetes/data-directories
ignored=/etc/kubernetes/ignored-mounts

# The kubelet starts etcd and the pods with local volumes, so it waits for their data too.
is_needed() {
  case $1 in
  containerd) [ "$unit" = containerd ] ;;
  images) [[ $unit == registry* ]] ;;
  sealcluster | snapshots) false ;;
  *) [ "$unit" = kubelet ] ;;
  esac
}

is_ignored() {
  local point resolved
  [ -r $ignored ] || return 1
  resolved=$(readlink -m "$1")
  while read -r point || [ -n "$point" ]; do
    point=${point%/}
    [ -n "$point" ] || continue
    if [[ $1/ == "$point"/* || $resolved/ == "$point"/* ]]; then return 0; fi
  done <$ignored
  return 1
}

# Prints a directory's path within its file system, which changes when its disk is not mounted.
place_on_disk() {
  path=$(readlink -m "$1") awk '
    !/ - autofs / {
      point = $5 == "/" ? "" : $5
      gsub(/\\040/, " ", point)
      if (index(ENVIRON["path"] "/", point "/") != 1 || length(point) < longest) next
      longest = length(point)
      place = ($4 == "/" ? "" : $4) substr(ENVIRON["path"], longest + 1) "/"
    }
    END { gsub(/ |\\040/, "%20", place); print place }' /proc/self/mountinfo
}

[ -r $record ] || exit 0
while read -r token kind directory; do
  is_needed "$kind" || continue
  if grep -qsxF -- "$token $kind $directory" "$directory/sealcluster-data" || is_ignored "$directory"; then continue; fi
  # A token that names a place is for a disk that may be empty after a boot. It only has to be mounted.
  if [[ $token == *@* && ${token#*@} == "$(place_on_disk "$directory")" ]]; then continue; fi
  echo "Error: $unit waits for the data in $directory. Mount their disk, or follow the cluster's status to do without them" >&2
  exit 1
done <$record
