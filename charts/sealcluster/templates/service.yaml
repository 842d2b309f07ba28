{{- if .Values.metrics.service.enabled }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "sealcluster.fullname" . }}-metrics
  namespace: {{ .Release.Namespace }}
  labels: {{- include "sealcluster.labels" . | nindent 4 }}
  {{- with .Values.metrics.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  selector: {{- include "sealcluster.selector" . | nindent 4 }}
  ports:
  - name: http
    port: {{ include "sealcluster.listenPort" . }}
    targetPort: http
    protocol: TCP
{{- end }}
