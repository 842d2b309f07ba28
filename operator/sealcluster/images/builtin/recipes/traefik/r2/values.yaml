# The address of its Service, from the range of metallb. Default: any.
address: ""
# The Secret in the namespace traefik with the certificate for names that have none of their own. Default: a self-signed one.
defaultCertificate: ""
# Whether Ingresses without a class get this one.
defaultClass: true
# Whether to listen on the ports 80 and 443 of every host although the cluster has metallb. Without metallb it always does.
hostPorts: false
# The IP address or DNS name in the status of Ingresses and Gateways. Default: that of its Service, or of the first control-plane host.
publishedAddress: ""
# Whether every request to port 80 is redirected to HTTPS.
redirectToHTTPS: false
# The number of pods behind the address. With host ports, every host has one.
replicas: 2
