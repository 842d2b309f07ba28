# Restarts containers of the control plane's static pods, and waits until they run again.
# Uses: etcd
# Inputs: containers
restart_containers
