#!/bin/sh
# NetworkManager runs, and leaves alone what the lab sets up: eth0 and /etc/resolv.conf.
set -eu
root=$1
printf '[main]\ndns=none\nhostname-mode=none\n\n[keyfile]\nunmanaged-devices=interface-name:eth0\n' \
    >"$root/etc/NetworkManager/conf.d/machine.conf"
ln -sf /dev/null "$root/etc/systemd/system/NetworkManager-wait-online.service"
