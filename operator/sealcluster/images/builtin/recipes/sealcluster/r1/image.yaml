labels:
  sealos.io.type: application
  sealos.io.version: v1beta1
  sealcluster.io/add-on: "true"
  sealcluster.io/namespace: sealcluster-system
