#!/usr/bin/env bash
# check.sh REGISTRY_DATA: fails if the cluster cannot run on this host. Changes nothing.
. ./common.sh

data=${1:-/var/lib/registry}
check_variables
[ "$(id -u)" = 0 ] || die "not root"
[ -d /run/systemd/system ] || die "systemd is not running on this machine"
"$ROOTFS/cri/bin/runc" --version >/dev/null ||
  die "the image's programs do not run here: the machine is $(uname -m), or $ROOTFS is mounted with noexec"
[ ! -f "$data" ] || die "$data is a file; the registry wants a folder there"
[ ! -S /var/run/docker.sock ] || die "docker runs on this machine (/var/run/docker.sock); remove it first"
if ! installed cri && ! earlier_image && systemctl is-active --quiet containerd.service; then
  die "another containerd runs on this machine; remove its package (containerd or containerd.io) first"
fi
if [ ! -e /etc/kubernetes/kubelet.conf ]; then
  for port in 10248 10249 10250 10256 10257 10259; do
    ! listening "$port" || die "port $port is in use"
  done
fi
log "ok"
