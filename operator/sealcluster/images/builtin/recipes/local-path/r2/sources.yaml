local-path:
  standard: true
  # The versions that are known to exist, with the versions of Kubernetes that each supports. Their later patches are built too.
  laterPatches: true
  releases:
    0.0.37: ">=1.24.0"
  containers:
    provisionerImage: docker.io/rancher/local-path-provisioner:v{release}
    helperImage: docker.io/library/busybox:1.37.0
