apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [namespace.yaml, sealcluster.yaml]
# With this schema, every overlay merges spec.hosts by name. Without it, a patch replaces the whole list.
# It is the output of `sealcluster schema --for kustomize`.
openapi: {path: schema.json}
