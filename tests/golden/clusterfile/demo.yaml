apiVersion: apps.sealos.io/v1beta1
kind: Cluster
metadata:
  creationTimestamp: '2026-03-01T12:00:00Z'
  name: demo
spec:
  env:
  - disableApparmor=true
  - registryPort=5001
  hosts:
  - ips:
    - 10.0.0.11:22
    roles:
    - master
    - registry
    - amd64
  - ips:
    - 10.0.0.12:22
    - 10.0.0.13:22
    roles:
    - master
    - amd64
  - ips:
    - 10.0.0.21:22
    roles:
    - node
    - amd64
  - env:
    - A=b=c
    - criData=/data
    ips:
    - 10.0.0.22:2222
    roles:
    - node
    - arm64
    ssh:
      user: ops
  image:
  - registry.example/kubernetes:v1.34.4
  - registry.example/calico:v3.30.1
  ssh:
    port: 22
    user: root
status:
  conditions:
  - lastHeartbeatTime: '2026-03-01T12:00:00Z'
    message: Applied to cluster successfully
    reason: Ready
    status: 'True'
    type: ApplyClusterSuccess
  mounts:
  - imageName: registry.example/kubernetes:v1.34.4
    name: kubernetes
    type: rootfs
  - imageName: registry.example/calico:v3.30.1
    name: calico
    type: application
  phase: ClusterSuccess
---
apiVersion: apps.sealos.io/v1beta1
kind: Config
metadata:
  name: config-1
spec:
  data: |
    a: 1
    b: 2
  match: registry.example/calico:v3.30.1
  path: charts/calico.values.yaml
  strategy: merge
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint:
  advertiseAddress: 10.0.0.11
  bindPort: 6443
nodeRegistration:
  criSocket: unix:///run/containerd/containerd.sock
  imagePullPolicy: Never
  kubeletExtraArgs:
  - name: node-ip
    value: 10.0.0.11
  - name: v
    value: '2'
  name: m1
timeouts:
  controlPlaneComponentHealthCheck: 6m0s
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
apiServer:
  certSANs:
  - 127.0.0.1
  - apiserver.cluster.local
  - 10.103.97.2
  - 10.0.0.11
  - 10.0.0.12
  - 10.0.0.13
  - 192.168.72.100
  extraArgs:
  - name: audit-log-compress
    value: 'true'
  - name: audit-log-format
    value: json
  - name: audit-log-maxage
    value: '30'
  - name: audit-log-maxbackup
    value: '10'
  - name: audit-log-maxsize
    value: '100'
  - name: audit-log-path
    value: /var/log/kubernetes/audit.log
  - name: audit-policy-file
    value: /etc/kubernetes/audit-policy.yml
  - name: enable-aggregator-routing
    value: 'true'
  - name: profiling
    value: 'false'
  - name: shutdown-delay-duration
    value: 5s
  - name: shutdown-send-retry-after
    value: 'true'
  - name: shutdown-watch-termination-grace-period
    value: 1s
  extraVolumes:
  - hostPath: /etc/kubernetes/audit-policy.yml
    mountPath: /etc/kubernetes/audit-policy.yml
    name: audit-policy
    pathType: File
    readOnly: true
  - hostPath: /data/audit
    mountPath: /var/log/kubernetes
    name: logs
caCertificateValidityPeriod: 876000h0m0s
certificateValidityPeriod: 87600h0m0s
certificatesDir: /etc/kubernetes/pki
controlPlaneEndpoint: apiserver.cluster.local:6443
controllerManager:
  extraArgs:
  - name: bind-address
    value: 0.0.0.0
  - name: cluster-signing-duration
    value: 87600h0m0s
  - name: kube-api-burst
    value: '100'
  - name: kube-api-qps
    value: '100'
etcd:
  local:
    dataDir: /data/etcd
    extraArgs:
    - name: quota-backend-bytes
      value: '8589934592'
kubernetesVersion: v1.34.4
networking:
  dnsDomain: cluster.local
  podSubnet: 10.72.0.0/13
  serviceSubnet: 10.96.0.0/16
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupDriver: systemd
eventBurst: 100
eventRecordQPS: 50
evictionHard:
  imagefs.available: 10%
  memory.available: 500Mi
  nodefs.available: 10%
  nodefs.inodesFree: 5%
kubeAPIBurst: 100
kubeAPIQPS: 50
maxPods: 250
registryBurst: 100
registryPullQPS: 50
rotateCertificates: true
serializeImagePulls: false
---
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
ipvs:
  excludeCIDRs:
  - 10.103.97.3/32
  - 10.103.97.2/32
  scheduler: lc
mode: ipvs
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: JoinConfiguration
nodeRegistration:
  imagePullPolicy: Never
  kubeletExtraArgs:
  - name: v
    value: '2'
timeouts:
  controlPlaneComponentHealthCheck: 6m0s
  discovery: 10m0s
