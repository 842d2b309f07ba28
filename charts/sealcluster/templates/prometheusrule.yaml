{{- with .Values.metrics.prometheusRule }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "sealcluster.fullname" $ }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "sealcluster.labels" $ | nindent 4 }}
    {{- with .labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  groups:
  - name: sealcluster
    rules:
    {{- $disabled := .disabled }}
    {{- $runbooks := .runbookUrl }}
    {{- range $rule := $.Files.Get "files/alerts.yaml" | fromYamlArray }}
    {{- if not (has $rule.alert $disabled) }}
    {{- if $runbooks }}
    {{- $_ := set $rule.annotations "runbook_url" (printf "%s#%s" $runbooks (lower $rule.alert)) }}
    {{- end }}
    - {{- toYaml $rule | nindent 6 }}
    {{- end }}
    {{- end }}
{{- end }}
{{- end }}
