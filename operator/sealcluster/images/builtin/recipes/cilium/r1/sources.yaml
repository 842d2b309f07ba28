cilium:
  # The versions that this recipe builds, with the versions of Kubernetes that each supports.
  releases:
    1.20.5: ">=1.33.0 <1.37.0"
  chart: oci://quay.io/cilium/charts/cilium:{release}
  containers:
    agentImage: quay.io/cilium/cilium:v{release}
    operatorImage: quay.io/cilium/operator-generic:v{release}
