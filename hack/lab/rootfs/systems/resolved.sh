#!/bin/sh
# systemd-resolved runs. The lab then points /etc/resolv.conf to its stub.
set -eu
root=$1
rm "$root/etc/systemd/system/systemd-resolved.service"
ln -sf /usr/lib/systemd/system/systemd-resolved.service "$root/etc/systemd/system/multi-user.target.wants/"
mkdir -p "$root/etc/systemd/resolved.conf.d"
ln -s ../run/systemd/resolve/stub-resolv.conf "$root/etc/resolv.conf"
