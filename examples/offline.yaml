# Without a registry: cluster images are files in the operator's archive directory, or in the working directory of the CLI.
apiVersion: sealcluster.io/v1alpha1
kind: SealCluster
metadata:
  name: offline
spec:
  images:
  - {name: kubernetes, ref: "oci-archive:kubernetes-v1.37.3.tar"}
  - {name: patch, ref: "oci-archive:sealos-patch.tar"}
  - {name: flannel, ref: "docker-archive:flannel.tar"}
  - {name: kube-network-policies, ref: "oci-archive:kube-network-policies.tar"}
  ssh:
    credentialsSecretRef: {name: hosts-ssh}
    hostKeys: {knownHostsSecretRef: {name: hosts-ssh, key: known_hosts}}
  hosts:
  - {name: node-1, address: 192.0.2.11, roles: [control-plane, registry]}
  - {name: node-2, address: 192.0.2.12, roles: [control-plane, registry]}
  - {name: node-3, address: 192.0.2.13, roles: [control-plane]}
  endpoint: {address: 192.0.2.10}   # clients reach the control plane there as long as two of its three hosts work
  registry: {distribution: Copy}
