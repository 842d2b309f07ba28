#!/usr/bin/env bash
# Functions for the other scripts, which source this file from their own folder.
set -euo pipefail
PATH=$PATH:/usr/sbin:/sbin
umask 022

ROOTFS=$(cd .. && pwd)
UNITS=/etc/systemd/system
# SealCluster keeps the keys and logins of the cluster's registry here.
REGISTRY_ACCESS=/etc/cluster-registry
export ROOTFS UNITS REGISTRY_ACCESS

log() { printf '%(%H:%M:%S)T %s: %s\n' -1 "${0##*/}" "$*" >&2; }

die() {
  log "$*"
  exit 1
}

# check_variables: fails if a variable of the image has a value that the scripts do not know.
check_variables() {
  local name
  for name in sharedKernel disableSwap; do
    [[ ${!name:-auto} =~ ^(auto|true|false)$ ]] || die "env $name is '${!name}'; set it to auto, true or false"
  done
  [[ ${disableApparmor:-false} =~ ^(true|false)$ ]] ||
    die "env disableApparmor is '$disableApparmor'; set it to true or false"
}

# shared_kernel: succeeds if the host is a container. Its swap and most of its sysctls then belong to another machine.
shared_kernel() {
  case ${sharedKernel:-auto} in
  auto) systemd-detect-virt --container --quiet ;;
  *) [ "$sharedKernel" = true ] ;;
  esac
}

# listening PORT: succeeds if a TCP socket listens on the port, on any address.
listening() {
  grep -qsE "^ *[0-9]+: [0-9A-F]+:$(printf '%04X' "$1") [0-9A-F]+:0000 0A " /proc/net/tcp /proc/net/tcp6
}

# wait_for SECONDS WHAT COMMAND...: waits until COMMAND succeeds.
wait_for() {
  local deadline=$((SECONDS + $1)) what=$2
  shift 2
  until "$@" >/dev/null 2>&1; do
    [ "$SECONDS" -lt "$deadline" ] || die "$what: timed out"
    sleep 0.1
  done
}

# unmount_below FOLDER...: unmounts innermost mounts first, and detaches those that a dying process still uses.
unmount_below() {
  local folder point
  for folder; do
    awk -v folder="$folder" 'index($2, folder) == 1 { print $2 }' /proc/mounts | sort -r | while read -r point; do
      umount "$point" 2>/dev/null || umount -l "$point"
    done
  done
}

# keep_swap_off: lets kubernetes-prepare-kernel turn swap off, and masks swap.target. Through that target, the start of any
# service would turn zram and the areas of /etc/fstab on again. The caller reloads systemd.
keep_swap_off() {
  touch "$STATE/swap"
  [ ! -e "$UNITS/swap.target" ] || return 0
  list kubelet "$UNITS/swap.target"
  ln -sf /dev/null "$UNITS/swap.target"
}

# restore_swap: turns on the swap areas that kubernetes-prepare-kernel turned off, and ends its doing so.
restore_swap() {
  local area
  [ -e "$STATE/swap" ] || return 0
  if listed kubelet "$UNITS/swap.target"; then
    rm -f "$UNITS/swap.target"
    systemctl daemon-reload
    # Only its unit can set zram up again.
    systemctl start swap.target || log "systemd cannot turn on all swap areas"
    # A later mask is the administrator's.
    sed -i "\\|^$UNITS/swap.target\$|d" "$STATE/kubelet.files"
  fi
  while read -r area; do
    if grep -qxF "$area" <<<"$(cut -d ' ' -f 1 /proc/swaps)"; then continue; fi
    swapon "$(printf '%b' "$area")" || log "the swap area $area stays off until the next boot"
  done <"$STATE/swap"
  rm -f "$STATE/swap"
}

# list_mount_records PART UNIT...: lists the records of recipe 5's wait-for-mounts.sh, so that they go with the part.
# A record that is not listed yet is that of an earlier cluster.
list_mount_records() {
  local part=$1 records=/etc/kubernetes-mounts unit
  shift
  make_folder $records
  for unit; do
    listed "$part" "$records/$unit" || rm -f "$records/$unit"
    list "$part" "$records/$unit"
  done
}

reload_network_manager() {
  if systemctl is-active --quiet NetworkManager.service; then systemctl reload NetworkManager.service; fi
}

. ./files.sh
