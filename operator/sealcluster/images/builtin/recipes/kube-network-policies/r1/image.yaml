labels:
  sealos.io.type: application
  sealos.io.version: v1beta1
  sealcluster.io/add-on: "true"
  sealcluster.io/kernel-modules: nft_queue nfnetlink_queue
