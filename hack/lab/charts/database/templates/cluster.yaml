apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata:
  name: {{ .Release.Name }}
spec:
  instances: {{ .Values.instances }}
  imageName: registry.example/postgresql:15
  affinity:
    podAntiAffinityType: required
  storage:
    size: 1Gi
