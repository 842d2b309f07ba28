labels:
  sealos.io.type: rootfs
  sealos.io.version: v1beta1
  sealos.io.distribution: kubernetes
  vip: $defaultVIP
  check: check.sh $registryData
  init: init-cri.sh $registryDomain $registryPort && bash init.sh
  clean: clean.sh && bash clean-cri.sh $criData
  init-registry: init-registry.sh $registryData $registryConfig
  clean-registry: clean-registry.sh $registryData $registryConfig
  # The scripts leave firewalld and ufw on, so SealCluster opens them for the cluster.
  sealcluster.io/firewall: "true"
  # The scripts use the keys in /etc/cluster-registry, so hosts pull over TLS with a login that only reads.
  sealcluster.io/registry-tls: "true"
  # Preflight refuses hosts that lack one of these.
  sealcluster.io/commands: ip iptables modprobe
  sealcluster.io/kernel-modules: nf_conntrack xt_comment xt_conntrack
  sealcluster.io/cgroup-controllers: cpu cpuset memory pids
  sealcluster.io/writable-paths: /usr/bin /opt/cni/bin
env:
  criData: /var/lib/containerd
  criSnapshotter: auto
  disableApparmor: "false"
  disableSwap: auto
  sharedKernel: auto
  registryData: /var/lib/registry
  registryConfig: /etc/registry
  SEALOS_SYS_CRI_ENDPOINT: /run/containerd/containerd.sock
  SEALOS_SYS_IMAGE_ENDPOINT: /run/containerd/containerd.sock
  # The format expects these defaults. SealCluster replaces all of them, the password with a random one.
  registryDomain: sealos.hub
  registryPort: "5000"
  registryUsername: admin
  registryPassword: passw0rd
  defaultVIP: 10.103.97.2
