metallb:
  # The versions that are known to exist, with the versions of Kubernetes that each supports. Their later patches are built too.
  laterPatches: true
  releases:
    0.16.2: ">=1.25.0"
  containers:
    controllerImage: quay.io/metallb/controller:v{release}
    speakerImage: quay.io/metallb/speaker:v{release}
  documents:
  - url: raw.githubusercontent.com/metallb/metallb/v{release}/config/manifests/metallb-native.yaml
    sha256OfRelease:
      0.16.2: e5f7c268f114c446dc60aaad71b7cabf861f637743e033e354d7d48592807c6d
    path: manifests/1-upstream.yaml
