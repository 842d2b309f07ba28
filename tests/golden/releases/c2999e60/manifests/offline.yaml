# Without any registry: cluster images as files in the operator's image directory (or beside the command line).
apiVersion: sealcluster.io/v1alpha1
kind: SealCluster
metadata:
  name: offline
spec:
  images:
  - {name: kubernetes, ref: "oci-archive:kubernetes-v1.34.4.tar"}
  - {name: patch, ref: "oci-archive:sealos-patch.tar"}
  - {name: flannel, ref: "docker-archive:flannel.tar"}
  ssh:
    credentialsSecretRef: {name: hosts-ssh}
    hostKeys: {policy: TrustOnFirstUse}
  hosts:
  - {name: node-1, address: 192.0.2.11, roles: [master, registry]}
  - {name: node-2, address: 192.0.2.12, roles: [master, registry]}
  - {name: node-3, address: 192.0.2.13, roles: [master]}
  registry: {distribution: Copy}
