# One machine that is everything; its only node takes workloads. For the lab (make demo SINGLE=1).
apiVersion: sealcluster.io/v1alpha1
kind: SealCluster
metadata:
  name: single
spec:
  images:
  - {name: kubernetes, ref: "10.66.0.1:5080/kubernetes:v1.34.4"}
  - {name: lab-cni, ref: "10.66.0.1:5080/lab-cni:v1"}
  - {name: hello, ref: "10.66.0.1:5080/hello:v1"}
  ssh:
    credentialsSecretRef: {name: lab-ssh}
    hostKeys: {policy: TrustOnFirstUse}
  hosts:
  - {name: m1, address: 10.66.0.11, roles: [master]}
  kubeadm:
    kubelet:
      failSwapOn: false
      featureGates: {KubeletInUserNamespace: true}
    kubeProxy:
      conntrack: {maxPerCore: 0, min: 0, tcpEstablishedTimeout: 0s, tcpCloseWaitTimeout: 0s}
  deletionPolicy: Reset
