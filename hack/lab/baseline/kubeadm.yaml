apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {advertiseAddress: @ADDRESS@, bindPort: 6443}
patches: {directory: /root/patches}
nodeRegistration:
  criSocket: unix:///run/containerd/containerd.sock
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: @VERSION@
encryptionAlgorithm: ECDSA-P256
controlPlaneEndpoint: apiserver.cluster.local:6443
networking: {podSubnet: 100.64.0.0/10, serviceSubnet: 10.96.0.0/22}
controllerManager: {extraArgs: [{name: kube-api-qps, value: "100"}, {name: kube-api-burst, value: "100"}]}
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupDriver: systemd
failSwapOn: false
featureGates: {KubeletInUserNamespace: true}
---
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
mode: iptables
conntrack: {maxPerCore: 0, min: 0, tcpEstablishedTimeout: 0s, tcpCloseWaitTimeout: 0s}
