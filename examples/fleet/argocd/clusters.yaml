# One Application for all clusters, because sync waves order only what one Application applies.
# An ApplicationSet's RollingSync is no substitute: before Argo CD 3.6, it syncs prod first if prod notices the commit first.
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: clusters
  namespace: argocd
  annotations:
    # The API server compares, so that the CRD's defaults are no difference, and what a commit removes is one.
    argocd.argoproj.io/compare-options: ServerSideDiff=true,IncludeMutationWebhook=true
spec:
  project: default
  source:
    repoURL: https://git.example/platform/fleet.git
    targetRevision: main
    path: clusters
  destination:
    server: https://kubernetes.default.svc
  syncPolicy:
    # Nothing is pruned, so a cluster whose overlay leaves Git stays, with its credentials.
    automated: {selfHeal: true}
    # Do not add ApplyOutOfSyncOnly: a retry would skip a failed staging cluster, and go on with prod.
    syncOptions: [ServerSideApply=true]
    # With refresh, a retry takes the newest commit, so a revert does not wait for a sync that has failed.
    retry:
      limit: -1
      refresh: true
      backoff: {duration: 10s, factor: 2, maxDuration: 1m}
