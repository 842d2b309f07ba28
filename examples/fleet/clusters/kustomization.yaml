# The clusters that Argo CD applies. Their order comes from the annotation sync-wave, not from this list.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- staging
- prod
