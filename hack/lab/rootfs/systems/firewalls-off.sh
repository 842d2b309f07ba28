#!/bin/sh
# Leaves the firewalls installed and off. A machine's option `firewall` turns one on.
set -eu
root=$1
rm -f "$root"/etc/systemd/system/*.wants/firewalld.service "$root"/etc/systemd/system/*.wants/ufw.service \
    "$root/etc/systemd/system/dbus-org.fedoraproject.FirewallD1.service"
