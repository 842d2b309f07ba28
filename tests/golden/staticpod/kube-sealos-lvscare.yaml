apiVersion: v1
kind: Pod
metadata:
  labels:
    component: kube-sealos-lvscare
    tier: node
  name: kube-sealos-lvscare
  namespace: kube-system
spec:
  containers:
  - args:
    - care
    - --vs
    - 10.103.97.2:6443
    - --health-path
    - /readyz
    - --health-schem
    - https
    - --rs
    - 10.0.0.11:6443
    - --rs
    - 10.0.0.12:6443
    - --rs
    - 10.0.0.13:6443
    command:
    - /usr/bin/lvscare
    env:
    - name: LVSCARE_NODE_IP
      value: 10.0.0.21
    image: ghcr.io/labring/lvscare:v4.3.7
    imagePullPolicy: IfNotPresent
    name: kube-sealos-lvscare
    securityContext:
      privileged: true
    volumeMounts:
    - mountPath: /lib/modules
      name: lib-modules
      readOnly: true
  hostNetwork: true
  initContainers:
  - args:
    - care
    - --vs
    - 10.103.97.2:6443
    - --clean
    command:
    - /usr/bin/lvscare
    image: ghcr.io/labring/lvscare:v4.3.7
    imagePullPolicy: IfNotPresent
    name: remove-former-servers
    securityContext:
      privileged: true
    volumeMounts:
    - mountPath: /lib/modules
      name: lib-modules
      readOnly: true
  priorityClassName: system-node-critical
  volumes:
  - hostPath:
      path: /lib/modules
    name: lib-modules
