"""How the hosts of a cluster reach each other and the API servers.

The API must stay reachable when a control-plane host dies, and there may be no load balancer outside. So each worker runs a *load balancer*
of its own, whose *backends* are the control-plane hosts. Clients outside can use a *VIP*, which the code calls the control plane's address.
A *node address* is the one by which Kubernetes and etcd know a host, and a host *moves* when that changes.

- Which load balancer does a worker run, with which backends, and does it answer? `load_balancer.py`
- Does a host run the service that holds the VIP? `control_plane_address.py`
- Are clients told the user's own name for the API? `endpoint_host.py`
- Which names does a host have in /etc/hosts, and where do they point? `hosts_file.py`
- Whose firewall is opened, and who waits for that? `firewall.py`
- Which hosts move to another node address, and which cannot? `node_addresses.py`

The phases are `load-balancer`, `control-plane-address`, `hosts-file`, `firewall` and `move-hosts`. The records are `InventoryEntry.node_ip`,
`InventoryEntry.moved_from` and `StateRecord.published_host`.
Whether the pod network works is judged in `core/network/pod_network.py`, and `rules/add_ons` installs it.
"""
