apiVersion: kubeadm.k8s.io/v1beta3
kind: InitConfiguration
localAPIEndpoint:
  advertiseAddress: 10.0.0.11
  bindPort: 6443
nodeRegistration:
  criSocket: unix:///run/containerd/containerd.sock
  imagePullPolicy: Never
  kubeletExtraArgs:
    hostname-override: m1
    node-ip: 10.0.0.11
  name: m1
---
apiVersion: kubeadm.k8s.io/v1beta3
kind: ClusterConfiguration
apiServer:
  certSANs:
  - 127.0.0.1
  - apiserver.cluster.local
  - 10.103.97.2
  - 10.0.0.11
  - 10.0.0.12
  - 10.0.0.13
  extraArgs:
    audit-log-compress: 'true'
    audit-log-format: json
    audit-log-maxage: '30'
    audit-log-maxbackup: '10'
    audit-log-maxsize: '100'
    audit-log-path: /var/log/kubernetes/audit.log
    audit-policy-file: /etc/kubernetes/audit-policy.yml
    enable-aggregator-routing: 'true'
    encryption-provider-config: /etc/kubernetes/pki/encryption.yaml
    encryption-provider-config-automatic-reload: 'true'
    kubelet-certificate-authority: /etc/kubernetes/pki/ca.crt
    profiling: 'false'
    service-account-extend-token-expiration: 'false'
    shutdown-delay-duration: 5s
    shutdown-send-retry-after: 'true'
    tls-cipher-suites: TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
    tls-min-version: VersionTLS12
  extraVolumes:
  - hostPath: /etc/kubernetes/audit-policy.yml
    mountPath: /etc/kubernetes/audit-policy.yml
    name: audit-policy
    pathType: File
    readOnly: true
  - hostPath: /var/log/kubernetes
    mountPath: /var/log/kubernetes
    name: audit-log
    pathType: DirectoryOrCreate
certificatesDir: /etc/kubernetes/pki
controlPlaneEndpoint: apiserver.cluster.local:6443
controllerManager:
  extraArgs:
    cluster-signing-duration: 87600h0m0s
    kube-api-burst: '100'
    kube-api-qps: '100'
    profiling: 'false'
kubernetesVersion: v1.26.4
networking:
  dnsDomain: cluster.local
  podSubnet: 10.72.0.0/13
  serviceSubnet: 10.96.0.0/16
scheduler:
  extraArgs:
    profiling: 'false'
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupDriver: systemd
eventBurst: 100
eventRecordQPS: 50
evictionHard:
  imagefs.available: 10%
  memory.available: 100Mi
  nodefs.available: 10%
  nodefs.inodesFree: 5%
kubeAPIBurst: 100
kubeAPIQPS: 50
podPidsLimit: 4096
registryBurst: 100
registryPullQPS: 50
rotateCertificates: true
seccompDefault: true
serializeImagePulls: false
serverTLSBootstrap: true
tlsCipherSuites:
- TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256
- TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256
- TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384
- TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
tlsMinVersion: VersionTLS12
---
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
ipvs:
  excludeCIDRs:
  - 10.103.97.2/32
mode: ipvs
