# A cluster with the standard add-ons, MetalLB, Traefik, a Helm chart, and a registry mirror for Docker Hub.
apiVersion: sealcluster.io/v1alpha1
kind: SealCluster
metadata:
  name: add-ons
spec:
  images:
  - {name: kubernetes, ref: "kubernetes:v1.37.3"}
  - {name: flannel, ref: "flannel:v0.28.11"}
  - {name: kube-network-policies, ref: "kube-network-policies:v1.1.3"}
  - {name: metrics-server, ref: "metrics-server:v0.8.1"}
  - name: local-path
    ref: local-path:v0.0.37
    values:
      path: /srv/volumes
  - name: metallb
    ref: metallb:v0.16.2
    values:
      addresses: [192.0.2.240-192.0.2.250]
  - name: traefik
    ref: traefik:v3.7.20
    values:
      address: 192.0.2.240
  - name: shop
    ref: chart:https://charts.example/stable/shop:1.2.3
    values:
      replicaCount: 2
    valuesFrom:
    - secretKeyRef: {name: shop, key: values.yaml}
  registries:
  - name: docker.io
    mirrors:
    - url: https://harbor.example/docker-hub
      credentialsSecretRef: {name: harbor-login}
  ssh:
    credentialsSecretRef: {name: hosts-ssh}
    hostKeys: {knownHostsSecretRef: {name: hosts-ssh, key: known_hosts}}
  hosts:
  - {name: cp-1, address: 192.0.2.11, roles: [control-plane]}
  - {name: worker-1, address: 192.0.2.21, roles: [worker]}
