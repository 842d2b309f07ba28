# A cluster on one lab machine (make demo SINGLE=1). Its only node also runs workloads.
apiVersion: sealcluster.io/v1alpha1
kind: SealCluster
metadata:
  name: single
spec:
  images:
  - {name: kubernetes, ref: "kubernetes:v1.37.3"}
  - {name: flannel, ref: "flannel:v0.28.11"}
  - {name: kube-network-policies, ref: "kube-network-policies:v1.1.3"}
  - {name: hello, ref: "10.66.0.1:5080/hello:v1"}
  ssh:
    credentialsSecretRef: {name: lab-ssh}
    hostKeys: {policy: TrustOnFirstUse}
  hosts:
  - {name: m1, address: 10.66.0.11, roles: [control-plane]}
  kubeadm:
    kubelet:
      failSwapOn: false
      failCgroupV1: false
      featureGates: {KubeletInUserNamespace: true}
    kubeProxy:
      conntrack: {maxPerCore: 0, min: 0, tcpEstablishedTimeout: 0s, tcpCloseWaitTimeout: 0s}
