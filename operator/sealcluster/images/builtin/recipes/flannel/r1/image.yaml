labels:
  sealos.io.type: application
  sealos.io.version: v1beta1
  sealcluster.io/network: "true"
env:
  flannelBackend: vxlan
cmd:
- kubectl apply -f manifests/flannel.yaml
