# What all clusters share. Each overlay gives the cluster its name, and the hosts their addresses.
apiVersion: sealcluster.io/v1alpha1
kind: SealCluster
metadata:
  name: base
  labels:
    sealcluster.io/argocd: "true"
  annotations:
    # With Prune=confirm, one removed overlay would hold up the commits for all clusters.
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  images:
  - {name: kubernetes, ref: "kubernetes:v1.37.3"}
  - {name: flannel, ref: "flannel:v0.28.11"}
  - {name: kube-network-policies, ref: "kube-network-policies:v1.1.3"}
  network: {podSubnet: 10.244.0.0/16}   # a range that your networks do not use
  ssh:
    credentialsSecretRef: {name: hosts-ssh}
    hostKeys: {knownHostsSecretRef: {name: hosts-ssh, key: known_hosts}}
  hosts:
  - {name: m1, address: 192.0.2.11, roles: [control-plane]}
  - {name: w1, address: 192.0.2.21, roles: [worker]}
  - {name: w2, address: 192.0.2.22, roles: [worker]}
  deletionPolicy: Retain
