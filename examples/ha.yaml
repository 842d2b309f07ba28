# Three control-plane hosts and two workers on lab machines (make demo): 10.66.0.11 to 10.66.0.15. The image hello is in the lab's registry.
# The Secret `lab-ssh` holds the lab's SSH key: kubectl create secret generic lab-ssh --from-file=ssh-privatekey=…
apiVersion: sealcluster.io/v1alpha1
kind: SealCluster
metadata:
  name: ha
spec:
  images:
  - {name: kubernetes, ref: "kubernetes:v1.37.3"}
  - {name: flannel, ref: "flannel:v0.28.11"}
  - {name: kube-network-policies, ref: "kube-network-policies:v1.1.3"}
  - {name: hello, ref: "10.66.0.1:5080/hello:v1"}
  ssh:
    user: root
    credentialsSecretRef: {name: lab-ssh}
    hostKeys: {policy: TrustOnFirstUse}   # lab machines are new: record their keys on the first connection
  hosts:
  - {name: m1, address: 10.66.0.11, roles: [control-plane]}
  - {name: m2, address: 10.66.0.12, roles: [control-plane]}
  - {name: m3, address: 10.66.0.13, roles: [control-plane]}
  - {name: w1, address: 10.66.0.14, roles: [worker]}
  - {name: w2, address: 10.66.0.15, roles: [worker]}
  kubeadm:                                # only for nested lab machines; leave this out on real machines
    kubelet:
      failSwapOn: false
      failCgroupV1: false
      featureGates: {KubeletInUserNamespace: true}
    kubeProxy:
      conntrack: {maxPerCore: 0, min: 0, tcpEstablishedTimeout: 0s, tcpCloseWaitTimeout: 0s}
