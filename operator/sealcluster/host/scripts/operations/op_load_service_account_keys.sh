# Writes the service-account keys, and restarts what reads them only at its start.
# Uses: leave
# Inputs: containers in/files
put_all "$R" || fail "writing the service-account keys: the disk may be full"
restart_containers
