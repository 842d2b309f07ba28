# What this revision mends, for `status` and `plan`.
- text: with metallb, requests fail while a host is drained
- text: with metallb, a pod on a dead host is replaced only after about six minutes
- text: with host ports, Ingresses and Gateways get no address
