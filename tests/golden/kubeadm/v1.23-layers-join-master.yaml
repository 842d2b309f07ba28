apiVersion: kubeadm.k8s.io/v1beta3
kind: JoinConfiguration
controlPlane:
  localAPIEndpoint:
    advertiseAddress: 10.0.0.12
    bindPort: 6443
discovery:
  file:
    kubeConfigPath: in/discovery
  timeout: 10m0s
  tlsBootstrapToken: abcdef.0123456789abcdef
nodeRegistration:
  criSocket: unix:///run/containerd/containerd.sock
  imagePullPolicy: Never
  kubeletExtraArgs:
    hostname-override: m2
    image-service-endpoint: unix:///var/run/image-cri-shim.sock
    node-ip: 10.0.0.12
    v: '2'
  name: m2
  taints:
  - effect: NoSchedule
    key: node-role.kubernetes.io/master
  - effect: NoSchedule
    key: dedicated
    value: infra
