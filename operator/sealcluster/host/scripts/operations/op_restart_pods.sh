# Restarts containers of the control plane's static pods, and waits until they run again.
# Uses: leave
# Inputs: containers
restart_containers
