# Restarts kubelet and kube-proxy if they still use the control-plane host through which this host joined.
# Uses: clients
# Inputs: api_address
reconnect_clients "$api_address"
