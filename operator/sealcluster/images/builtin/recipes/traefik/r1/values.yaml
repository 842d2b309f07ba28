# The address of its Service, from the range of metallb. Default: any.
address: ""
# Whether Ingresses without a class get this one.
defaultClass: true
# Whether to listen on the ports 80 and 443 of every host although the cluster has metallb. Without metallb it always does.
hostPorts: false
# The number of pods behind the address. With host ports, every host has one.
replicas: 2
