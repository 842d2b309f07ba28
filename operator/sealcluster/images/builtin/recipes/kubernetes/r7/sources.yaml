# Where the content of the built-in image comes from. Running clusters are rebuilt from this folder, so nothing in it may change once it is
# released: put the changed file into the next revision instead. Name only files that are known to exist.
#
# In texts, {release} is the version in the image's name without "v", {minor} its second number, {version} the version of the file, and {arch}
# amd64 or arm64. Of the entries with one name, the first whose "from" is not newer than the release counts.
kubernetes:
  oldest: 1.23.0
  files:
  - name: kubeadm
    version: "{release}"
    url: dl.k8s.io/release/v{version}/bin/linux/{arch}/kubeadm
    checksum: kubeadm.sha256
    path: bin/kubeadm
  - name: kubelet
    version: "{release}"
    url: dl.k8s.io/release/v{version}/bin/linux/{arch}/kubelet
    checksum: kubelet.sha256
    path: bin/kubelet
  - name: kubectl
    version: "{release}"
    url: dl.k8s.io/release/v{version}/bin/linux/{arch}/kubectl
    checksum: kubectl.sha256
    path: bin/kubectl
  - &containerd
    name: containerd
    from: 1.30.0
    version: 2.3.9
    # The other build needs the C library of Ubuntu 22.04.
    url: github.com/containerd/containerd/releases/download/v{version}/containerd-static-{version}-linux-{arch}.tar.gz
    checksum: containerd-static-{version}-linux-{arch}.tar.gz.sha256sum
    members:
      bin/containerd: cri/bin/containerd
      bin/containerd-shim-runc-v2: cri/bin/containerd-shim-runc-v2
      bin/ctr: cri/bin/ctr
  - <<: *containerd
    from: 1.23.0
    version: 1.7.36
  - name: runc
    version: 1.5.4
    url: github.com/opencontainers/runc/releases/download/v{version}/runc.{arch}
    checksum: runc.sha256sum
    path: cri/bin/runc
  - &crictl
    name: crictl
    # cri-tools are released some time after Kubernetes, so later releases take the newest one that is known to exist.
    from: 1.37.0
    version: 1.37.0
    url: github.com/kubernetes-sigs/cri-tools/releases/download/v{version}/crictl-v{version}-linux-{arch}.tar.gz
    checksum: crictl-v{version}-linux-{arch}.tar.gz.sha256
    members:
      crictl: bin/crictl
  - <<: *crictl
    from: 1.23.0
    version: 1.{minor}.0
  - name: cni-plugins
    version: 1.9.1
    url: github.com/containernetworking/plugins/releases/download/v{version}/cni-plugins-linux-{arch}-v{version}.tgz
    checksum: cni-plugins-linux-{arch}-v{version}.tgz.sha256
    members:
      "*": cni/bin
  - name: registry
    version: 3.1.2
    url: github.com/distribution/distribution/releases/download/v{version}/registry_{version}_linux_{arch}.tar.gz
    checksum: registry_{version}_linux_{arch}.tar.gz.sha256
    members:
      registry: cri/registry
  - name: helm
    version: 4.3.2
    url: get.helm.sh/helm-v{version}-linux-{arch}.tar.gz
    checksum: helm-v{version}-linux-{arch}.tar.gz.sha256sum
    members:
      linux-{arch}/helm: helm/helm
  # kubeadm's own container images are added to these.
  containers:
    haproxy: docker.io/library/haproxy:3.2.26-alpine
  # etcd leaves a minor version only from a late patch, which no kubeadm of the releases before installs. New clusters
  # of v1.33 and v1.36 start with it, and others take it on their way to the next release.
  # Only upgrades need it: the image gets the first of these that the source has, and is built without if it has none.
  optionalOfMinor:
    33: &late35 ["registry.k8s.io/etcd:3.5.27-0", "registry.k8s.io/etcd:v3.5.27"]
    34: *late35
    36: &late36 ["registry.k8s.io/etcd:3.6.11-0", "registry.k8s.io/etcd:v3.6.11"]
    37: *late36
