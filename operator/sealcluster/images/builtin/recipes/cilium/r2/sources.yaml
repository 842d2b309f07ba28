cilium:
  # The versions that are known to exist, with the versions of Kubernetes that each supports. Their later patches are built too.
  laterPatches: true
  releases:
    1.20.5: ">=1.33.0 <1.37.0"
  chart: oci://quay.io/cilium/charts/cilium:{release}
  containers:
    agentImage: quay.io/cilium/cilium:v{release}
    operatorImage: quay.io/cilium/operator-generic:v{release}
