# Wave 0: the cluster. Never put its Secret hosts-ssh into Git: create it with an external secret store or by hand.
apiVersion: sealcluster.io/v1alpha1
kind: SealCluster
metadata:
  name: demo
  annotations:
    argocd.argoproj.io/sync-wave: "0"
    # Ask for a confirmation before deleting the cluster when this file or the Application is removed.
    argocd.argoproj.io/sync-options: Prune=confirm,Delete=confirm
spec:
  # spec.paused is left out on purpose: the actions pause and resume set it.
  images:
  - {name: kubernetes, ref: "registry.example/kubernetes:v1.37.3"}
  - {name: calico, ref: "registry.example/calico:v3.30.1"}
  network: {podSubnet: 10.244.0.0/16}   # a range that your networks do not use
  ssh:
    credentialsSecretRef: {name: hosts-ssh}
    hostKeys: {knownHostsSecretRef: {name: hosts-ssh, key: known_hosts}}
  hosts:
  - {name: demo-m1, address: 192.0.2.11, roles: [control-plane]}
  - {name: demo-m2, address: 192.0.2.12, roles: [control-plane]}
  - {name: demo-m3, address: 192.0.2.13, roles: [control-plane]}
  - {name: demo-w1, address: 192.0.2.21, roles: [worker]}
  deletionPolicy: Retain
