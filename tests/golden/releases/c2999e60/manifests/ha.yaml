# Three masters and two workers on lab machines (make demo): 10.66.0.11 to .15, cluster images in the lab's own registry.
# The Secret `lab-ssh` holds the lab's SSH key: kubectl create secret generic lab-ssh --from-file=ssh-privatekey=…
apiVersion: sealcluster.io/v1alpha1
kind: SealCluster
metadata:
  name: ha
spec:
  images:
  - {name: kubernetes, ref: "10.66.0.1:5080/kubernetes:v1.34.4"}
  - {name: lab-cni, ref: "10.66.0.1:5080/lab-cni:v1"}
  - {name: hello, ref: "10.66.0.1:5080/hello:v1"}
  ssh:
    user: root
    credentialsSecretRef: {name: lab-ssh}
    hostKeys: {policy: TrustOnFirstUse}   # the lab's machines are new: their keys are recorded when first seen
  hosts:
  - {name: m1, address: 10.66.0.11, roles: [master, registry]}
  - {name: m2, address: 10.66.0.12, roles: [master]}
  - {name: m3, address: 10.66.0.13, roles: [master]}
  - {name: m4, address: 10.66.0.14, roles: [node]}
  - {name: m5, address: 10.66.0.15, roles: [node]}
  kubeadm:                                # what nested lab machines need; real machines need none of it
    kubelet:
      failSwapOn: false
      featureGates: {KubeletInUserNamespace: true}
    kubeProxy:
      conntrack: {maxPerCore: 0, min: 0, tcpEstablishedTimeout: 0s, tcpCloseWaitTimeout: 0s}
  deletionPolicy: Reset
