labels:
  sealos.io.type: application
  sealos.io.version: v1beta1
  sealcluster.io/network: "true"
  # Preflight refuses hosts that lack one of these. It only warns of vxlan, which the backend host-gw does without.
  sealcluster.io/kernel-modules: br_netfilter veth xt_comment
  # The container install-cni tries the address of the API's Service.
  sealcluster.io/service-route: "true"
  sealcluster.io/cni-config-last: "true"
env:
  flannelBackend: vxlan
cmd:
- kubectl apply -f manifests/flannel.yaml
