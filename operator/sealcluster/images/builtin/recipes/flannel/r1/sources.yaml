flannel:
  oldest: 0.28.11
  containers:
    flannelImage: ghcr.io/flannel-io/flannel:v{release}
    flannelPluginImage: ghcr.io/flannel-io/flannel-cni-plugin:v1.10.0-flannel1
