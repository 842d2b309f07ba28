labels:
  sealos.io.type: application
  sealos.io.version: v1beta1
  sealcluster.io/add-on: "true"
  sealcluster.io/network: "true"
  # Cilium's own command line looks there.
  sealcluster.io/namespace: kube-system
  sealcluster.io/kernel-modules: veth xt_comment
