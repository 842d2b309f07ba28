apiVersion: kubeadm.k8s.io/v1beta4
kind: JoinConfiguration
controlPlane:
  localAPIEndpoint:
    advertiseAddress: 10.0.0.12
    bindPort: 6443
discovery:
  file:
    kubeConfigPath: in/discovery
  tlsBootstrapToken: abcdef.0123456789abcdef
nodeRegistration:
  criSocket: unix:///run/containerd/containerd.sock
  imagePullPolicy: Never
  kubeletExtraArgs:
  - name: hostname-override
    value: m2
  - name: node-ip
    value: 10.0.0.12
  - name: v
    value: '2'
  name: m2
  taints:
  - effect: NoSchedule
    key: node-role.kubernetes.io/control-plane
  - effect: NoSchedule
    key: dedicated
    value: infra
timeouts:
  controlPlaneComponentHealthCheck: 6m0s
  discovery: 10m0s
