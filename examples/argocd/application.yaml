# One cluster in Git; clusters/demo/ in the repository has the files of examples/argocd/cluster/.
# Argo CD waits until each wave is Healthy. With health.lua in argocd-cm, a SealCluster is Healthy when it is Ready, so the
# smoke test starts when the cluster works.
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: cluster-demo
  namespace: argocd
  annotations:
    # Without the first option, the CRD's defaults keep the Application OutOfSync. Without the second, it overlooks the removal of a field with a default.
    argocd.argoproj.io/compare-options: ServerSideDiff=true,IncludeMutationWebhook=true
  # With this finalizer, deleting the Application also deletes the SealCluster, after the confirmation (Delete=confirm).
  finalizers: [resources-finalizer.argocd.argoproj.io]
spec:
  project: default
  source:
    repoURL: https://git.example/platform/clusters.git
    targetRevision: main
    path: clusters/demo
  destination:
    server: https://kubernetes.default.svc
    namespace: clusters
  syncPolicy:
    automated: {prune: true, selfHeal: true}
    syncOptions: [CreateNamespace=true, ServerSideApply=true]
    retry:
      # A Degraded SealCluster fails the sync. With refresh (Argo CD 3.2 or newer), a retry takes the newest commit, so a fix does not wait
      # until all retries of the broken commit are used up. Without a limit, later waves are applied even if the cluster recovers late.
      limit: -1
      refresh: true
      backoff: {duration: 10s, factor: 2, maxDuration: 1m}
