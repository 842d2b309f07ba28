# The SealCluster that was applied last. Edit a copy and `sealcluster apply -f` it; edits here are overwritten.
apiVersion: sealcluster.io/v1alpha1
kind: SealCluster
metadata:
  name: default
  generation: 1
spec:
  images:
  - name: kubernetes
    ref: registry.example/kubernetes:v1.34.4
    env: {}
    intermediateRefs: []
  - name: cni
    ref: registry.example/cni:v1
    env: {}
    intermediateRefs: []
  pullSecretRefs: []
  hosts:
  - name: default-m1
    address: 10.0.0.11
    roles:
    - control-plane
    env: {}
    labels: {}
  - name: default-w1
    address: 10.0.0.12
    roles:
    - worker
    env: {}
    labels: {}
  ssh:
    user: root
    port: 22
    credentialsSecretRef:
      name: cli
    hostKeys:
      policy: TrustOnFirstUse
    become:
      method: Auto
  env: {}
  configs: []
  network:
    podSubnet: 100.64.0.0/10
    serviceSubnet: 10.96.0.0/22
    dnsDomain: cluster.local
    proxyMode: Auto
  endpoint:
    domain: apiserver.cluster.local
    port: 6443
    vip: 10.103.97.2
    loadBalancer: Auto
  registry:
    domain: sealos.hub
    port: 5000
    distribution: Sync
  kubeadm:
    cluster: {}
    init: {}
    join: {}
    kubelet: {}
    kubeProxy: {}
  certificates:
    validity: 10y
    caValidity: 100y
    extraSANs: []
  etcd:
    snapshots:
      interval: 6h
      keep: 5
  rollout:
    maxUnavailable: 1
    drain:
      timeout: 5m
      deleteEmptyDirData: true
      force: false
    gates:
    - builtIn: Applications
      settle: 1m
    windows: []
    approval: Automatic
    removalApproval: Large
    reboot: Never
  deletionPolicy: Retain
  paused: false
