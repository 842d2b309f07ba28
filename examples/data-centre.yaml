# A data centre behind a bastion, with sudo users, host keys signed by a host CA, two networks per host, an external load
# balancer, a private image registry, labelled and tainted nodes, and certificates with extra names.
apiVersion: sealcluster.io/v1alpha1
kind: SealCluster
metadata:
  name: data-centre
  namespace: clusters
spec:
  images:
  - name: kubernetes
    ref: registry.example/sealos/kubernetes@sha256:3b1f5e0a6c4d8f7a9b2c1d0e4f5a6b7c8d9e0f1a2b3c4d5e6f708192a3b4c5d6
  - name: calico
    ref: registry.example/sealos/calico:v3.30.1
    podNetwork: true
    env: {NAMESPACE: tigera-operator}
  - name: monitoring
    ref: registry.example/team/monitoring:2.4
    args: ["bash install.sh --retention 30d"]
  pullSecretRefs:
  - name: registry-example
  ssh:
    user: ops
    credentialsSecretRef: {name: ops-ssh}
    become: {method: Sudo}
    hostKeys:
      policy: Strict
      knownHostsSecretRef: {name: ops-ssh, key: known_hosts}   # with a @cert-authority line for the host CA
    bastion: {address: bastion.example, user: jump, credentialsSecretRef: {name: bastion-ssh}}
  hosts:
  - {name: cp-1, address: 10.20.0.11, nodeIP: 10.30.0.11, roles: [control-plane]}
  - {name: cp-2, address: 10.20.0.12, nodeIP: 10.30.0.12, roles: [control-plane]}
  - {name: cp-3, address: 10.20.0.13, nodeIP: 10.30.0.13, roles: [control-plane]}
  - name: gpu-1
    address: 10.20.0.21
    nodeIP: 10.30.0.21
    roles: [worker]
    labels: {example.com/gpu: a100}
    taints:
    - {key: example.com/gpu, effect: NoSchedule}
    env: {criData: /data/containerd}
  - name: old-1                       # this host has its own port, user and credentials
    address: 10.20.0.31
    nodeIP: 10.30.0.31
    roles: [worker]
    port: 2222
    ssh:
      user: admin
      credentialsSecretRef: {name: old-1-ssh}
  env:
    disableApparmor: "true"
  configs:
  - path: charts/calico.values.yaml
    match: calico
    strategy: merge
    data: |
      installation:
        calicoNetwork:
          ipPools: [{cidr: 10.64.0.0/14, encapsulation: VXLAN}]
  - path: etc/monitoring/smtp.yaml
    match: monitoring
    dataFrom:
      secretKeyRef: {name: monitoring-smtp, key: smtp.yaml}
  network: {podSubnet: 10.64.0.0/14, serviceSubnet: 10.96.0.0/16, dnsDomain: dc.example, proxyMode: nftables}
  endpoint: {host: api.example, domain: api.dc.example, port: 6443, vip: 10.30.0.5, loadBalancer: External}
  registry: {domain: registry.dc.example, port: 5000, distribution: Sync}
  kubeadm:
    cluster:
      apiVersion: kubeadm.k8s.io/v1beta4
      apiServer:
        extraArgs:
        - {name: event-ttl, value: 24h0m0s}
    kubelet:
      maxPods: 200
  certificates: {validity: 1y, caValidity: 20y, extraSANs: [203.0.113.5]}
  rollout: {maxUnavailable: 10%, drain: {timeout: 15m}}
  deletionPolicy: Retain
