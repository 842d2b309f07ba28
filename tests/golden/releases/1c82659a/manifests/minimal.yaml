# A small SealCluster: everything else has a default.
apiVersion: sealcluster.io/v1alpha1
kind: SealCluster
metadata:
  name: minimal
spec:
  images:
  - {name: kubernetes, ref: "kubernetes:v1.37.3"}
  - {name: flannel, ref: "flannel:v0.28.11"}
  network: {podSubnet: 10.244.0.0/16}   # a range that your networks do not use
  ssh:
    credentialsSecretRef: {name: hosts-ssh}
    hostKeys: {policy: TrustOnFirstUse}
  rollout: {removalApproval: Large, removalPeriod: 24h}
  hosts:
  - {name: cp-1, address: 192.0.2.11, roles: [control-plane]}
  - {name: worker-1, address: 192.0.2.21, roles: [worker]}
