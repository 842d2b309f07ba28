kube-network-policies:
  standard: true
  # The versions that this recipe builds, with the versions of Kubernetes that each supports.
  releases:
    1.1.1: ">=1.24.0"
  containers:
    agentImage: registry.k8s.io/networking/kube-network-policies:v{release}
