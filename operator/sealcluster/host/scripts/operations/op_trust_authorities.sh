# Changes a control-plane host to other CAs.
# Uses: leave kubeadm client_authorities
# Inputs: containers in/ca in/files
put_all "$R" || fail "writing the CAs: the disk may be full"
trust_in_kubeconfigs
restart_containers
publish_authority
rm -rf "$S/new-keys"
withdraw_former_authorities
