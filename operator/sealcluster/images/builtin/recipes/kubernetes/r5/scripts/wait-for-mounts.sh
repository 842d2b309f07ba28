#!/usr/bin/env bash
# kubernetes-wait-for-mounts UNIT [DIRECTORY]: runs before each start of containerd, the kubelet and the registry. Fails
# while the unit's data lack a mount that they had at its last start, so that systemd tries again.
# RequiresMountsFor= would not do: it knows no mount that /etc/fstab lacks, and a unit that it has failed stays down.
set -euo pipefail

unit=$1 own_directory=${2:-}
# These files are in /etc, because /var may be what is missing.
record=/etc/kubernetes-mounts/$unit
ignored=/etc/kubernetes/ignored-mounts

containerd_directory() {
  local file found root=/var/lib/containerd
  for file in /etc/containerd/config.toml /etc/containerd/conf.d/*.toml; do
    [ -f "$file" ] || continue
    found=$(sed -n -E "/^ *\[/q; s/^ *root *= *[\"']([^\"']+).*/\1/p" "$file")
    root=${found:-$root}
  done
  printf '%s\n' "$root"
}

etcd_directories() {
  local manifest
  for manifest in /etc/kubernetes/manifests/etcd.yaml /var/lib/sealcluster/{restore,manifests/healthy,manifests}/etcd.yaml; do
    [ -s "$manifest" ] || continue
    sed -n -E 's/^ *- --(data|wal)-dir=\//\//p; /hostPath:$/ { n; /path: \/etc\//d; s/^ *path: //p; }' "$manifest"
    return
  done
}

# The kubelet starts etcd, so it waits for etcd's disks too.
data_directories() {
  case $unit in
  containerd) containerd_directory ;;
  kubelet) printf '%s\n' /var/lib/kubelet /var/lib/sealcluster && etcd_directories ;;
  *) printf '%s\n' "${own_directory:?}" ;;
  esac
}

# Prints each mount point with the directory of its file system that is mounted there. By that directory, a bind mount
# shows that the disk of its source is missing. Mounts that come and go with the kubelet and its pods are left out.
mounts() {
  awk '
    function plain(path) { return path == "/" ? "" : path }
    { parent[$1] = $2; device[$1] = $3; source[$1] = $4; point[$1] = $5 }
    $5 != "/" && $5 !~ /^\/(dev|proc|sys|run)(\/|$)|\/kubelet\/(pods|plugins)\// && !/ - autofs / { order[++count] = $1 }
    END {
      for (i = 1; i <= count; i++) {
        id = order[i]
        above = parent[id]
        hidden = plain(source[above]) substr(point[id], length(plain(point[above])) + 1)
        is_bound_to_itself = device[id] == device[above] && plain(source[id]) == hidden
        if (!is_bound_to_itself) top[point[id]] = source[id]
      }
      for (path in top) print path, top[path]
    }' /proc/self/mountinfo | sort
}

is_ignored() {
  local line
  [ -r $ignored ] || return 1
  while read -r line || [ -n "$line" ]; do
    [ "${line%/}" != "$1" ] || return 0
  done <$ignored
  return 1
}

holds_data() {
  local directory
  for directory in "${directories[@]}"; do
    [[ $directory/ != "$1"/* ]] || return 0
  done
  return 1
}

mapfile -t directories < <(data_directories)
mapfile -t -O "${#directories[@]}" directories < <(readlink -m "${directories[@]}")
# Looking into a directory starts its automount.
for directory in "${directories[@]}"; do [ -e "$directory/." ] || true; done
mounted=$(mounts)
recorded=
[ ! -r "$record" ] || recorded=$(<"$record")
[ "$mounted" != "$recorded" ] || exit 0

while read -r escaped source; do
  point=${escaped//\\040/ }
  if [ -z "$point" ] || ! holds_data "$point" || is_ignored "$point"; then continue; fi
  if ! grep -qxF -- "$escaped $source" <<<"$mounted"; then
    echo "Error: $unit waits for the disk at $point. Mount it; to do without it, add the line $point to $ignored" >&2
    exit 1
  fi
done <<<"$recorded"

# All mounts are recorded, because kubeadm may name etcd's directories only after the kubelet has started.
if ! { dd of="$record.sealcluster" conv=fsync status=none <<<"$mounted" && mv -f "$record.sealcluster" "$record"; }; then
  echo "$record cannot be written; $unit starts all the same" >&2
fi
