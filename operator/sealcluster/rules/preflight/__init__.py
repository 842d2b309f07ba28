"""The checks that a host must pass before anything on it is changed.

A host that fails in the middle of its installation is much harder to fix than one that was never touched. So all that later steps need is
checked first, from the observed facts. Each *check* yields lines of the report, each with a remedy. An error *excludes* its host, or all
hosts if it concerns the cluster, while the others go on. A warning stops nothing.

- Which checks run, and which hosts are excluded? Are CPUs, memory, clocks and names in order? `checks.py`
- Are the kernel, its modules and cgroups fit, and does the host have what the images declare? `system.py`
- Are the commands there? `commands.py`, and `packages.py` for the packages that would bring them
- Is there enough disk space? `disk.py`
- Are ports free, and addresses and routes right? `network.py`, with `overlaps.py` for subnets
- Does an address or a name stand in the wrong field of `spec.endpoint`? `endpoint.py`
- Which connections between hosts are tested? `links.py`, with the ports in `port_numbers.py`
- What follows from a closed port? `reach.py`
- Has a former cluster left interfaces or firewall rules? `former_network.py`
- Will kubeadm, the kubelet, the load balancer and the cleaning find what they need, and may swap stay on? `needs.py`
- Will the scripts of the built-in image accept the host? `built_in.py`
- Does a file of the host keep containerd or the kubelet from working? `service_additions.py`
- Does every host have the resolv.conf that `kubeadm init` chooses? `shared_resolver.py`
- Is a host that is an LXC container set up for Kubernetes? `containers.py`
- Which checks wait until the user's host scripts have run? `deferred.py`
- Which checks are asked again before an update, a reboot or a join? `again.py`
- Which of kubeadm's own checks are ignored? `ignored.py`
- What does a line of the report consist of? `report_line.py`

The phase `preflight` reports the failures, and `claim` takes only hosts that have passed. No result is stored: all are derived anew.
"""
