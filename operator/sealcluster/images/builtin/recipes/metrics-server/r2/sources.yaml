metrics-server:
  standard: true
  # The versions that are known to exist, with the versions of Kubernetes that each supports. Their later patches are built too.
  laterPatches: true
  releases:
    0.8.1: ">=1.31.0"
    0.7.2: ">=1.27.0"
    0.6.4: ">=1.25.0"
  containers:
    serverImage: registry.k8s.io/metrics-server/metrics-server:v{release}
