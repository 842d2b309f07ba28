apiVersion: sealcluster.io/v1alpha1
kind: SealCluster
metadata:
  name: prod
  labels: {env: prod}
  annotations:
    # Argo CD applies a commit here once the clusters of wave 0, the default, are Healthy with it.
    argocd.argoproj.io/sync-wave: "1"
spec:
  hosts:
  - {name: m1, address: 203.0.113.11}
  - {name: m2, address: 203.0.113.12, roles: [control-plane]}
  - {name: m3, address: 203.0.113.13, roles: [control-plane]}
  - {name: w1, address: 203.0.113.21}
  - {name: w2, address: 203.0.113.22}
  rollout:
    # An upgrade then also waits for the action `approve`. Remove this to let it follow staging by itself.
    approval: Manual
