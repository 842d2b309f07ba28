kube-network-policies:
  standard: true
  # The versions that are known to exist, with the versions of Kubernetes that each supports. Their later patches are built too.
  laterPatches: true
  releases:
    1.1.3: ">=1.24.0"
    1.1.1: ">=1.24.0"
  containers:
    agentImage: registry.k8s.io/networking/kube-network-policies:v{release}
