# The smallest SealCluster: everything else has a default.
apiVersion: sealcluster.io/v1alpha1
kind: SealCluster
metadata:
  name: minimal
spec:
  images:
  - {name: kubernetes, ref: "registry.example/kubernetes:v1.34.4"}
  - {name: network, ref: "registry.example/cilium:v1.18.2"}
  ssh:
    credentialsSecretRef: {name: hosts-ssh}
    hostKeys: {policy: TrustOnFirstUse}
  hosts:
  - {name: cp-1, address: 192.0.2.11, roles: [control-plane]}
  - {name: worker-1, address: 192.0.2.21, roles: [worker]}
