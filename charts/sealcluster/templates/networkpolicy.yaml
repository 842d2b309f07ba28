{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "sealcluster.fullname" . }}
  namespace: {{ .Release.Namespace }}
  labels: {{- include "sealcluster.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "sealcluster.selector" . | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
  - ports:
    - port: http
      protocol: TCP
    {{- with .Values.networkPolicy.from }}
    from: {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- if (.Values.ui).enabled }}
  - ports:
    - port: ui
      protocol: TCP
    {{- with .Values.ui.from }}
    from: {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- end }}
  {{- if .Values.networkPolicy.egress }}
  egress: {{- toYaml .Values.networkPolicy.egress | nindent 2 }}
  {{- else }}
  egress:
  - {}
  {{- end }}
{{- end }}
