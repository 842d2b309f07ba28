# Saved on the host by WriteHosts. systemd runs it before every start of the kubelet, because a boot may have
# rewritten /etc/hosts. The copy of our block is next to it.
# Uses: hosts
# Inputs: none
R=${0%/var/lib/sealcluster/*}
cd "${0%/*}" && write_hosts ""
