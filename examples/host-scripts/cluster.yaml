# Hosts that are prepared from the spec: all get a proxy, and one worker gets a data disk and a second runtime. For Debian and Ubuntu.
apiVersion: sealcluster.io/v1alpha1
kind: SealCluster
metadata:
  name: prepared
spec:
  images:
  - {name: kubernetes, ref: "kubernetes:v1.37.3"}
  - {name: flannel, ref: "flannel:v0.28.11"}
  - {name: kube-network-policies, ref: "kube-network-policies:v1.1.3"}
  hosts:
  - {name: cp1, address: 192.0.2.2, roles: [control-plane]}
  - {name: w1, address: 192.0.2.3, roles: [worker]}
  - {name: w2, address: 192.0.2.4, roles: [worker], labels: {example.com/pool: compute}}
  network: {podSubnet: 10.244.0.0/16}   # a range that your networks do not use
  ssh:
    credentialsSecretRef: {name: ssh}
    hostKeys: {policy: TrustOnFirstUse}
  hostScripts:
  - name: proxy
    scriptFrom: {configMapKeyRef: {name: host-scripts, key: proxy.sh}}
    env: {PROXY: "http://proxy.example.com:3128", DIRECT: .example.com}
  - name: data-disk
    hostSelector: {example.com/pool: compute}
    scriptFrom: {configMapKeyRef: {name: host-scripts, key: data-disk.sh}}
    env: {DEVICE: /dev/disk/by-path/YOUR-DISK}
  - name: runtime
    hostSelector: {example.com/pool: compute}
    scriptFrom: {configMapKeyRef: {name: host-scripts, key: runtime.sh}}
    env: {HANDLER: crun, PACKAGE: crun, BINARY: /usr/bin/crun}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: host-scripts
data:
  proxy.sh: |
    # Lets containerd, the kubelet, login shells and apt use $PROXY. SealCluster adds the cluster's own networks to $DIRECT.
    set -euo pipefail
    : "${PROXY:?}"
    direct=localhost,127.0.0.1${DIRECT:+,$DIRECT}

    touch /etc/environment
    others=$(sed -E '/^\s*(export\s+)?(https?|no)_proxy=/Id' /etc/environment)
    printf '%s\n' ${others:+"$others"} {http_proxy,https_proxy,HTTP_PROXY,HTTPS_PROXY}="$PROXY" {no_proxy,NO_PROXY}="$direct" >/etc/environment

    # apt's timers do not get the variables of that file, so it needs its own setting.
    printf 'Acquire::%s::Proxy "%s";\n' http "$PROXY" https "$PROXY" >/etc/apt/apt.conf.d/90proxy

    # SealCluster restarts containerd itself.
    if systemctl is-active --quiet kubelet; then systemctl restart kubelet; fi

  data-disk.sh: |
    # Mounts $DEVICE at /var/lib/containerd. It formats only a disk without any file system, partition table or other signature.
    set -euo pipefail
    directory=/var/lib/containerd label=containerd
    fail() { echo "error: $*" >&2 && exit 1; }
    tag() { blkid --probe --output value --match-tag "$1" "$DEVICE"; }

    [ -b "${DEVICE:?}" ] || fail "$DEVICE is no disk"
    if mountpoint -q $directory && [ "$(mountpoint -d $directory)" != "$(mountpoint -x "$DEVICE")" ]; then
      fail "another disk is mounted at $directory"
    fi
    signatures=$(wipefs --no-act --noheadings --output TYPE "$DEVICE")
    if [ -z "$signatures" ]; then
      mkfs.ext4 -q -L $label "$DEVICE"
    elif [ "$(tag LABEL)" != $label ]; then
      fail "$DEVICE holds other data (${signatures//$'\n'/, }); if nobody needs them, run: wipefs --all $DEVICE"
    fi

    # With nofail, the host also boots without the disk, and SealCluster can report that.
    how="$directory auto defaults,nofail,x-systemd.before=containerd.service 0 2"
    entry="UUID=$(tag UUID) $how"
    if ! grep -qsxF "$entry" /etc/fstab; then
      # A disk that was replaced has left this script's own line behind.
      [ ! -e /etc/fstab ] || sed -i "\#^UUID=[^ ]* $how\$#d" /etc/fstab
      ! grep -qsE "^[^#]*\s$directory/?\s" /etc/fstab || fail "/etc/fstab has another entry for $directory"
      printf '\n%s\n' "$entry" >>/etc/fstab
      systemctl daemon-reload
    fi

    mkdir -p $directory
    if mountpoint -q $directory; then
      echo "$DEVICE is mounted already"
    elif systemctl is-active --quiet containerd; then
      # Running containers use the directory. After the reboot, the host pulls its images again.
      touch /run/sealcluster-reboot
    else
      mount "$DEVICE" $directory
    fi

  runtime.sh: |
    # Installs $PACKAGE, and offers its $BINARY to pods whose RuntimeClass has the handler $HANDLER. It needs containerd 2.
    set -euo pipefail
    if [ ! -x "${BINARY:?}" ]; then
      apt-get update
      DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends -o DPkg::Lock::Timeout=300 "${PACKAGE:?}"
    fi
    [ -x "$BINARY" ] || { echo "error: the package $PACKAGE has no $BINARY" >&2 && exit 1; }

    read -r program _ version _ <<<"$("$BINARY" --version)"
    if [ "$program" = crun ] && dpkg --compare-versions "$version" lt 1.14.3; then
      echo "error: crun $version starts no container of containerd 2; install 1.14.3 or later, and set BINARY to its path" >&2 && exit 1
    fi

    # The file has nothing but this runtime, so that upgrades can change all other settings.
    mkdir -p /etc/containerd/conf.d
    cat >"/etc/containerd/conf.d/50-${HANDLER:?}.toml" <<EOF
    version = 2

    [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.$HANDLER]
      runtime_type = "io.containerd.runc.v2"

    [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.$HANDLER.options]
      BinaryName = "$BINARY"
      SystemdCgroup = true
    EOF
