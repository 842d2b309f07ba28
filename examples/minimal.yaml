# A small SealCluster: everything else has a default.
apiVersion: sealcluster.io/v1alpha1
kind: SealCluster
metadata:
  name: minimal
spec:
  images:
  - {name: kubernetes, ref: "kubernetes:v1.37.3"}
  - {name: flannel, ref: "flannel:v0.28.11"}
  - {name: kube-network-policies, ref: "kube-network-policies:v1.1.3"}
  ssh:
    credentialsSecretRef: {name: hosts-ssh}
    hostKeys: {knownHostsSecretRef: {name: hosts-ssh, key: known_hosts}}
  hosts:
  - {name: cp-1, address: 192.0.2.11, roles: [control-plane]}
  - {name: worker-1, address: 192.0.2.21, roles: [worker]}
