{{- if and .Values.rbac.create .Values.rbac.aggregate }}
{{- $name := include "sealcluster.fullname" . }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-view
  labels:
    {{- include "sealcluster.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
- apiGroups: [sealcluster.io]
  resources: [sealclusters]
  verbs: [get, list, watch]
- apiGroups: [coordination.k8s.io] # tells whether the operator runs
  resources: [leases]
  resourceNames: [{{ $name }}]
  verbs: [get]
---
{{- /* Not aggregated: whoever writes a SealCluster directs the operator, so an administrator binds this role on purpose. */}}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-edit
  labels:
    {{- include "sealcluster.labels" . | nindent 4 }}
rules:
- apiGroups: [sealcluster.io]
  resources: [sealclusters]
  verbs: [create, update, patch, delete, deletecollection]
{{- end }}
