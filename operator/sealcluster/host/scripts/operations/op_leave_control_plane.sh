# Takes the API server of a host out of service before its etcd member is removed.
# Uses: leave
# Inputs: none
leave_control_plane
