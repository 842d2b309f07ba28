# One cluster per directory: a new directory below clusters/ becomes a cluster.
# Removing a directory removes only its Application. To delete a cluster, delete its SealCluster.
apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata:
  name: clusters
  namespace: argocd
spec:
  goTemplate: true
  goTemplateOptions: [missingkey=error]
  generators:
  - git:
      repoURL: https://git.example/platform/clusters.git
      revision: main
      directories:
      - path: clusters/*
  syncPolicy:
    preserveResourcesOnDeletion: true
  template:
    metadata:
      name: "cluster-{{.path.basename}}"
      annotations:
        # The API server compares, so that the CRD's defaults are no difference, and what a commit removes is one.
        argocd.argoproj.io/compare-options: ServerSideDiff=true,IncludeMutationWebhook=true
    spec:
      project: default
      source:
        repoURL: https://git.example/platform/clusters.git
        targetRevision: main
        path: "{{.path.path}}"
      destination:
        server: https://kubernetes.default.svc
        namespace: clusters
      syncPolicy:
        automated: {prune: true, selfHeal: true}
        syncOptions: [CreateNamespace=true, ServerSideApply=true]
        # application.yaml explains these settings.
        retry:
          limit: -1
          refresh: true
          backoff: {duration: 10s, factor: 2, maxDuration: 1m}
