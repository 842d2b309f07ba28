apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint:
  advertiseAddress: 10.0.0.11
  bindPort: 6443
nodeRegistration:
  criSocket: unix:///run/containerd/containerd.sock
  imagePullPolicy: Never
  kubeletExtraArgs:
  - name: hostname-override
    value: m1
  - name: node-ip
    value: 10.0.0.11
  name: m1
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
  - name: encryption-provider-config
    value: /etc/kubernetes/pki/encryption.yaml
  - name: encryption-provider-config-automatic-reload
    value: 'true'
  - name: kubelet-certificate-authority
    value: /etc/kubernetes/pki/ca.crt
  - name: profiling
    value: 'false'
  - name: service-account-extend-token-expiration
    value: 'false'
  - name: shutdown-delay-duration
    value: 5s
  - name: shutdown-send-retry-after
    value: 'true'
  - name: shutdown-watch-termination-grace-period
    value: 1s
  - name: tls-cipher-suites
    value: TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
  - name: tls-min-version
    value: VersionTLS12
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
caCertificateValidityPeriod: 876000h0m0s
certificateValidityPeriod: 87600h0m0s
certificatesDir: /etc/kubernetes/pki
controlPlaneEndpoint: apiserver.cluster.local:6443
controllerManager:
  extraArgs:
  - name: cluster-signing-duration
    value: 87600h0m0s
  - name: kube-api-burst
    value: '100'
  - name: kube-api-qps
    value: '100'
  - name: profiling
    value: 'false'
kubernetesVersion: v1.33.4
networking:
  dnsDomain: cluster.local
  podSubnet: 10.72.0.0/13
  serviceSubnet: 10.96.0.0/16
scheduler:
  extraArgs:
  - name: profiling
    value: 'false'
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
