# Each overlay's `namespace` renames it. It holds the cluster's CAs and records, so Argo CD never deletes it.
apiVersion: v1
kind: Namespace
metadata:
  name: base
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
