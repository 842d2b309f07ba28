{{- if (.Values.ui).enabled }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "sealcluster.fullname" . }}-ui
  namespace: {{ .Release.Namespace }}
  labels: {{- include "sealcluster.labels" . | nindent 4 }}
  {{- with .Values.ui.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  selector: {{- include "sealcluster.selector" . | nindent 4 }}
  ports:
  - name: https
    port: 443
    targetPort: ui
    protocol: TCP
{{- end }}
